/**
 * The shell functions that start a module's services and wait until they are ready. They are
 * inserted into the command only at run time, so changing them affects neither cache keys nor
 * request keys.
 */
import { STORED_SERVICE_PRELUDE } from '../../records/stored-services.ts';

/** The script's messages. The arguments may be shell variables or regular expressions. */
export const serviceMessages = {
  waiting: (name: string, seconds: string): string =>
    `waiting up to ${seconds} s for service ${name} to be ready`,
  exited: (name: string): string => `service ${name} ended before it was ready`,
  timedOut: (name: string, seconds: string): string =>
    `service ${name} was not ready within ${seconds} s`,
} as const;

/**
 * The script uses only POSIX shell, because small systems have no bash. It is joined into one line,
 * so that it does not shift the line numbers of the user's command.
 */
const SERVICE_SCRIPT = [
  // Without bash's /dev/tcp, listening ports are read from Linux's /proc.
  'skein_open() { if [ -n "${BASH_VERSION:-}" ]; then (exec 3<>"/dev/tcp/127.0.0.1/$1") 2> /dev/null; else grep -qs ":$(printf %04X "$1") 0*:0000 0A" /proc/net/tcp /proc/net/tcp6; fi; }',
  'skein_port() { skein_port=0; while [ "$skein_port" = 0 ] || skein_open "$skein_port"; do skein_port=$(($(od -An -N2 -tu2 /dev/urandom) % 20000 + 20000)); done; echo "$skein_port"; }',
  'skein_run() { if command -v bash > /dev/null; then exec bash -eo pipefail -c "$1"; else exec sh -ec "$1"; fi; }',
  // The readiness check runs without `-e`, so only its last command decides.
  'skein_ready() { if [ -n "$1" ]; then if command -v bash > /dev/null; then bash -c "$1"; else sh -c "$1"; fi > /dev/null 2>&1; else [ -z "$2" ] || skein_open "$2"; fi; }',
  // A progress message that cannot be written, for example on a full disk, is ignored.
  'skein_say() { echo "$1" 2> /dev/null >> "${SKEIN_PROGRESS:-/dev/null}" || :; }',
  `skein_service() { skein_say "${serviceMessages.waiting('$1', '$2')}"`,
  'skein_began=$(date +%s); (skein_run "$3") & skein_pid=$!',
  `until skein_ready "$4" "$5"; do if ! kill -0 $skein_pid 2> /dev/null; then echo "${serviceMessages.exited('$1')}" >&2; exit 1; fi`,
  `if [ $(($(date +%s) - skein_began)) -ge "$2" ]; then echo "${serviceMessages.timedOut('$1', '$2')}" >&2; exit 1; fi`,
  'sleep 0.1; done; skein_say "service $1 is ready"; }',
].join('; ');

/** Returns the shell text to run for a stored command. */
export function withServiceScript(command: string): string {
  return command.replace(STORED_SERVICE_PRELUDE, () => SERVICE_SCRIPT);
}
