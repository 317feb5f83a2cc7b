/**
 * The stored form of a module's services: shell text in front of the command, and two environment
 * variables for each service. It must never change, because cache keys and request keys are derived
 * from it.
 *
 * The executor decodes the text and runs the services itself.
 */
import { SERVICE_NAME_LENGTH_MAX, SERVICES_MAX } from '../../records/limits.ts';

export interface ServiceSpec {
  readonly name: string;
  /** The shell command that runs the service. */
  readonly run: string;
  /** The environment variable that receives a free port, or '' for none. */
  readonly port: string;
  /**
   * A command that succeeds once the service is ready. If this is '' and `port` is set, the service
   * is ready when the port accepts connections.
   */
  readonly ready: string;
  readonly readyMs: number;
}

/** Shell text, with the environment variables that it refers to. */
export interface StoredCommand {
  readonly command: string;
  readonly env: Readonly<Record<string, string>>;
}

const PRELUDE = [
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

/**
 * Returns shell text that replaces SKEIN_ITEM_INDEX with the item's index in the unfiltered list.
 * It goes in front of the whole stored command.
 */
export function itemIndexPrefix(indexes: readonly number[]): string {
  return `set -- ${indexes.join(' ')}; shift "$SKEIN_ITEM_INDEX"; SKEIN_ITEM_INDEX=$1; set --; `;
}

/**
 * Matches what precedes the prelude: an `itemIndexPrefix`, and the `cd` of a `working-directory`.
 * The group is the escaped directory.
 */
const ENTER =
  /^(?:set -- [\d ]+; shift "\$SKEIN_ITEM_INDEX"; SKEIN_ITEM_INDEX=\$1; set --; )?(?:cd -- "((?:[^"\\]|\\.)*)"; )?/s;
/** Matches the call that starts one service. The groups are its port, name, timeout and number. */
const CALL =
  /(?:export (\w+)=\$\(skein_port\); )?skein_service ([\w.-]+) (\d+) "\$SKEIN_SERVICE_(\d+)" "\$SKEIN_READY_\4" "(?:\$\1)?"; /gy;

/** Separates a command without services from its `working-directory`, which is '' if it has none. */
export function splitDirectory(stored: string): { directory: string; command: string } {
  const [prefix, escaped = ''] = ENTER.exec(stored)!;
  return { directory: escaped.replaceAll(/\\(.)/gs, '$1'), command: stored.slice(prefix.length) };
}

/** Returns the text to put in front of the command, on the same line, and its variables. */
export function encodeServices(services: readonly ServiceSpec[]): StoredCommand {
  if (services.length === 0) return { command: '', env: {} };
  const env: Record<string, string> = {};
  const parts = services.flatMap(({ name, run, port, ready, readyMs }, at) => {
    env[`SKEIN_SERVICE_${at + 1}`] = run;
    env[`SKEIN_READY_${at + 1}`] = ready;
    const seconds = Math.ceil(readyMs / 1000);
    return [
      ...(port === '' ? [] : [`export ${port}=$(skein_port)`]),
      `skein_service ${name} ${seconds} "$SKEIN_SERVICE_${at + 1}" "$SKEIN_READY_${at + 1}" "${port === '' ? '' : `$${port}`}"`,
    ];
  });
  return { command: `${[PRELUDE, ...parts].join('; ')}; `, env };
}

/**
 * Separates a stored command from its services. If the command first changes its directory or its
 * item index, so do the commands of the services. Any other text is returned unchanged, with no
 * services. That includes the different preludes of levels 3 and below, which start their services
 * themselves.
 */
export function decodeServices(
  stored: StoredCommand,
): StoredCommand & { readonly services: readonly ServiceSpec[] } {
  const enter = ENTER.exec(stored.command)?.[0] ?? '';
  if (!stored.command.startsWith(PRELUDE, enter.length)) return { ...stored, services: [] };
  const rest = stored.command.slice(enter.length + PRELUDE.length + '; '.length);
  const env = { ...stored.env };
  const take = (variable: string): string => {
    const text = env[variable] ?? '';
    delete env[variable];
    return text === '' ? '' : enter + text;
  };
  const services: ServiceSpec[] = [];
  let length = 0;
  for (const [call, port = '', name = '', seconds, number] of rest.matchAll(CALL)) {
    // No pipeline compiles to more, so this text came from elsewhere.
    if (services.length === SERVICES_MAX) return { ...stored, services: [] };
    const run = take(`SKEIN_SERVICE_${number}`);
    const ready = take(`SKEIN_READY_${number}`);
    services.push({
      name: name.slice(0, SERVICE_NAME_LENGTH_MAX),
      run,
      port,
      ready,
      readyMs: 1000 * Number(seconds),
    });
    length += call.length;
  }
  return { command: enter + rest.slice(length), env, services };
}
