/** `skein cluster recover|fence-timeout`: decides what happens when nodes are unreachable. */
import { VOUCH_WARNING } from '../output/vouch-warning.ts';
import { defineCommand } from '../command.ts';
import { writeOptions } from '../options.ts';
import type { FenceTimeoutJson } from '../../http/routes/fence-timeout.ts';
import { formatDuration } from '../../core/text/duration.ts';
import { parseDuration } from '../../pipeline/text/units.ts';
import { usageError } from '../../errors.ts';

const VOUCHED = `The unreachable nodes are confirmed to be off. All runs and schedules continue in a few seconds. Nodes that return will rejoin automatically.\n${VOUCH_WARNING}`;
const RECOVERED = [
  'The cluster has taken over all runs. Unreachable nodes that return will rejoin automatically, and their work will be merged.',
  'Effectful modules and modules with limits wait until those nodes return. If a node is off, confirm it: skein node vouch NAME',
].join('\n');

const recover = defineCommand({
  usage: 'recover',
  summary: 'Take over all runs from unreachable voters',
  details: [
    'When a majority of the voters is unreachable, the remaining nodes do not continue the existing runs, because those voters may still be running them. If the voters are permanently lost, run this command on one of the remaining nodes to continue all runs without them.',
    'Exclusive modules keep waiting until each lost node returns or is confirmed to be off with `skein node vouch`. A node that returns rejoins automatically, and its work is merged.',
    'With `--vouch`, exclusive modules continue too. Check first that every unreachable node is off. Work that only those nodes know of may be repeated, including a scheduled time that is still within its catch-up period.',
  ],
  examples: [
    ['Continue without the lost voters', 'skein cluster recover'],
    [
      'Continue after a shutdown, without the node that stopped last',
      'skein cluster recover --vouch',
    ],
  ],
  options: { '--vouch': 'Confirm that the unreachable nodes are off', ...writeOptions },
  async run({ io, write, flags, print }) {
    const by = io.env['USER'] ?? io.env['USERNAME'];
    const status = flags.vouch
      ? await write('POST /api/v1/cluster:vouch', { body: { by } })
      : await write('POST /api/v1/cluster:recover');
    print(status, status.cellId ?? '', flags.vouch ? VOUCHED : RECOVERED);
  },
});

const fenceTimeout = defineCommand({
  usage: 'fence-timeout [duration]',
  summary: 'Show or set how long a node that has lost contact keeps its exclusive modules',
  details: [
    'A node that cannot reach the cluster kills its modules that are `effectful` or have a `mutex` or `limit`, so that another node can run them. Lengthen this time if slow disks or swapping stall your nodes. In return, such modules of a failed node start elsewhere only after 1.25 times the timeout. A merge after a partition can wait as long, and a node that runs such a module takes over from a lost leader only after the timeout.',
    'The setting applies to the whole cluster, and to modules that are already running. A longer one takes effect once no node is offline. A leader that is short of CPU raises the timeout to 2.5 times the default until the shortage and any partition are over.',
  ],
  arguments: { duration: 'From the default of the profile, usually `4s`, to `5m`; or `default`' },
  reference: [
    "An election alone does not count as lost contact, unless the leader is gone and the voters' disks stall too. The only node of a cluster never kills its modules, however long it stalls or sleeps. The leader of two nodes does so only if its process hangs for about 20 s.",
  ],
  examples: [
    ['Show the timeout', 'skein cluster fence-timeout'],
    ['Tolerate stalls of up to 30 seconds', 'skein cluster fence-timeout 30s'],
  ],
  options: writeOptions,
  async run({ client, write, print }, given) {
    const answer =
      given === undefined
        ? await client.call('GET /api/v1/cluster/fence-timeout')
        : await write('PUT /api/v1/cluster/fence-timeout', { body: { timeoutMs: msOf(given) } });
    print(answer, `${answer.timeoutMs / 1000}s`, describeFenceTimeout(answer));
  },
});

function msOf(duration: string): number {
  if (duration === 'default') return 0;
  const ms = parseDuration(duration) ?? 0;
  if (ms > 0) return Math.ceil(ms);
  throw usageError(
    `${JSON.stringify(duration)} is not a fence timeout`,
    'Give a duration such as 30s, or the word default.',
  );
}

function describeFenceTimeout({
  timeoutMs,
  activeMs,
  defaultMs,
  waitsFor,
}: FenceTimeoutJson): string {
  const timeout = `The fence timeout is ${formatDuration(timeoutMs)}${timeoutMs === defaultMs ? ', the default' : ''}.`;
  if (activeMs === timeoutMs) return timeout;
  if (activeMs > timeoutMs)
    return `${timeout} It is ${formatDuration(activeMs)} for now, because a leader has been short of CPU.`;
  if (waitsFor.length === 0) return `${timeout} It takes effect once all nodes have stored it.`;
  return [
    timeout,
    `It stays at ${formatDuration(activeMs)} while these nodes are offline, because they would not wait for it: ${waitsFor.join(', ')}`,
    'Start them, or remove those that will not return: skein node remove NAME',
  ].join('\n');
}

export const clusterCommand = defineCommand({
  usage: 'cluster',
  summary: 'Recover from a loss of quorum, and set the fence timeout',
  reference: 'src/cli/commands/cluster.md',
  subcommands: [recover, fenceTimeout],
});
