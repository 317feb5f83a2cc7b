#!/usr/bin/env bash
# Runs smoke.ts under Wine and then mixed.ts, in namespaces that have only loopback and that end
# their processes. It needs root and dist/. README.md shows where to get the two programs.
set -euo pipefail
[[ $# -ge 2 && ${3:-} =~ ^(smoke|mixed)?$ ]] || { echo "usage: $0 NODE.EXE BASH.EXE [smoke|mixed]" >&2; exit 2; }
node=$(realpath "$1") bash=$(realpath "$2") tests=$(realpath "$(dirname "$0")")

umask 022
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
chmod 755 "$scratch"
unset "${!XDG_@}" "${!SKEIN_@}"
export HOME=$scratch TMPDIR=$scratch WINEPREFIX=$scratch/prefix WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml='
WINEPATH="Z:$(dirname "$bash" | tr / '\\')"
export WINEPATH

unshare --net --pid --mount-proc --kill-child bash -ec '
  node=$1 tests=$2 only=$3 status=0
  ip link set lo up
  { wine wineboot -i; wine winecfg -v win10; wineserver -w; } > /dev/null 2>&1
  if [ "$only" != mixed ]; then
    # Node.js under Wine cannot write to a Unix pipe, so its output goes to a file.
    wine "$node" --no-warnings "Z:$tests/smoke.ts" > "$HOME/log" 2>&1 < /dev/null || status=1
    cat "$HOME/log"
  fi
  if [ "$only" != smoke ]; then
    "$tests/../../node_modules/node/bin/node" "$tests/mixed.ts" "$node" "$HOME/mixed" || status=1
  fi
  exit $status
' bash "$node" "$tests" "${3:-}"
