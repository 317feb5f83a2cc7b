/** The shell code that runs inside a container. It needs nothing but a POSIX `sh` and /proc. */
import { singleQuote } from '../../../core/text/shell-quote.ts';
import { SkeinError } from '../../../errors.ts';
import { PRINT_LIMITS, PRINT_USAGE } from './limits.ts';

/** Separates a report from the output around it. Text rarely contains it, so little is held back. */
export const REPORT_START = '\u001E';

/**
 * Returns the container's main program. It describes the image, and then sends the signals that it
 * reads from its standard input. When that closes, for whatever reason, it kills all other processes
 * and exits. The container thus cannot outlive the supervisor, which alone holds the other end.
 * @param restore A directory to give to `owner` once nothing can write to it any more.
 * @param isLimited Whether it also prints its limits at the start, and its usage at the end.
 */
export function keeperScript(
  restore: { readonly owner: string; readonly path: string } | undefined,
  isLimited: boolean,
): string {
  const chown = restore && `; chown -hR ${restore.owner} ${singleQuote(restore.path)}`;
  return [
    // In a shared process namespace, `kill -1` would reach processes outside the container.
    `[ "$PPID" = 1 ] || { echo 'the container has no process namespace of its own' >&2; exit 1; }`,
    `finish() { trap '' TERM; kill -KILL -1 2> /dev/null${chown ?? ''}; }`,
    'trap finish EXIT',
    'trap exit TERM INT HUP PIPE',
    '[ "$HOME" != / ] && [ -d "$HOME" ] && [ -w "$HOME" ] && echo home=usable',
    '(set -o pipefail) 2> /dev/null && echo pipefail=',
    'echo "nice=$(command -v nice)"',
    ...(isLimited ? [PRINT_LIMITS] : []),
    String.raw`printf 'bash=%s\nsh=%s\npath=%s\nready=\n' "$(command -v bash)" "$(command -v sh)" "$PATH"`,
    'while read -r signal group; do',
    `[ "$signal" != end ] || { ${isLimited ? `${PRINT_USAGE}; ` : ''}echo closed=; break; }`,
    'kill "-$signal" "-$group" && continue',
    // If the watching shell leads no group, the processes that share its output stand in for one.
    // They are stopped meanwhile, so that none sees another's exit before its own signal.
    'set --; output=/proc/$group/fd/1',
    'for each in /proc/[0-9]*; do',
    '  if [ $each/fd/1 -ef $output ] || [ $each/fd/2 -ef $output ]; then set -- "$@" ${each#/proc/}; fi',
    'done',
    'for each in STOP "$signal" CONT; do kill "-$each" "$@"; done',
    'done 2> /dev/null',
  ].join('\n');
}

/**
 * The command that starts a watching shell in a process group of its own, if the image allows it.
 * Older versions of crun, which podman uses, do not create one.
 */
export const WATCHER_COMMAND = [
  'sh',
  '-c',
  'read -r _ _ _ _ group _ < /proc/$$/stat; [ "$group" = $$ ] || ! command -v setsid > /dev/null || exec setsid sh; exec sh',
];

/**
 * Returns the first input of the shell that watches one command. It reports in the same stream as
 * the command's output, so that no report overtakes any output.
 *
 * `skein_left` sets its variable to `group` if the group has other processes, to `output` if only
 * processes outside the group can still write to the stream, and to `nothing` otherwise.
 */
export function watcherScript(token: string): string {
  return `trap : TERM INT HUP QUIT USR1 USR2
skein_report() { printf '\\036%s %s\\n' ${token} "$*"; }
skein_left() {
  skein_left=nothing
  for skein_process in /proc/[0-9]*; do
    [ "$skein_process" != /proc/$$ ] && read -r skein_stat < "$skein_process/stat" || continue
    set -- \${skein_stat##*) }
    [ "$1" != Z ] || continue
    if [ "$3" = $$ ]; then skein_left=group; return; fi
    for skein_fd in 1 2; do [ "$skein_process/fd/$skein_fd" -ef /proc/$$/fd/1 ] && skein_left=output; done
  done 2> /dev/null
  [ $skein_left = nothing ] || kill -0 -$$ 2> /dev/null || skein_left=group
}
skein_report start $$
`;
}

/** The input that makes the watching shell report what is left of the command. */
export const LOOK_AGAIN = 'skein_left; skein_report left $skein_left\n';

/**
 * Returns the input that makes the watching shell run a command. The variables travel this way so
 * that they appear in no argument, in no file, and in nothing that the engine stores.
 */
export function commandScript(env: Readonly<Record<string, string>>, code: string): string {
  const exports = Object.entries(env).map(([name, value]) => {
    if (!/^[A-Za-z_]\w*$/.test(name) || value.includes('\0'))
      throw new SkeinError(
        'MODULE_SPAWN',
        `cannot pass the environment variable ${JSON.stringify(name)} into a container: its name must consist of letters, digits and _, and its value must not contain a NUL byte`,
      );
    return `export ${name}=${singleQuote(value)}\n`;
  });
  const report = 'skein_code=$?; skein_left; skein_report exit $skein_left $skein_code';
  return `(\n${exports.join('')}${code}\n) < /dev/null 2>&1; ${report}\n`;
}

/** Returns a readiness check that succeeds once one of the ports accepts connections from outside. */
export function listeningScript(ports: readonly number[]): string {
  const patterns = ports.map((port) => `*:${port.toString(16).toUpperCase().padStart(4, '0')}:0A`);
  return `for table in /proc/net/tcp /proc/net/tcp6; do
  [ -r $table ] && while read -r _ address _ state _; do
    case $address:$state in
      *0100007F:*:0A | 00000000000000000000000001000000:*) ;;
      ${patterns.join(' | ')}) exit 0 ;;
    esac
  done < $table
done
echo 'nothing in the container listens on port ${ports.join(' or ')}, except perhaps on loopback'; exit 1`;
}
