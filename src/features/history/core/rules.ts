/** The log commands of the history, and its part in a merge. */
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { findTombstone } from '../../../core/cell/state/lineage/tombstones.ts';
import type { Tables } from '../../../core/cell/tables/snapshot.ts';
import { isEmpty } from '../../../core/cell/tables/table.ts';
import { deleteSummary } from './deletions.ts';
import { joinPeriods, markOf, NO_PERIOD, periodAt, schedulePurge, storeMark } from './mark.ts';
import { replaceSegments, segmentsOf } from './segments.ts';

export const historyRules = { archive, forgetSummary };

function archive(state: CellState, command: CommandOf<'archive'>): Applied {
  replaceSegments(state, command.removed, command.added);
  const mark = markOf(state);
  // Summaries that were made before a merge may rank below those that it brought.
  const storedIndex = command.storedIndex >= mark.mergedIndex ? command.storedIndex : 0;
  const isPurged = command.purgedIndex > 0 && command.purgedIndex >= mark.purgeIndex;
  storeMark(state, {
    ...mark,
    storedIndex: Math.max(mark.storedIndex, storedIndex),
    purge: isPurged ? NO_PERIOD : mark.purge,
    dropped: joinPeriods(mark.dropped, command.dropped),
  });
  return { reply: ok, events: [] };
}

function forgetSummary(state: CellState, command: CommandOf<'forgetSummary'>): Applied {
  deleteSummary(state, command.keys, command.submittedAt);
  return { reply: ok, events: [] };
}

/**
 * Merges another cell's history into this one's.
 * @param mergeTables Merges all tables.
 */
export function mergeHistory(state: CellState, other: Tables, mergeTables: () => void): void {
  const known = new Set(state.tables.historySegments.rows.keys());
  const own = markOf(state);
  mergeTables();
  if (isEmpty(other.historyMarks) && isEmpty(state.tables.historyMarks)) return;
  const isNew = ({ cid }: { readonly cid: string }): boolean => !known.has(cid);
  const hasNews = segmentsOf(state).some(isNew);
  // The retained runs are summarised again, so that their results outrank the other cell's.
  const restart = { storedIndex: 0, mergedIndex: state.appliedIndex };
  const { purge, dropped } = markOf(state);
  const purgeIndex = state.appliedIndex;
  storeMark(state, { ...own, purge, purgeIndex, dropped, ...(hasNews && restart) });
  // A segment that only one cell had may hold a run that the other has deleted, or has under
  // another time because both fired it.
  const unshared = segmentsOf(state).filter(
    (segment) => isNew(segment) || !other.historySegments.rows.has(segment.cid),
  );
  if (unshared.length > 0) schedulePurge(state, unshared.reduce(joinPeriods, NO_PERIOD));
}

/**
 * Notes that a merge has corrected a run's times for the clock of the other cell. The summaries
 * under its earlier times are obsolete.
 */
export function noteMovedRun(state: CellState, run: RunRecord, earlier: readonly number[]): void {
  if (isEmpty(state.tables.historySegments)) return;
  for (const submittedAt of earlier)
    if (submittedAt !== run.submittedAt) schedulePurge(state, periodAt(submittedAt));
}

/**
 * Notes that a merge has brought a run that this cell lacked. If both cells fired it and it has
 * expired here, this cell's summary has another time, which nothing records.
 */
export function noteReturnedRun(state: CellState, run: RunRecord): void {
  if (isEmpty(state.tables.historySegments) || run.spec.trigger === undefined) return;
  if (findTombstone(state, run.requestKey) === undefined) return;
  const to = segmentsOf(state).reduce((last, segment) => Math.max(last, segment.to), 0);
  schedulePurge(state, { runs: 1, from: 0, to });
}
