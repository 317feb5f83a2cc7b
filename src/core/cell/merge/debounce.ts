/**
 * Applies `debounce` to the jobs that the sides of a partition have accepted. One side's cancel ends
 * no copy on another side, so the jobs cannot cancel each other before this decides between them.
 */
import { fullSpecOf } from '../rules/reopen.ts';
import { replaceDelayed } from '../rules/requests/debounce.ts';
import { isOlder } from '../rules/requests/group-order.ts';
import type { CellEvent } from '../spec/types.ts';
import { findTombstone } from '../state/lineage/tombstones.ts';
import { duplicatesOf, isWanted } from '../state/requests/duplicates.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { reopenCancelled } from './runs.ts';
import { requestKeyOf } from '../state/backlog/backlog.ts';
import { promoteRequest } from '../rules/backlog/promote.ts';

export function debounceAfterMerge(state: CellState, events: CellEvent[]): void {
  // A stored job that may replace a run needs a run to be compared with it.
  for (const { spec } of [...state.runs.values()].filter(isWanted))
    for (const job of state.backlog.withDigest('debounce', spec.debounce ?? ''))
      promoteRequest(state, requestKeyOf(job), events);
  for (const [key, runs] of Map.groupBy(state.runs.values(), ({ spec }) => spec.debounce)) {
    if (key === undefined) continue;
    // If a duplicate has been removed, the job may be older than it seems.
    const ranked = runs.filter(({ requestKey }) => findTombstone(state, requestKey) === undefined);
    reopenIfReplacedByResend(state, ranked, events);
    // A job that will not do the work must not replace one that would.
    const useful = ranked.filter(
      (run) => run.phase === 'succeeded' || (isWanted(run) && !state.held.has(run.number)),
    );
    const newest = newestJob(state, useful);
    if (newest !== undefined)
      replaceDelayed(state, newest, events, (run) => isOlderJob(state, run, newest));
  }
}

/** Reopens the newest job if its side took the resend of an older job for a new one. */
function reopenIfReplacedByResend(
  state: CellState,
  runs: readonly RunRecord[],
  events: CellEvent[],
): void {
  const newest = newestJob(state, runs);
  if (newest === undefined) return;
  const copies = [newest, ...duplicatesOf(state, newest)];
  if (copies.some(({ cancelCode }) => cancelCode !== 'debounced')) return;
  const resends = runs.filter((run) => !copies.includes(run) && firstAccepted(state, run) !== run);
  for (const copy of copies) {
    if (!resends.some((resend) => isOlder(state, copy, resend))) continue;
    const spec = fullSpecOf(state, copy);
    if (spec !== undefined) return reopenCancelled(state, copy, spec, events);
  }
}

function newestJob(state: CellState, runs: readonly RunRecord[]): RunRecord | undefined {
  if (runs.length === 0) return undefined;
  return runs.reduce((newest, run) => (isOlderJob(state, newest, run) ? run : newest));
}

/** Jobs are ordered by their first acceptance, so that a resend does not make one newer. */
function isOlderJob(state: CellState, run: RunRecord, other: RunRecord): boolean {
  return isOlder(state, firstAccepted(state, run), firstAccepted(state, other));
}

function firstAccepted(state: CellState, run: RunRecord): RunRecord {
  return duplicatesOf(state, run).reduce(
    (first, other) => (isOlder(state, other, first) ? other : first),
    run,
  );
}
