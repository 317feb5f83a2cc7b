/** `skein status`: shows the cluster's health, its leader, and how many nodes can fail. */
import { formatCount } from '../../core/text/count.ts';
import { shortSpan } from '../../core/text/duration.ts';
import { shortSize, sizeText } from '../../core/text/size.ts';
import type { StatusJson } from '../../http/views/cluster.ts';
import type { WorkerJson } from '../../features/http-workers/http/schemas.ts';
import type { Client } from '../client/client.ts';
import { exitCodes } from '../exit-codes.ts';
import { nodeLabel, oneLine, painter, pausedText, nodeConditionText } from '../output/format.ts';
import { hasColour } from '../io.ts';
import { isHumanReadable } from '../output/output.ts';
import type { Paint } from '../output/render.ts';
import { defineCommand } from '../command.ts';
import { readOptions } from '../options.ts';
import { statusReference } from './reference/status.ts';

export const statusCommand = defineCommand({
  usage: 'status',
  summary: 'Show cluster health and how many nodes can fail',
  details: [
    'The output begins with what is wrong, what still works and what to do. A node that has joined is reported as offline until it returns or is removed with `skein node remove`.',
    'The exit code is 3 if the cluster has no quorum. With `--check`, it is 1 if anything is wrong: an offline node, no quorum, a partition, a blocked merge, a node condition, a problem of a trigger or unavailable files.',
  ],
  reference: statusReference,
  examples: [
    ['Show the status through a local node', 'skein status'],
    ['Check the cluster from a script or a monitoring system', 'skein status --check'],
    ['Get the status from a remote node as JSON', 'skein status --api http://anser:8080 -o json'],
  ],
  options: { '--check': 'Exit with code 1 if something is wrong', ...readOptions },
  async run({ io, client, flags, print }) {
    const found = await client.call('GET /api/v1/status');
    const workers = found.quorum && isHumanReadable(flags.output) ? await workersOf(client) : [];
    print(found, found.node.name, () =>
      describeStatus(found, workers, io.now(), painter(hasColour(io, io.stdout))),
    );
    if (flags.check === true) return isHealthy(found) ? exitCodes.ok : exitCodes.runFailed;
    return found.quorum ? exitCodes.ok : exitCodes.unreachable;
  },
});

/** The status must not wait long for the list of HTTP workers, which needs the leader. */
const WORKERS_WAIT_MS = 1000;

/** Returns no workers if the node is too old to have any, or does not respond in time. */
function workersOf(client: Client): Promise<readonly WorkerJson[]> {
  const signal = AbortSignal.timeout(WORKERS_WAIT_MS);
  return client.call('GET /api/v1/workers', { signal }).then(
    ({ workers }) => workers,
    () => [],
  );
}

function workersText(workers: readonly WorkerJson[]): string {
  const alive = workers.filter(({ state }) => state !== 'silent');
  const slots = alive.reduce((sum, worker) => sum + worker.slots, 0);
  const used = alive.reduce((sum, { claims }) => sum + claims.length, 0);
  return `${alive.length} of ${workers.length} HTTP workers online, with ${used}/${slots} slots in use`;
}

function isHealthy(found: StatusJson): boolean {
  const { health, quorum, voters, standbys, apart, troubles = [] } = found;
  if (health !== undefined) return health.severity === 'ok';
  // An older node does not report its health, so judge it by what it does report.
  const allAlive = [...voters, ...standbys].every(({ alive }) => alive);
  return quorum && allAlive && apart === undefined && troubles.length === 0;
}

const severityColours = { ok: 'green', warning: 'yellow', error: 'red' } as const;
const HEAD_WIDTH = 11;

