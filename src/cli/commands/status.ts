/** `skein status`: shows what is running, what waits and why, and what needs attention. */
import type { StatusJson } from '../../http/views/cluster.ts';
import { askActiveRuns, askTasks, NO_TASKS } from '../client/waits/active-runs.ts';
import type { Client } from '../../client/client.ts';
import { exitCodes } from '../exit-codes.ts';
import { painter } from '../output/format.ts';
import { hasColour, line } from '../io.ts';
import { isHumanReadable } from '../output/output.ts';
import { describeStatus, type StatusReport } from '../output/status-text.ts';
import { defineCommand } from '../command.ts';
import { readOptions } from '../options.ts';

export const statusCommand = defineCommand({
  usage: 'status',
  summary: 'Show what runs, what waits and what needs attention',
  details: [
    'Waiting runs are grouped by their reason, with the command to run next. The jobs of each task are counted as executing, ready, delayed or failed. A run is blocked if no node can take one of its ready modules. A node that has joined is reported as offline until it returns or is removed with `skein node remove`.',
    'The exit code is 3 if the cluster has no quorum. With `--check`, it is 1 if anything is wrong: an offline node, no quorum, a partition, a blocked merge, a node condition, a problem of a trigger or unavailable files.',
  ],
  reference: 'src/cli/commands/status.md',
  examples: [
    ['See whether your work is running', 'skein status'],
    ['Check the cluster from a script or a monitoring system', 'skein status --check'],
    ['Also fail if no node can take some work', 'skein status --check-blocked'],
    ['Get the status from a remote node as JSON', 'skein status --api http://anser:8080 -o json'],
  ],
  options: {
    '--check': 'Exit with code 1 if something is wrong',
    '--check-blocked': 'Check as --check does, and also fail if a run is blocked',
    '--verbose': 'Show the cell, leader, voters and Raft log too',
    ...readOptions,
  },
  async run({ io, client, flags, print }) {
    client.keepNode();
    const status = await client.call('GET /api/v1/status');
    const isForPeople = isHumanReadable(flags.output);
    const checksBlocked = flags.checkBlocked === true;
    const [active, jobs, lists] = await Promise.all([
      isForPeople || checksBlocked ? askActiveRuns(client) : undefined,
      isForPeople && status.quorum ? askTasks(client) : NO_TASKS,
      isForPeople && status.quorum ? askLists(client) : { workers: [], triggers: [] },
    ]);
    const isVerbose = flags.verbose === true || flags.output === 'wide';
    const paint = painter(hasColour(io, io.stdout));
    const shown = { ...status, httpUrl: client.origin ?? status.httpUrl };
    print(status, status.node.name, () =>
      describeStatus({ status: shown, active, ...jobs, ...lists }, isVerbose, io.now(), paint),
    );
    if (checksBlocked) {
      if (active === undefined) line(io.stderr, UNCHECKED);
      if (active === undefined || active.waiting.some(({ blocked }) => blocked))
        return exitCodes.runFailed;
    }
    if (flags.check === true || checksBlocked)
      return isHealthy(status) ? exitCodes.ok : exitCodes.runFailed;
    return status.quorum ? exitCodes.ok : exitCodes.unreachable;
  },
});

const UNCHECKED =
  'Could not check for blocked runs: the node did not answer in time, or the token is limited to triggers (use a viewer token). To check only its health: skein status --check';

/** The status must not wait long for lists that need the leader. */
const LISTS_WAIT_MS = 1000;

/** A list is empty if the node does not respond in time. */
async function askLists(client: Client): Promise<Pick<StatusReport, 'workers' | 'triggers'>> {
  const signal = AbortSignal.timeout(LISTS_WAIT_MS);
  const [{ workers }, { triggers }] = await Promise.all([
    client.call('GET /api/v1/workers', { signal }).catch(() => ({ workers: [] })),
    client
      .call('GET /api/v1/triggers', { query: { consistency: 'local' }, signal })
      .catch(() => ({ triggers: [] })),
  ]);
  return { workers, triggers };
}

function isHealthy({ health }: StatusJson): boolean {
  return health.severity === 'ok';
}
