/** Formats `skein status`: first the work, then what needs attention, and then the cluster. */
import { formatCount } from '../../core/text/count.ts';
import { shortSpan } from '../../core/text/duration.ts';
import { neighbourText } from '../../core/text/neighbours.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';
import { shortSize, sizeText } from '../../core/text/size.ts';
import { failingText } from '../../core/text/waits.ts';
import type { Answer } from '../../http/operations.ts';
import type { StatusJson } from '../../http/views/cluster.ts';
import type { ActiveRunsJson, TaskCountsJson, TaskListJson } from '../../http/views/queue.ts';
import { nodeLabel, oneLine, pausedText, nodeConditionText } from './format.ts';
import type { Paint } from './render.ts';
import { drainedRows, formatRows, runningRow, waitingRows, type Row } from './work-rows.ts';
import { updateTriggerCommand } from '../../core/text/trigger-command.ts';
import { backlogRows, busyTaskRows, pausedTaskRows } from './task-table.ts';

export interface StatusReport {
  readonly status: StatusJson;
  /** Undefined if the node did not say what its runs are doing. */
  readonly active: ActiveRunsJson | undefined;
  readonly tasks: readonly TaskCountsJson[];
  readonly warnings?: TaskListJson['warnings'];
  readonly workers: Answer<'GET /api/v1/workers'>['workers'];
  readonly triggers: Answer<'GET /api/v1/triggers'>['triggers'];
}

const severityColours = { ok: 'green', warning: 'yellow', error: 'red' } as const;
const HEAD_WIDTH = 11;
const SCHEDULES_SHOWN_MAX = 5;

export function describeStatus(
  report: StatusReport,
  isVerbose: boolean,
  now: number,
  paint: Paint,
): string {
  const sections = [
    workRows(report, paint),
    busyTaskRows(report.tasks),
    [
      ...healthRows(report, paint),
      ...attentionRows(report, now, paint),
      ...scheduleRows(report, paint),
    ],
    clusterRows(report, isVerbose, paint),
    isVerbose ? consensusRows(report.status, paint) : [],
  ];
  return sections
    .filter((rows) => rows.length > 0)
    .map((rows) => formatRows(rows, HEAD_WIDTH))
    .join('\n\n');
}

function workRows({ status, active }: StatusReport, paint: Paint): Row[] {
  if (awaitsKey(status)) return [];
  if (active !== undefined) return [runningRow(active), ...waitingRows(active, paint)];
  if (status.quorum && status.runs.live === 0) return [['Running', 'nothing']];
  return [['Running', 'not reported by this node', 'List the runs: skein ps']];
}

function healthRows({ status: { health }, active }: StatusReport, paint: Paint): Row[] {
  const obstacle = health.severity === 'ok' && active ? obstacleText(active, health.online) : '';
  const summary =
    obstacle === ''
      ? paint(severityColours[health.severity], oneLine(health.summary))
      : paint('yellow', `${oneLine(health.summary)}, but ${obstacle}`);
  const rows: Row[] = [['Health', summary, ...health.details.map(oneLine)]];
  const offline = health.offline.map(({ name, nodeId, stopped }) =>
    paint('red', `${nodeLabel(oneLine(name), nodeId)}${stopped ? ', shut down' : ''}`),
  );
  if (health.asleep !== undefined) rows.push(['Asleep', oneLine(health.asleep.join(', '))]);
  if (health.away !== undefined) rows.push(['Away', oneLine(health.away.join(', '))]);
  return offline.length === 0 ? rows : [...rows, ['Offline', ...offline]];
}

/** Says what keeps a healthy cluster from doing its work, or returns ''. */
function obstacleText({ drained, waiting }: ActiveRunsJson, online: number): string {
  if (drained.length >= online) return online === 1 ? 'it is drained' : 'all are drained';
  return waiting.some(({ blocked }) => blocked) ? 'some work is blocked' : '';
}

function attentionRows(report: StatusReport, now: number, paint: Paint): Row[] {
  const { status, active, tasks, warnings = [] } = report;
  const rows = active === undefined ? [] : drainedRows(active, paint);
  const warn = (head: string, text: string, advice = ''): void => {
    rows.push([head, paint('yellow', oneLine(text)), oneLine(advice)]);
  };
  for (const merge of status.merges ?? []) rows.push(['Merge', mergeText(merge, paint)]);
  if (status.queuePaused !== null)
    warn('Queue', `paused ${pausedText(status.queuePaused, now)}`, 'Resume it: skein queue resume');
  rows.push(...pausedTaskRows(tasks, now, paint), ...backlogRows(warnings, paint));
  for (const { name, nodeId, ...condition } of status.troubles ?? [])
    warn(
      'Condition',
      `${nodeLabel(name, nodeId)}: ${nodeConditionText(condition)}`,
      condition.code === 'bootstrap-failed'
        ? 'Find out why, on that host: skein doctor'
        : `See the node: skein node view ${shellQuote(name)}`,
    );
  for (const { summary, advice } of (status.neighbours ?? []).map(neighbourText))
    warn('Neighbour', summary, advice);
  for (const { trigger, message } of status.triggerProblems ?? [])
    warn(
      'Trigger',
      `${trigger}: ${message}`,
      `See its history: skein trigger view ${shellQuote(trigger)}`,
    );
  for (const problem of status.undelivered ?? [])
    warn('Notify', undeliveredText(problem, now), 'See the receivers: skein notify list');
  return rows;
}

