/**
 * Applies the tombstones of removed runs in a merge, whichever side still has a copy. A deletion
 * removes every copy, unless a user keeps the run. An expiry is only one side's housekeeping, so each
 * copy has its own retention.
 */
import { mutant } from '../../lib/mutants.ts';
import { historyKeysOf, isDeleted } from '../../../features/history/core/deletions.ts';
import { cancelRun } from '../rules/endings/stop-run.ts';
import { forgetRun, tombstoneOf } from '../rules/retention.ts';
import { sentence } from '../spec/sentences.ts';
import type { CellEvent } from '../spec/types.ts';
import { runsOfKey } from '../state/requests/duplicates.ts';
import type { Origin } from '../state/lineage/lineage-state.ts';
import { numberOf, originsOf } from '../state/lineage/lineage.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state/state.ts';
import { addTombstones, findTombstone, type Removal } from '../state/lineage/tombstones.ts';
import type { MergeHeader } from './chunks.ts';
import { isKept } from '../retention/kept.ts';
import {
  endIfDuplicateRemoved,
  isPastRetention,
  pauseStale,
} from '../rules/partitions/removed-copies.ts';

/** Whether a copy of a removed run has to be removed too. */
function isObsolete(state: CellState, run: RunRecord, removal: Removal): boolean {
  if (removal.cause === 'deleted' || mutant(state.hooks, 'expiry-deletes-copies')) return true;
  return (removal.isConclusive || isRunFinal(run.phase)) && isPastRetention(state, run);
}

/** Returns how a run was removed. Deleting the summary of an expired run deletes its copies too. */
function removalOf(
  state: CellState,
  run: RunRecord,
  homes: readonly Origin[],
): Removal | undefined {
  const removal = findTombstone(state, run.requestKey, homes);
  if (removal?.cause === 'deleted' || state.tables.historyDeletions.tombstones.size === 0)
    return removal;
  if (!isDeleted(state, historyKeysOf(state, run, homes))) return removal;
  addTombstones(state, [tombstoneOf(state, run, homes, 'deleted')]);
  return findTombstone(state, run.requestKey, homes);
}

/** Removes the local copies that another cell's removals have made obsolete. */
export function removeObsolete(state: CellState, events: CellEvent[]): void {
  if (mutant(state.hooks, 'removed-run-stays')) return;
  for (const run of state.runs.values()) {
    const removal = removalOf(state, run, originsOf(state, run.number));
    if (removal === undefined || !isObsolete(state, run, removal)) continue;
    if (isKept(state, run) && !mutant(state.hooks, 'merge-removes-kept-run')) continue;
    // The run has finished in the other cell, including any clean-up.
    if (!isRunFinal(run.phase)) cancelRun(state, run, sentence('removedElsewhere'), events, false);
    events.push(forgetRun(state, run, removal.cause === 'deleted'));
  }
}

/**
 * Returns whether another cell's copy of a run that this cell lacks must not be imported. If so, it
 * remembers the copy's aliases and how it ended.
 * @param wasHere Whether this cell once had the run, even if it has no tombstone.
 */
export function discardIfRemoved(
  state: CellState,
  homes: readonly Origin[],
  run: RunRecord,
  wasHere: boolean,
  events: CellEvent[],
): boolean {
  const removal = removalOf(state, run, homes);
  if (removal === undefined && !wasHere) return false;
  if (isKept(state, run, homes) && !mutant(state.hooks, 'merge-removes-kept-run')) return false;
  if (removal?.cause === 'expired' && !isObsolete(state, run, removal)) return false;
  const tombstone = tombstoneOf(state, run, homes, removal?.cause ?? 'unknown');
  const isConclusive = tombstone.isConclusive || removal?.isConclusive === true;
  if (addTombstones(state, [{ ...tombstone, isConclusive }]))
    for (const other of runsOfKey(state, run.requestKey))
      endIfDuplicateRemoved(state, other, events);
  return true;
}

/** Whether the source cell keeps a run that has expired here. */
export function hasExpiredRunOf(state: CellState, { requests }: MergeHeader): boolean {
  if (mutant(state.hooks, 'expired-runs-not-sent')) return false;
  return requests.some(
    (request) =>
      request.isKept &&
      !state.runs.has(numberOf(state, request) ?? 0) &&
      findTombstone(state, request.key, [request])?.cause === 'expired',
  );
}

/**
 * Pauses the local runs that the source cell lacks and may have dropped the tombstones of. It says
 * separately which stored jobs are gone.
 */
export function pauseUnknownToSource(
  state: CellState,
  { requests, tombstoneHorizon }: MergeHeader,
  events: CellEvent[],
): void {
  const kept = new Set(requests.filter((one) => one.isKept).map(({ key }) => key));
  for (const run of state.runs.values())
    if (!run.wasStored && run.submittedAt < tombstoneHorizon && !kept.has(run.requestKey))
      pauseStale(state, run, events);
}
