# Uses each key once, with a value that is not its default. mutations.test.ts changes every value.
name: Release
run-name: Release by hand
on:
  push:
    branches: [main, 'release/**']
    tags: ['v*']
  schedule:
    - cron: '0 3 * * 1'
  workflow_dispatch:
    inputs:
      dry: { description: Only rehearse, type: boolean, default: true }
      level: { type: choice, options: [low, high], default: high }
      count: { type: number, default: 3 }
permissions: { contents: read }
env: { COLOR: always }
defaults:
  run: { shell: bash, working-directory: app }
concurrency: { group: 'release-${{ github.ref }}', cancel-in-progress: true }
jobs:
  build:
    name: Build
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 20
    env: { MODE: release }
    strategy:
      fail-fast: false
      max-parallel: 2
      matrix:
        node: [20, 22]
        flavour: [plain, full]
        include: [{ node: 24, flavour: plain }]
        exclude: [{ node: 20, flavour: full }]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: '${{ matrix.node }}' }
      - uses: actions/cache@v4
        with: { path: app/node_modules, key: modules-1, restore-keys: modules- }
      - name: Compile
        run: make
        shell: sh
        working-directory: src
        env: { FLAVOUR: '${{ matrix.flavour }}' }
        timeout-minutes: 5
      - if: inputs.count > 2
        continue-on-error: true
        run: make lint
      - uses: actions/upload-artifact@v4
        with:
          name: app-${{ matrix.node }}-${{ matrix.flavour }}
          path: dist
          if-no-files-found: error
  test:
    needs: build
    runs-on: [self-hosted, linux, fast]
    continue-on-error: true
    container:
      image: node:22
      env: { IN_IMAGE: 'yes' }
      options: --cpus 2
      volumes: ['/srv/data:/data']
    services:
      db:
        image: postgres:17
        env: { POSTGRES_PASSWORD: test }
        ports: [5432]
        options: --health-cmd pg_isready
    outputs: { version: '${{ steps.check.outputs.version }}' }
    steps:
      - id: check
        run: ./check.sh
  publish:
    needs: [build, test]
    if: ${{ !inputs.dry && inputs.level == 'high' }}
    runs-on: macos-14
    environment: production
    steps:
      - uses: actions/download-artifact@v4
        with: { name: app-22-full, path: release }
      - run: ./publish.sh "$VERSION"
        env: { VERSION: '${{ needs.test.outputs.version }}', TOKEN: '${{ secrets.TOKEN }}' }
