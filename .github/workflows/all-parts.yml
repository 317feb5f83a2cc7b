# Runs what `.ci/run --all` runs, with one job for each part. actionlint checks this workflow, but it has not run on GitHub yet.
name: All parts

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  parts:
    strategy:
      fail-fast: false
      matrix:
        part:
          - cluster
          - pipelines
          - interfaces
          - backlog
          - automation
          - web
          - python
          - importers
          - simulator
          - mutants
          - hosts
          - engines
          - vm
          - platforms
          - packaging
          - next-app
          - old-releases
          - bench
    uses: ./.github/workflows/part.yml
    with:
      part: ${{ matrix.part }}

  platforms:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm ci
      - run: npm run test:full -- --no-build unit
