/** Formats what is running, what waits and why, and which nodes are drained. */
import { finishedCount } from '../../core/lib/module-counts.ts';
import { formatCount, pluralize } from '../../core/text/count.ts';
import { formatList } from '../../core/text/list.ts';
import { runTitle } from '../../core/text/run-title.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';
import { waitHeading } from '../../core/text/waits.ts';
import type { ActiveRunsJson, WaitingGroupJson } from '../../http/views/queue.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { oneLine } from './format.ts';
import type { Paint } from './render.ts';

/** A heading and its lines. Empty lines are not shown. */
export type Row = readonly [head: string, ...lines: string[]];

const DRAINED_SHOWN_MAX = 10;

/** Aligns the lines of all rows, to the right of headings that take `width` columns. */
export function formatRows(rows: readonly Row[], width: number): string {
  const lineBreak = `\n${' '.repeat(width)}`;
  return rows
    .map(([head, ...lines]) => `${head}:`.padEnd(width) + lines.filter(Boolean).join(lineBreak))
    .join('\n');
}

export function runningRow({ running, runningCount }: ActiveRunsJson): Row {
  if (running.length === 0) return ['Running', 'nothing'];
  const more = runningCount - running.length;
  const next =
    more > 0
      ? `… and ${formatCount(more, 'more run')}: skein ps --status running`
      : `Watch ${pluralize(runningCount, 'it', 'one')}: skein runs watch ${running[0]!.shortId}`;
  return ['Running', ...running.map(progressText), next];
}

function progressText(run: RunSummaryJson): string {
  const { total, failed, claimed, ready } = run.modules;
  const parts = [
    `${finishedCount(run.modules)}/${total} done`,
    failed > 0 && `${failed} failed`,
    `${claimed} running`,
    ready > 0 && `${ready} queued`,
  ];
  return `${runLabel(run)}: ${parts.filter(Boolean).join(', ')}`;
}

function runLabel(run: RunSummaryJson): string {
  return `${run.shortId} ${oneLine(runTitle(run))}`;
}

export function waitingRows({ waiting, waitingCount }: ActiveRunsJson, paint: Paint): Row[] {
  const rows = waiting.map((group): Row => {
    const others = group.count > 1 ? ` and ${formatCount(group.count - 1, 'more run')}` : '';
    const text = `${runLabel(group.runs[0]!)}${others}: ${oneLine(group.text)}`;
    return [waitHeading(group), group.blocked ? paint('red', text) : text, oneLine(group.advice)];
  });
  const more = waiting.reduce((left, { count }) => left - count, waitingCount);
  if (more > 0)
    rows.push(['Waiting', `${formatCount(more, 'more run')}, for other reasons: skein ps`]);
  return rows;
}

export function drainedRows({ drained }: ActiveRunsJson, paint: Paint): Row[] {
  if (drained.length === 0) return [];
  const names = formatList(drained.map(oneLine), { max: DRAINED_SHOWN_MAX });
  const text = `${names} ${pluralize(drained.length, 'accepts', 'accept')} no new modules`;
  const advice = `Undrain a node: skein node undrain ${oneLine(shellQuote(drained[0]!))}`;
  return [['Drained', paint('yellow', text), advice]];
}

/** Says why a single run waits, and what to do. */
export function waitLines(wait: WaitingGroupJson | undefined): string[] {
  if (wait === undefined) return [];
  return [`${waitHeading(wait)}: ${wait.text}`, wait.advice].filter(Boolean).map(oneLine);
}
