/**
 * The shell prelude that marks a stored command as having services. It is followed by one
 * `skein_service` call per service, with the user's settings as arguments.
 *
 * This is a stored format and must never change: cache keys and request keys are derived from the
 * stored command. Before running the command, the executor replaces this prelude with the script in
 * `core/lib/service-script.ts`, so make changes there. Only nodes at protocol level 4 or below run
 * this prelude as is.
 */
export const STORED_SERVICE_PRELUDE = [
  'skein_open() { if [ -n "${BASH_VERSION:-}" ]; then (exec 3<>"/dev/tcp/127.0.0.1/$1") 2> /dev/null; else grep -qs ":$(printf %04X "$1") 0*:0000 0A" /proc/net/tcp /proc/net/tcp6; fi; }',
  'skein_port() { skein_port=0; while [ "$skein_port" = 0 ] || skein_open "$skein_port"; do skein_port=$(($(od -An -N2 -tu2 /dev/urandom) % 20000 + 20000)); done; echo "$skein_port"; }',
  'skein_run() { if command -v bash > /dev/null; then exec bash -eo pipefail -c "$1"; else exec sh -ec "$1"; fi; }',
  'skein_ready() { if [ -n "$1" ]; then if command -v bash > /dev/null; then bash -c "$1"; else sh -c "$1"; fi > /dev/null 2>&1; else [ -z "$2" ] || skein_open "$2"; fi; }',
  'skein_say() { echo "$1" 2> /dev/null >> "${SKEIN_PROGRESS:-/dev/null}" || :; }',
  'skein_service() { skein_say "waits for service $1 to be ready, $2 s at most"',
  'skein_began=$(date +%s); (skein_run "$3") & skein_pid=$!',
  'until skein_ready "$4" "$5"; do if ! kill -0 $skein_pid 2> /dev/null; then echo "service $1 ended before it was ready" >&2; exit 1; fi',
  'if [ $(($(date +%s) - skein_began)) -ge "$2" ]; then echo "service $1 was not ready within $2 s" >&2; exit 1; fi',
  'sleep 0.1; done; skein_say "service $1 is ready"; }',
].join('; ');
