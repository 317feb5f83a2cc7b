/** Summarises a simulated run and compares it with the same run without faults. */
import type { RunRecord } from '../../src/core/cell/state/state.ts';
import { formatDuration } from '../../src/core/text/duration.ts';
import type { ExecutionRecord } from '../ledger.ts';
import type { LeaderPeriod } from '../timeline/leadership.ts';
import { readable } from '../timeline/names.ts';
import type { OwnRun } from './own-run.ts';
import { shownReason } from '../../src/core/cell/spec/sentences.ts';

/** Maximum number of names in one line. Further names are only counted. */
const NAMES_MAX = 8;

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
  const record = own.record();
  const rows: [string, string][] = [['result', resultText(own, record, healthyMs)]];
  if (own.performed < scripted)
    rows.push([
      'faults',
      `${plural(scripted - own.performed, 'fault')} of ${scripted} did not happen because the run ended first`,
    ]);
  rows.push(...workRows(own, record), ['leaders', leadersText(reigns, own)]);
  return rows.map(([label, text]) => `${label.padEnd(10)} ${text}`);
}

function resultText(
  own: OwnRun,
  record: RunRecord | undefined,
  healthyMs: number | undefined,
): string {
  if (record === undefined) return '✗ not accepted: no node could record the run';
  if (own.durationMs === undefined) return `○ not finished: ${pendingText(own, record)}`;
  const compared =
    healthyMs === undefined
      ? ''
      : `; without faults ${formatDuration(healthyMs)} (${own.durationMs >= healthyMs ? '+' : '−'}${formatDuration(Math.abs(own.durationMs - healthyMs))})`;
  return `${record.phase === 'succeeded' ? '✓' : '✗'} ${record.phase} after ${formatDuration(own.durationMs)}${compared}${record.reason === '' ? '' : `: ${readable(shownReason(record.reason))}`}`;
}

/** Describes the state of an unfinished run and the faults that may be blocking it. */
function pendingText({ cluster }: OwnRun, record: RunRecord): string {
  const open = record.modules.filter(({ phase }) => phase !== 'succeeded');
  const leader = cluster.leader();
  const who = leader === undefined ? 'there is no leader' : `${leader.name} is the leader`;
  const states = cluster.nodes
    .filter(({ state }) => state !== 'up')
    .map(({ name, state }) => `${name} ${state}`);
  const { cuts } = cluster.network;
  const broken = [...states, ...(cuts === 0 ? [] : [`${plural(cuts, 'link')} blocked`])];
  return `${open.length} of ${record.modules.length} modules unfinished; ${who}; ${broken.length === 0 ? 'no fault is active' : broken.join(', ')}`;
}

function workRows({ cluster, runId }: OwnRun, record: RunRecord | undefined): [string, string][] {
  if (record === undefined || runId === undefined) return [];
  const byModule = new Map<string, ExecutionRecord[]>();
  let count = 0;
  for (const execution of cluster.ledger.records()) {
    if (execution.runId !== runId) continue;
    count += 1;
    byModule.set(execution.name, [...(byModule.get(execution.name) ?? []), execution]);
  }
  const again = [...byModule]
    .filter(([, executions]) => executions.length > 1)
    .map(
      ([name, executions]) =>
        `${name} (${executions.map((execution) => executionText(execution, record)).join(', then ')})`,
    );
  const recorded = record.modules.filter(({ phase }) => phase === 'succeeded').length;
  const extra = count - byModule.size;
  return [
    [
      'modules',
      `${recorded} of ${record.modules.length} recorded${cluster.violation === undefined ? ', none twice' : ''}; ${plural(count, 'execution')}${extra === 0 ? ', none repeated' : `, ${extra} repeated`}`,
    ],
    ...(again.length === 0 ? [] : [['repeated', named(again)] as [string, string]]),
  ];
}

function executionText(
  { node, end, ok, module, fence }: ExecutionRecord,
  record: RunRecord,
): string {
  const how =
    record.modules[module]?.acceptedFence === fence
      ? ' recorded'
      : end === 'finished'
        ? ok
          ? ' finished too late'
          : ' failed'
        : end === 'killed'
          ? ' died with the node'
          : end === 'running'
            ? ' still running'
            : ' stopped';
  return `${readable(node)}${how}`;
}

/** Describes the sequence of leaders and the leaderless periods between them. */
function leadersText(reigns: readonly LeaderPeriod[], { cluster, originMs }: OwnRun): string {
  const endMs = cluster.kernel.now - originMs;
  const parts: string[] = [];
  let leaderlessMs = 0;
  for (const [i, { node, since, until }] of reigns.entries()) {
    const next = reigns[i + 1];
    parts.push(
      `${node} ${until === undefined && next === undefined ? 'until the end' : `until ${formatDuration(until ?? next?.since ?? endMs)}`}`,
    );
    const gap = until === undefined ? 0 : (next?.since ?? endMs) - Math.max(until, since);
    if (gap <= 0) continue;
    leaderlessMs += gap;
    parts.push(`no leader for ${formatDuration(gap)}`);
  }
  const text =
    parts.length <= 2 * NAMES_MAX
      ? parts.join(', ')
      : `${parts.slice(0, NAMES_MAX).join(', ')}, … ${parts.at(-1)}`;
  return leaderlessMs === 0
    ? text
    : `${text}; ${formatDuration(leaderlessMs)} without a leader in total`;
}
