/** Summarises a simulated run and compares it with the same run without faults. */
import type { RunRecord } from '../../src/core/cell/state/state.ts';
import { formatDuration } from '../../src/core/text/duration.ts';
import type { ExecutionRecord } from '../ledger.ts';
import type { LeaderPeriod } from '../timeline/leadership.ts';
import { readable } from '../timeline/names.ts';
import { leadersText } from './leaders-text.ts';
import type { OwnRun } from './own-run.ts';
import { shownReason } from '../../src/core/cell/spec/sentences.ts';

/** Maximum number of names in one line. Further names are only counted. */
const NAMES_MAX = 8;

type Row = readonly [label: string, text: string];

function named(names: readonly string[]): string {
  return names.length <= NAMES_MAX
    ? names.join(', ')
    : `${names.slice(0, NAMES_MAX).join(', ')} and ${names.length - NAMES_MAX} more`;
}

function plural(count: number, one: string): string {
  return `${count} ${one}${count === 1 ? '' : 's'}`;
}

/**
 * Formats the summary as `label text` lines.
 * @param healthyMs Duration of the same run without faults, if there is one to compare with.
 */
export function formatOwnRun(
  own: OwnRun,
  reigns: readonly LeaderPeriod[],
  scripted: number,
  healthyMs: number | undefined,
): string[] {
  const { record, cluster, originMs, events } = own;
  const rows: Row[] = [['result', resultText(own, record, healthyMs)]];
  if (own.performed < scripted)
    rows.push([
      'faults',
      `${plural(scripted - own.performed, 'fault')} of ${scripted} did not happen because the run ended first`,
    ]);
  rows.push(
    ...workRows(own, record),
    ['leaders', leadersText(reigns, Math.round(cluster.kernel.now - originMs))],
    ...events.map(({ kind, atMs, text }): Row => [kind, `at ${formatDuration(atMs)}, ${text}`]),
  );
  return rows.map(([label, text]) => `${label.padEnd(10)} ${text}`);
}

function resultText(
  own: OwnRun,
  record: RunRecord | undefined,
  healthyMs: number | undefined,
): string {
  if (record === undefined) return '✗ not accepted: no node could record the run';
  if (own.durationMs === undefined) return `○ not finished: ${pendingText(own, record)}`;
  const side = own.endedOn === '' ? '' : ` on the side of ${own.endedOn}`;
  const compared =
    healthyMs === undefined
      ? ''
      : `; without faults ${formatDuration(healthyMs)} (${own.durationMs >= healthyMs ? '+' : '−'}${formatDuration(Math.abs(own.durationMs - healthyMs))})`;
  return `${record.phase === 'succeeded' ? '✓' : '✗'} ${record.phase} after ${formatDuration(own.durationMs)}${side}${compared}${record.reason === '' ? '' : `: ${readable(shownReason(record.reason))}`}`;
}

/** Describes the state of an unfinished run and the faults that may be blocking it. */
function pendingText({ cluster }: OwnRun, record: RunRecord): string {
  const open = record.modules.filter(({ phase }) => phase !== 'succeeded');
  const leader = cluster.leader();
  const cutOff = cluster.up().filter(({ runtime }) => runtime?.isCutOff === true);
  const minority =
    cutOff.length === 0
      ? ''
      : `, and the minority (${named(cutOff.map(({ name }) => name))}) does not take over the run`;
  const who =
    leader === undefined ? `there is no leader${minority}` : `${leader.name} is the leader`;
  const states = cluster.nodes
    .filter(({ state }) => state !== 'up')
    .map(({ name, state }) => `${name} ${state}`);
  const { cuts } = cluster.network;
  const broken = [...states, ...(cuts === 0 ? [] : [`${plural(cuts, 'link')} blocked`])];
  return `${open.length} of ${record.modules.length} modules unfinished; ${who}; ${broken.length === 0 ? 'no fault is active' : broken.join(', ')}`;
}

function workRows({ cluster, events }: OwnRun, record: RunRecord | undefined): Row[] {
  if (record === undefined) return [];
  const byModule = new Map<string, ExecutionRecord[]>();
  let count = 0;
  const started = [...cluster.ledger.records()].toSorted((a, b) => a.startedAt - b.startedAt);
  for (const execution of started) {
    count += 1;
    byModule.set(execution.name, [...(byModule.get(execution.name) ?? []), execution]);
  }
  const again = [...byModule]
    .filter(([, executions]) => executions.length > 1)
    .map(
      ([name, executions]) =>
        `${name} (${executions.map((execution) => executionText(execution, record, events.length > 0)).join(', then ')})`,
    );
  // A module with items is not executed itself.
  const modules = record.modules.filter(
    ({ item, template }) => item !== -1 || !record.expansions.has(template),
  );
  const recorded = modules.filter(({ phase }) => phase === 'succeeded').length;
  const extra = count - byModule.size;
  return [
    [
      'modules',
      `${recorded} of ${modules.length} recorded${cluster.violation === undefined ? ', none twice' : ''}; ${plural(count, 'execution')}${extra === 0 ? ', none repeated' : `, ${extra} repeated`}`,
    ],
    ...(again.length === 0 ? [] : [['repeated', named(again)] as Row]),
    ...(events.length === 0 ? leaseRows([...byModule.values()]) : []),
  ];
}

/** Explains the delay before the effectful modules of a lost node restart. */
function leaseRows(modules: readonly (readonly ExecutionRecord[])[]): Row[] {
  const delays = modules.flatMap((executions) =>
    executions.slice(1).flatMap(({ startedAt, node: next }, at) => {
      const { name, node, effectful, end, code, endedAt } = executions[at]!;
      const wasLost = end === 'killed' || code === 'MODULE_FENCED';
      return effectful && wasLost && next !== node
        ? [
            `${name} restarted ${formatDuration(startedAt - endedAt)} after it stopped on ${readable(node)}`,
          ]
        : [];
    }),
  );
  if (delays.length === 0) return [];
  const why = 'an effectful module waits until its lost node can no longer be running it';
  return [['waiting', `${named(delays)}: ${why}`]];
}

function executionText(
  { node, end, ok, module, fence }: ExecutionRecord,
  record: RunRecord,
  hasDiverged: boolean,
): string {
  const unrecorded = hasDiverged ? ' finished on its own side' : ' finished too late';
  const { acceptedFence, nodeId } = record.modules[module] ?? {};
  const how =
    acceptedFence === fence && nodeId === node
      ? ' recorded'
      : end === 'finished'
        ? ok
          ? unrecorded
          : ' failed'
        : end === 'killed'
          ? ' died with the node'
          : end === 'running'
            ? ' still running'
            : ' stopped';
  return `${readable(node)}${how}`;
}
