/** Changes the progress of triggers (`occasions/progress.ts`) for their commands and for merges. */
import type { Occasion } from '../../../records/automation/trigger.ts';
import {
  addOccasion,
  combineCopies,
  isTrusted,
  progressOf,
  storeProgress,
} from './occasions/progress.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { noteOccasion, settleRanTimes } from './occasions/ran-times.ts';
import { settleRepositories } from '../../repositories/core/build-queue.ts';
import { settleBackfills } from './backfill/rows.ts';
import { settleSeenFiles } from './seen-files.ts';
import { settleWatchers } from './watchers.ts';
import { triggerIds } from '../../../core/cell/occasions/rows.ts';

/** Records that no time up to `time` is due, which replaces a value that cannot be trusted. */
export function advance(state: CellState, id: string, time: number, wall: number): void {
  const progress = progressOf(state, id);
  if (time > progress.firedUpTo || !isTrusted(progress.firedUpTo, wall))
    storeProgress(state, id, { ...progress, firedUpTo: time });
}

export function record(state: CellState, id: string, occasion: Occasion): void {
  noteOccasion(state, id, occasion);
  addOccasion(state, id, occasion);
}

/** Combines the copies that a merge has left, and drops what belongs to removed triggers. */
export function settleProgress(state: CellState): void {
  const { triggerHolds, triggerPauses, triggerProgress } = state.tables;
  const ids = triggerIds(state);
  for (const { rows } of [triggerHolds, triggerPauses, triggerProgress])
    for (const id of rows.keys()) if (!ids.has(id)) rows.delete(id);
  settleSeenFiles(state, ids);
  settleWatchers(state, ids);
  settleRanTimes(state, ids);
  settleBackfills(state, ids);
  settleRepositories(state);
  combineCopies(state);
}
