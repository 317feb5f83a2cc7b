/**
 * Imports a run into a cell below level 5. The merge rules in this file never change,
 * because logs of released versions must replay to the same state. The rules of level 5 are in
 * `runs.ts`.
 */
import { cancelledFor } from '../../state/accessors.ts';
import { raiseFences } from '../fences.ts';
import { cancelRun, maybeEndRun } from '../../rules/finish.ts';
import { setOrigins } from '../../state/lineage/lineage.ts';
import type { Origin } from '../../state/lineage/lineage-state.ts';
import { runPause } from '../../rules/pause.ts';
import { answeredRun, rememberRunOf } from '../../state/requests/requests.ts';
import { insertRun } from '../../snapshot/restore.ts';
import { dropRecord } from '../../rules/retention.ts';
import { isRunFinal, type CellState, type Pause, type RunRecord } from '../../state/state.ts';
import { isCancelledAsDuplicate, isPreferred } from './duplicate-runs.ts';
import type { CellEvent } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { pairs, noteModuleRanTwice, takeResults } from './shared-run.ts';
import { announceLiveRun } from './runs.ts';

export function importLegacyRun(
  state: CellState,
  homes: readonly Origin[],
  run: RunRecord,
  events: CellEvent[],
): void {
  const answered = answeredRun(state, run.requestKey);
  const before =
    answered !== undefined && isCancelledAsDuplicate(state, answered) ? undefined : answered;
  setOrigins(state, run.number, homes);
  insertRun(state, run);
  raiseFences(state, run);
  if (before === undefined) rememberRunOf(state, run);
  if (!isRunFinal(run.phase)) resumeImported(state, run, before, events);
  events.push({ type: 'runAdopted', run: run.number });
}

/**
 * Resumes an imported live run, or cancels it as a duplicate.
 * @param before The run that its request key already pointed to in this cell.
 */
function resumeImported(
  state: CellState,
  run: RunRecord,
  before: RunRecord | undefined,
  events: CellEvent[],
): void {
  announceLiveRun(state, run, events);
  // The client resubmitted the request to this cell when the other cell did not respond.
  if (before !== undefined && before.phase !== 'failed')
    endNow(state, run, sentence('duplicate', { run: before.shortId }), events);
  else maybeEndRun(state, run, events);
}

/**
 * Merges two records of the same run.
 * @param pause Set if the other cell paused the run during the partition.
 */
export function mergeLegacyRun(
  state: CellState,
  homes: readonly Origin[],
  own: RunRecord,
  other: RunRecord,
  pause: Pause | null,
  events: CellEvent[],
): void {
  if (own.phase === 'failed' && other.phase === 'succeeded') {
    dropRecord(state, own);
    return importLegacyRun(state, homes, other, events);
  }
  const run = own.number;
  if (homes.length > 1) setOrigins(state, run, homes);
  raiseFences(state, other);
  combineLegacy(state, own, other, events);
  if (pause !== null) {
    const command = { type: 'runPause', now: 0, run, on: true, reason: pause.reason } as const;
    events.push(...runPause(state, command).events);
  }
  events.push({ type: 'runAdopted', run });
}

/**
 * Applies the other cell's module results to a run, and cancels the run if the other cell did.
 * @param other The other cell's record of the run. It is not part of the state.
 */
function combineLegacy(
  state: CellState,
  own: RunRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  if (isRunFinal(own.phase)) return noteRanTwice(state, own, other);
  takeResults(state, own, other, events);
  const reason =
    isCancelledAsDuplicate(state, other) && isPreferred(state, own)
      ? undefined
      : cancelledFor(other);
  // If either side cancelled the run, it is cancelled. Cancel it only once, because a second cancel
  // would stop its clean-up modules.
  if (reason !== undefined && !isRunFinal(own.phase) && cancelledFor(own) === undefined) {
    cancelRun(state, own, reason, events);
    takeResults(state, own, other, events);
  }
  maybeEndRun(state, own, events);
}

function noteRanTwice(state: CellState, own: RunRecord, other: RunRecord): void {
  for (let template = 0; template < own.spec.modules.length; template++)
    for (const [module, theirs] of pairs(own, other, template))
      noteModuleRanTwice(state, module, theirs);
}

/** Cancels a run immediately, skipping its clean-up modules. */
export function endNow(
  state: CellState,
  run: RunRecord,
  reason: string,
  events: CellEvent[],
): void {
  cancelRun(state, run, reason, events);
  if (!isRunFinal(run.phase)) cancelRun(state, run, reason, events);
}
