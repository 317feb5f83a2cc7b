/**
 * Rejects the commands and flags with which other systems start a master or a worker, and names the
 * equivalent. Skein has no such roles: every node runs the same program.
 */
import { usageError } from '../../errors.ts';

const JOIN =
  'Join the cluster with `skein --bootstrap HOST:9000`, where HOST is any running node. `skein invite` on that node prints the complete command, with the cluster key.';
const START =
  'Start a node with `skein`, or with `skein --http-port PORT`. Add `--slots 0` if it should run no modules.';
const AUTOMATIC = 'Omit the flag. `--profile` selects the timing of heartbeats and elections.';

/** For each flag of a node: why Skein does not have it, and what to use instead. */
const flags: ReadonlyMap<string, readonly [reason: string, hint: string]> = new Map([
  ['--master', ['a cluster has no master', JOIN]],
  ['--register', ['a node registers when it joins', JOIN]],
  [
    '--allow-master-as-worker',
    ['every node runs modules', 'Omit the flag. Use `--slots 0` for a node that runs no modules.'],
  ],
  ['--poll-interval', ['nodes receive work without polling', AUTOMATIC]],
  ['--heartbeat-interval', ['nodes send heartbeats automatically', AUTOMATIC]],
  [
    '--port',
    [
      'a node listens on two ports',
      'Use `--http-port` for the HTTP API and web UI, or `--p2p-port` for other nodes.',
    ],
  ],
  [
    '--api-key',
    [
      'all users of this host could read it',
      'Set SKEIN_HTTP_TOKEN in the environment, or use `--http-token-file FILE`.',
    ],
  ],
]);

/** @throws SkeinError OPTION_INVALID */
export function refuseRoleWords(argv: readonly string[]): void {
  const [first = '', second = ''] = argv;
  if (first === 'orchestrator' || first === 'master')
    throw usageError(
      `there is no command '${first}', because any node can lead the cluster`,
      /^\d{1,5}$/.test(second) ? START.replace('PORT', second) : START,
    );
  // `skein worker list` and its siblings manage HTTP workers.
  if (first === 'agent' || (first === 'worker' && startsWorker(argv.slice(1))))
    throw usageError(
      `\`skein ${first}\` does not start a worker, because every node runs modules`,
      `${JOIN} \`skein worker --help\` describes HTTP workers.`,
    );
  if (first !== 'up' && !first.startsWith('-')) return;
  for (const name of argv.map(flagName)) {
    const [reason, hint] = flags.get(name) ?? [];
    if (hint !== undefined)
      throw usageError(`there is no option '${name}', because ${reason}`, hint);
  }
}

function startsWorker([word]: readonly string[]): boolean {
  return word === undefined || /[:.]/.test(word) || flags.has(flagName(word));
}

function flagName(word: string): string {
  return word.split('=', 1)[0]!;
}
