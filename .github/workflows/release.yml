# actionlint checks this workflow, but it has not run on GitHub yet.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/all-parts.yml

  soak:
    uses: ./.github/workflows/part.yml
    with:
      part: soak

  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: scripts/release.sh check "$GITHUB_REF_NAME"
      - run: npm ci
      - run: scripts/release.sh executable
      - run: scripts/release.sh image
        if: runner.os == 'Linux'
      - run: scripts/release.sh tarball
        if: matrix.runner == 'ubuntu-24.04'
      - run: scripts/release.sh wheel
        if: matrix.runner == 'ubuntu-24.04'
      - uses: actions/upload-artifact@v6
        with:
          name: assets-${{ matrix.runner }}
          path: release/assets
          if-no-files-found: error

  draft:
    needs: [test, soak, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: actions/download-artifact@v7
        with:
          pattern: assets-*
          merge-multiple: true
          path: release/assets
      - run: scripts/release.sh checksums
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' release/assets/*
        env:
          GH_TOKEN: ${{ github.token }}
