# Builds and tests the workspace in one module. No reports are merged, so it needs no `fixed-path`
# and also runs on Macs. See docs/guides/monorepo.md.
source: .
modules:
  test:
    cache:
      key: shop-${{ hashFiles('pnpm-lock.yaml') }}
      paths: [node_modules, 'packages/*/node_modules']
    run: |
      [ "$SKEIN_CACHE_HIT" = true ] || pnpm install --frozen-lockfile
      pnpm -r build
      pnpm vitest run --reporter=default --reporter=junit --outputFile=junit.xml
    outputs: { junit: junit.xml, coverage: coverage }
    outputs-on-failure: true
