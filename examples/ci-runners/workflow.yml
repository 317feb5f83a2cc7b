# A GitHub Actions workflow that lends four runners to a cluster. Copy it to .github/workflows.
# Set the secret SKEIN_KEY to the cluster key, and these variables of the repository:
#   SKEIN_BOOTSTRAP       the addresses of the permanent nodes, separated by commas
#   SKEIN_PACKAGE_URL     a URL of the file that `npm pack` writes
#   SKEIN_EXIT_WHEN_IDLE  the idle time, 5m by default
# Start it with `gh workflow run workflow.yml`. The runners must be able to reach a permanent node,
# which relays to the others. The log names the modules that run, and is public in a public
# repository. See docs/cluster/elastic.md.
name: Lend runners to Skein

# Never add `pull_request` or `pull_request_target`: the cluster key gives full control of the cluster.
on: workflow_dispatch

permissions: {}

jobs:
  node:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      # The failure of one node must not cancel the others.
      fail-fast: false
      matrix:
        runner: [1, 2, 3, 4]
    steps:
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - name: Install Skein
        env:
          PACKAGE_URL: ${{ vars.SKEIN_PACKAGE_URL }}
        run: npm install --global "${PACKAGE_URL:?set the variable SKEIN_PACKAGE_URL}"
      - name: Work until idle
        env:
          SKEIN_KEY: ${{ secrets.SKEIN_KEY }}
          SKEIN_BOOTSTRAP: ${{ vars.SKEIN_BOOTSTRAP }}
          SKEIN_NAME: ci-${{ github.run_id }}-${{ matrix.runner }}
          SKEIN_EXIT_WHEN_IDLE: ${{ vars.SKEIN_EXIT_WHEN_IDLE || '5m' }}
        # With `exec`, the signal of a cancelled job reaches the node.
        run: |
          : "${SKEIN_KEY:?set the secret SKEIN_KEY}" "${SKEIN_BOOTSTRAP:?set the variable SKEIN_BOOTSTRAP}"
          exec skein up --label ci --no-mdns --data-dir "$RUNNER_TEMP/skein" --log-format pretty