function healthRows({ health }: StatusJson, paint: Paint): [string, string][] {
  if (health === undefined) return [];
  const summary = paint(severityColours[health.severity], oneLine(health.summary));
  const rows: [string, string][] = [['Health', lines(summary, ...health.details.map(oneLine))]];
  const offline = health.offline.map(({ name, nodeId, stopped }) =>
    paint('red', `${nodeLabel(oneLine(name), nodeId)}${stopped ? ', shut down' : ''}`),
  );
  if (health.asleep !== undefined) rows.push(['Asleep', oneLine(health.asleep.join(', '))]);
  if (health.away !== undefined) rows.push(['Away', oneLine(health.away.join(', '))]);
  return offline.length === 0 ? rows : [...rows, ['Offline', lines(...offline)]];
}

/** Joins the lines of one row, aligned below each other. */
function lines(...texts: readonly string[]): string {
  return texts.join(`\n${' '.repeat(HEAD_WIDTH)}`);
}

function nodesText({ nodes, slots, health }: StatusJson): string {
  const usage = `with ${slots.used}/${slots.total} slots in use`;
  return health === undefined || health.offline.length === 0
    ? `${nodes} ${usage}`
    : `${health.online} of ${health.online + health.offline.length} online, ${usage}`;
}

/** A node that waits for its key has not applied its log, so its counts are out of date. */
function runsText({ runs, node, troubles = [] }: StatusJson): string {
  return troubles.some(({ nodeId, code }) => nodeId === node.nodeId && code === 'key-unconfirmed')
    ? 'unknown until the cluster key is confirmed'
    : `${runs.live} active, ${runs.finished} finished`;
}

/** A worker, or a member that has not applied its log yet, reports 0 for its term and indexes. */
function logText({ term, appliedIndex, commitIndex, node }: StatusJson): string {
  if (term > 0) return `${appliedIndex} of ${commitIndex} committed entries applied`;
  return node.phase === 'worker' ? 'not replicated to workers' : 'no entries applied yet';
}

function describeStatus(
  status: StatusJson,
  workers: readonly WorkerJson[],
  now: number,
  paint: Paint,
): string {
  const rows: [string, string][] = [
    ...healthRows(status, paint),
    [
      'Cluster',
      `${oneLine(status.clusterName)}${status.cellId === '' ? '' : `, cell ${status.cellId.slice(0, 8)}`}`,
    ],
    [
      'This node',
      `${nodeLabel(oneLine(status.node.name), status.node.nodeId)}, ${status.node.phase}, version ${oneLine(status.node.version)}`,
    ],
    [
      'Leader',
      status.leader === ''
        ? paint('red', status.cutOff === true ? 'none: this node is cut off' : 'none known')
        : `${nodeLabel(oneLine(status.leader), status.leaderId)}${status.term > 0 ? `, term ${status.term}` : ''}`,
    ],
    ['Voters', membersText(status.voters, paint)],
    ['Standbys', membersText(status.standbys, paint, status.health?.away)],
    ['Tolerance', losses(status, paint)],
    ['Nodes', nodesText(status)],
    ['Runs', runsText(status)],
    ['Log', logText(status)],
  ];
  if (workers.length > 0) rows.push(['Workers', workersText(workers)]);
  if (status.replication !== undefined) rows.push(['Files', files(status.replication, paint)]);
  if (status.apart !== undefined && status.health === undefined)
    rows.push(['Partition', paint('yellow', partitionText(status.apart))]);
  for (const merge of status.merges ?? []) rows.push(['Merge', mergeText(merge, paint)]);
  if (status.queuePaused !== null)
    rows.push(['Queue', paint('yellow', `paused ${pausedText(status.queuePaused, now)}`)]);
  for (const { name, nodeId, ...trouble } of status.troubles ?? [])
    rows.push([
      'Condition',
      paint('yellow', `${nodeLabel(oneLine(name), nodeId)}: ${nodeConditionText(trouble)}`),
    ]);
  for (const { trigger, message } of status.triggerProblems ?? [])
    rows.push(['Trigger', paint('yellow', oneLine(`${trigger}: ${message}`))]);
  for (const problem of status.undelivered ?? [])
    rows.push(['Notify', paint('yellow', undeliveredText(problem, now))]);
  if (status.httpUrl !== '') rows.push(['API', status.httpUrl]);
  return rows.map(([head, text]) => `${`${head}:`.padEnd(HEAD_WIDTH)}${text}`).join('\n');
}