function scheduleRows({ triggers }: StatusReport, paint: Paint): Row[] {
  const rows = triggers.flatMap(({ name, failing }): Row[] => {
    if (failing === undefined) return [];
    const text = paint('yellow', `${oneLine(name)}: ${failingText(failing)}`);
    if (failing.otherFilesRunId !== undefined) {
      const success = `Run ${failing.otherFilesRunId.split('-')[0]} succeeded with other files`;
      return [['Trigger', text, `${success}. To use them: ${oneLine(updateTriggerCommand(name))}`]];
    }
    return [['Trigger', text, `See why: skein runs view ${failing.runId.split('-')[0]}`]];
  });
  const hidden = rows.splice(SCHEDULES_SHOWN_MAX);
  if (hidden.length > 0)
    rows.push([
      'Trigger',
      `${formatCount(hidden.length, 'more schedule')} failed: skein trigger list`,
    ]);
  return rows;
}

function clusterRows(
  { status, active, workers }: StatusReport,
  isVerbose: boolean,
  paint: Paint,
): Row[] {
  const uncounted = active?.drained.length ? ', not counting the slots of drained nodes' : '';
  const rows: Row[] = [
    ['Nodes', nodesText(status) + uncounted],
    // With `--verbose`, the leader is listed beside the voters.
    ...(isVerbose
      ? []
      : [['Leader', oneLine(status.leader) || noLeaderText(status, paint)] as const]),
    ['Runs', runsText(status)],
    ['Tolerance', ...losses(status, paint)],
  ];
  if (workers.length > 0) rows.push(['Workers', workersText(workers)]);
  if (status.replication !== undefined) rows.push(['Files', files(status.replication, paint)]);
  if (status.httpUrl !== '') rows.push(['API', status.httpUrl]);
  return rows;
}

function consensusRows(status: StatusJson, paint: Paint): Row[] {
  return [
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
        ? noLeaderText(status, paint)
        : `${nodeLabel(oneLine(status.leader), status.leaderId)}${status.term > 0 ? `, term ${status.term}` : ''}`,
    ],
    ['Voters', membersText(status.voters, paint)],
    ['Standbys', membersText(status.standbys, paint, status.health.away)],
    ['Log', logText(status)],
  ];
}

function noLeaderText({ cutOff }: StatusJson, paint: Paint): string {
  return paint('red', cutOff === true ? 'none: this node is cut off' : 'none known');
}

function workersText(workers: StatusReport['workers']): string {
  const alive = workers.filter(({ state }) => state !== 'silent');
  const slots = alive.reduce((sum, worker) => sum + worker.slots, 0);
  const used = alive.reduce((sum, { claims }) => sum + claims.length, 0);
  return `${alive.length} of ${workers.length} HTTP workers online, with ${used}/${slots} slots in use`;
}

function nodesText({ nodes, slots, health }: StatusJson): string {
  const usage = `with ${slots.used}/${slots.total} slots in use`;
  return health.offline.length === 0
    ? `${nodes} ${usage}`
    : `${health.online} of ${health.online + health.offline.length} online, ${usage}`;
}

/** A node that waits for its key has not applied its log, so its counts are out of date. */
function awaitsKey({ node, troubles = [] }: StatusJson): boolean {
  return troubles.some(({ nodeId, code }) => nodeId === node.nodeId && code === 'key-unconfirmed');
}

function runsText(status: StatusJson): string {
  if (awaitsKey(status)) return 'unknown until the cluster key is confirmed';
  return `${status.runs.live} active, ${status.runs.finished} finished`;
}

/** A worker, or a member that has not applied its log yet, reports 0 for its term and indexes. */
function logText({ term, appliedIndex, commitIndex, node }: StatusJson): string {
  if (term > 0) return `${appliedIndex} of ${commitIndex} committed entries applied`;
  return node.phase === 'worker' ? 'not replicated to workers' : 'no entries applied yet';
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

function losses(status: StatusJson, paint: Paint): string[] {
  const { advice, safer = '', quorum, lossesTolerated, replication } = status;
  const filesAtRisk = replication?.checking === true || (replication?.singleCopyFiles ?? 0) > 0;
  const colour =
    !quorum || status.cutOff === true
      ? 'red'
      : lossesTolerated === 0 || filesAtRisk
        ? 'yellow'
        : 'green';
  return [paint(colour, oneLine(advice)), oneLine(safer)];
}
