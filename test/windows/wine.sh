#!/usr/bin/env bash
# Runs smoke.ts under Wine, in a network namespace that has only loopback. It needs root and dist/.
# test/windows/README.md shows where to get the two programs.
set -euo pipefail
[ $# = 2 ] || { echo "usage: $0 NODE.EXE BASH.EXE" >&2; exit 2; }
node=$(realpath "$1") bash=$(realpath "$2") smoke=$(realpath "$(dirname "$0")/smoke.ts")

scratch=$(mktemp -d)
export HOME=$scratch WINEPREFIX=$scratch/prefix WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml='
WINEPATH="Z:$(dirname "$bash" | tr / '\\')"
export WINEPATH
touch "$scratch/log"
trap 'wineserver -k || true; cat "$scratch/log"; rm -rf "$scratch"' EXIT

# Node.js under Wine cannot write to a Unix pipe, so its output goes to a file.
unshare --net bash -ec '
  ip link set lo up
  { wine wineboot -i; wine winecfg -v win10; wineserver -w; } > /dev/null 2>&1
  wine "$1" --no-warnings "Z:$2" > "$HOME/log" 2>&1 < /dev/null
' bash "$node" "$smoke"
