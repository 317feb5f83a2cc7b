/** Applies the tombstones of removed runs in a merge, whichever side still has a copy. */
import { mutant } from '../../lib/mutants.ts';
import { cancelRun } from '../rules/finish.ts';
import { pauseOnce } from '../rules/pause.ts';
import { forgetRun, tombstoneOf } from '../rules/retention.ts';
import { sentence } from '../spec/sentences.ts';
import type { CellEvent } from '../spec/types.ts';
import { isWanted, runsOfKey } from '../state/requests/duplicates.ts';
import type { Origin } from '../state/lineage-state.ts';
import { originsOf } from '../state/lineage.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state/state.ts';
import { addTombstones, findTombstone, hasRemovedDuplicate } from '../state/tombstones.ts';
import type { MergeHeader } from './chunks.ts';

/** Removes the local copies of runs that another cell has removed, and ends their duplicates. */
export function applyTombstones(state: CellState, events: CellEvent[]): void {
  for (const run of state.runs.values()) {
    const tombstone = findTombstone(state, run.requestKey, originsOf(state, run.number));
    if (tombstone === undefined || mutant(state.hooks, 'removed-run-stays')) continue;
    // The run has finished in the other cell, including any clean-up.
    if (!isRunFinal(run.phase)) cancelRun(state, run, sentence('removedElsewhere'), events, false);
    events.push(forgetRun(state, run, tombstone.isDeleted));
  }
  for (const run of state.runs.values()) endIfDuplicateRemoved(state, run, events);
}

/** Drops another cell's copy of a removed run, but remembers its aliases and how it ended. */
export function discardRemoved(
  state: CellState,
  homes: readonly Origin[],
  run: RunRecord,
  events: CellEvent[],
): void {
  if (addTombstones(state, [tombstoneOf(state, run, homes, false)]))
    for (const other of runsOfKey(state, run.requestKey))
      endIfDuplicateRemoved(state, other, events);
}

export function endIfDuplicateRemoved(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (isWanted(run) && hasRemovedDuplicate(state, run))
    cancelRun(state, run, sentence('duplicateRemoved'), events, false, 'duplicate');
}

/** Pauses the local runs that the source cell lacks and may have dropped the tombstones of. */
export function pauseUnknownToSource(
  state: CellState,
  { requests, tombstoneHorizon }: MergeHeader,
  events: CellEvent[],
): void {
  const kept = new Set(requests.filter(({ isKept }) => isKept).map(({ key }) => key));
  for (const run of state.runs.values())
    if (run.submittedAt < tombstoneHorizon && !kept.has(run.requestKey))
      pauseStale(state, run, events);
}

export function pauseStale(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (!mutant(state.hooks, 'stale-run-continues'))
    pauseOnce(state, run, 'stale', sentence('mayBeRemoved'), events);
}
