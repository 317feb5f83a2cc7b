/** The record of how far the leader has got with the history, from which its successor continues. */
import type { HistoryMark, HistoryPeriod } from '../../../records/history.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { copiesAt, storeCombined } from '../../../core/cell/tables/combined.ts';

const MARK_KEY = 'mark';

export const NO_PERIOD: HistoryPeriod = { runs: 0, from: 0, to: 0 };

export function joinPeriods(a: HistoryPeriod, b: HistoryPeriod): HistoryPeriod {
  const { from, to } = a.runs === 0 ? b : a;
  if (b.runs === 0) return a;
  const runs = Math.min(a.runs + b.runs, Number.MAX_SAFE_INTEGER);
  return { runs, from: Math.min(from, b.from), to: Math.max(to, b.to) };
}

export function periodAt(submittedAt: number): HistoryPeriod {
  return { runs: 1, from: Math.floor(submittedAt), to: Math.floor(submittedAt) };
}

export function overlaps(a: HistoryPeriod, b: HistoryPeriod): boolean {
  return a.runs > 0 && b.runs > 0 && a.from <= b.to && b.from <= a.to;
}

/** Returns the mark. The log indexes of another cell, such as a predecessor, count as 0. */
export function markOf(state: CellState): HistoryMark {
  const copies = copiesAt(state, 'historyMarks', MARK_KEY);
  const own = copies.find(({ cell }) => cell === state.cellId);
  // The copies of two cells have a common past, so their counts cannot be added.
  const union = (name: 'purge' | 'dropped'): HistoryPeriod => ({
    ...copies.map((copy) => copy[name]).reduce(joinPeriods, NO_PERIOD),
    runs: Math.max(0, ...copies.map((copy) => copy[name].runs)),
  });
  return {
    cell: state.cellId,
    storedIndex: own?.storedIndex ?? 0,
    mergedIndex: own?.mergedIndex ?? 0,
    purge: union('purge'),
    purgeIndex: own?.purgeIndex ?? 0,
    dropped: union('dropped'),
  };
}

export function storeMark(state: CellState, mark: HistoryMark): void {
  storeCombined(state, 'historyMarks', MARK_KEY, mark);
}

/** Makes the leader look for obsolete summaries among the runs of a period. */
export function schedulePurge(state: CellState, period: HistoryPeriod): void {
  const mark = markOf(state);
  const purge = joinPeriods(mark.purge, period);
  storeMark(state, { ...mark, purge, purgeIndex: state.appliedIndex });
}
