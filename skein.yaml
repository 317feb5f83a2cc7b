# Spreads `npm test` over a cluster.
name: skein
source: { paths: ., git: true }
modules:
  check:
    requires: &machine { cpu: 2, tools: [npm, git] }
    cache: &downloads
      key: skein-npm-${{ hashFiles('package-lock.json') }}
      restore-keys: [skein-npm-]
      paths: [.skein/npm]
    run: |
      npm ci --cache "$PWD/.skein/npm" --prefer-offline
      npm test -- types format:check lint knip
  test:
    strategy:
      matrix: { shard: [1/3, 2/3, 3/3] }
      fail-fast: false
    requires: *machine
    cache: *downloads
    # `npm ci` also builds dist/.
    run: |
      npm ci --cache "$PWD/.skein/npm" --prefer-offline
      npm test -- unit e2e --no-build --shard ${{ matrix.shard }}
