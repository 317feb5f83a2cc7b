# Runs one part of .ci/run. actionlint checks this workflow, but it has not run on GitHub yet.
name: Part

on:
  workflow_call:
    inputs:
      part:
        type: string
        required: true

permissions:
  contents: read

jobs:
  part:
    name: ${{ inputs.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.part == 'soak' && 300 || inputs.part == 'next-app' && 90 || 45 }}
    # .ci/run needs root on Debian 12. Its tests create namespaces and mount disks.
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # The runner's user owns the checkout, and Git refuses to read it as root.
      - run: chown -R root .
      - run: .ci/run "$PART"
        env:
          PART: ${{ inputs.part }}