function files(replication: NonNullable<StatusJson['replication']>, paint: Paint): string {
  const {
    singleCopyFiles,
    singleCopyBytes,
    offlineFiles,
    offlineBytes,
    awayFiles = 0,
  } = replication;
  const parts = [
    singleCopyFiles > 0 && `${singleCopyFiles} (${sizeText(singleCopyBytes)}) with only one copy`,
    replication.outOfSpace && 'no other node has space',
    offlineFiles > 0 && `${offlineFiles} (${sizeText(offlineBytes)}) only on offline nodes`,
    awayFiles > 0 && `${awayFiles} only on roaming nodes that are away`,
    replication.checking && 'still counting',
  ].filter((part) => part !== false);
  return parts.length === 0 ? 'none with only one copy' : paint('yellow', parts.join(', '));
}

function partitionText({ nodes, yields }: NonNullable<StatusJson['apart']>): string {
  const names = nodes.map(({ name }) => oneLine(name)).join(', ');
  return yields
    ? `cannot reach ${names}; existing runs stay with that side of the partition; if that side is permanently lost, run: skein cluster recover`
    : `cannot reach ${names}, which may still be running exclusive modules; if a node is off, confirm it: skein node vouch ${oneLine(nodes[0]?.name ?? '')}`;
}

function mergeText(merge: NonNullable<StatusJson['merges']>[number], paint: Paint): string {
  const { from, into, forMs, runsLeft, bytesLeft, blocked } = merge;
  const which = oneLine(
    `cell ${from.slice(0, 8)} into ${into.slice(0, 8)}, for ${shortSpan(forMs)}`,
  );
  if (blocked !== undefined)
    return paint('red', `${which}, blocked (${oneLine(blocked.code)}): ${oneLine(blocked.text)}`);
  const bytes = bytesLeft === 0 ? '' : `, sending ${shortSize(bytesLeft)}`;
  return paint('yellow', `${which}, in progress: ${formatCount(runsLeft, 'run')} left${bytes}`);
}

function undeliveredText(
  problem: NonNullable<StatusJson['undelivered']>[number],
  now: number,
): string {
  const { receiver, pipeline, address, state, error, since, failed, dropped } = problem;
  const parts = [
    `failing for ${shortSpan(Math.max(0, now - Date.parse(since)))}`,
    state === 'retrying' && 'retrying',
    failed > 0 && `${failed} given up`,
    dropped > 0 && `${dropped} dropped because the outbox was full`,
  ].filter((part) => part !== false);
  const who =
    problem.trigger === undefined
      ? receiver || `pipeline ${pipeline}`
      : `commit statuses of trigger ${problem.trigger}`;
  return oneLine(`${who} (${address}), ${parts.join(', ')}: ${error}`);
}

function membersText(
  list: StatusJson['voters'],
  paint: Paint,
  away: readonly string[] = [],
): string {
  if (list.length === 0) return 'none';
  return list
    .map(({ name, nodeId, alive }) => {
      const label = nodeLabel(oneLine(name), nodeId);
      if (alive) return label;
      return away.includes(name) ? `${label} away` : paint('red', `${label} lost`);
    })
    .join(', ');
}

function losses(status: StatusJson, paint: Paint): string {
  const { advice, safer = '', quorum, lossesTolerated, replication } = status;
  const filesAtRisk = replication?.checking === true || (replication?.singleCopyFiles ?? 0) > 0;
  const colour =
    !quorum || status.cutOff === true
      ? 'red'
      : lossesTolerated === 0 || filesAtRisk
        ? 'yellow'
        : 'green';
  return lines(paint(colour, oneLine(advice)), ...(safer === '' ? [] : [oneLine(safer)]));
}
