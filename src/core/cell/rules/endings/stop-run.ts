/** Cancels or fails a run that still has work, and starts its clean-up. */
import { PAUSE_KEY } from '../../../../records/tables.ts';
import { assert } from '../../../lib/assert.ts';
import { mutant } from '../../../lib/mutants.ts';
import { REASON_LENGTH_MAX } from '../../spec/limits.ts';
import { judge } from '../../state/conditions.ts';
import { clip, editRun } from '../../state/mutate.ts';
import { pauseOfRun } from '../../state/requests/facts.ts';
import { expansionOf } from '../../state/foreach.ts';
import { waitsForTurn } from '../../state/scheduling/groups.ts';
import { decideCleanUp } from './clean-up.ts';
import { cancelNote, endingNote, NO_REASON, skippedAs } from './skip-notes.ts';
import {
  isFinal,
  isRunFinal,
  type CancelCode,
  type CellState,
  type Ending,
  type RunRecord,
} from '../../state/state.ts';
import { deleteRows } from '../../tables/table.ts';
import type { CellEvent } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { isOnHold, queuedBehind } from '../../state/trigger-runs.ts';
import { coded } from '../../state/notes/note-codes.ts';
import { isDelayed } from '../../waits/status.ts';
import { closeModule, stopAndSkip, stopClaims } from './close-module.ts';
import { releaseWaves, releaseChildren, cancelModule } from '../finish.ts';
import { maybeEndRun, endRun } from './end-run.ts';

/**
 * Cancels a run and its unfinished modules. Clean-up modules, whose condition is true after a
 * cancel, still run; a second cancel stops them too. A run that is still waiting in a concurrency
 * group has done nothing, so it skips the clean-up.
 * @param cleansUp If false, the run ends immediately without its clean-up.
 */
export function cancelRun(
  state: CellState,
  run: RunRecord,
  reason: string,
  events: CellEvent[],
  cleansUp = true,
  code: CancelCode = '',
): void {
  const { flow } = run;
  editRun(state, run).cancelCode ||= code;
  const outcome = decideCleanUp({
    hasConditions: flow !== null,
    isAllowed: cleansUp && mayCleanUp(state, run),
    isSecondCancel:
      flow?.ending?.cancelled === true || mutant(state.hooks, 'clean-up-cancelled') === true,
  });
  // A run that is already cleaning up keeps the phase and the reason that it was stopped with.
  const { phase, reason: given } = flow?.ending ?? { phase: 'cancelled', reason };
  const runReason = given === '' ? NO_REASON : given;
  switch (outcome) {
    case 'none':
      cancelModules(state, run, cancelNote(reason), events);
      return endRun(state, run, phase, runReason, events);
    case 'run': {
      const ending = { phase, reason: clip(runReason, REASON_LENGTH_MAX), cancelled: true };
      return cleanUp(state, run, ending, events);
    }
    case 'skip':
      endOpen(state, run, cancelNote(reason), events);
      return endRun(state, run, phase, runReason, events);
    case 'interrupt':
      endOpen(state, run, sentence('runCancelledAgain'), events);
      return endRun(state, run, phase, runReason, events);
  }
}

/** Whether a run has had its turn, so that its clean-up modules may start. */
export function mayCleanUp(state: CellState, run: RunRecord): boolean {
  const isHeldBack =
    isDelayed(run) ||
    (run.startedAt === 0 && state.held.has(run.number)) ||
    (isOnHold(state, run) && !mutant(state.hooks, 'restored-run-cleans-up'));
  return !isHeldBack && !waitsForTurn(state, run) && queuedBehind(state, run) === undefined;
}

/**
 * Fails a run that can no longer succeed, whatever the results of its unfinished modules.
 * @param reason Begins with an error code.
 * @param cleansUp If false, the run ends immediately, and a clean-up in progress is stopped.
 */
export function failRun(
  state: CellState,
  run: RunRecord,
  reason: string,
  events: CellEvent[],
  cleansUp = true,
): void {
  const { flow } = run;
  const facts = { hasConditions: flow !== null, isAllowed: cleansUp, isSecondCancel: false };
  switch (decideCleanUp(facts)) {
    case 'none':
      cancelModules(state, run, sentence('runFailed', { reason }), events);
      return endRun(state, run, 'failed', reason, events);
    case 'run': {
      const kept = clip(reason, REASON_LENGTH_MAX);
      return cleanUp(state, run, { phase: 'failed', reason: kept, cancelled: false }, events);
    }
    case 'skip':
    case 'interrupt': {
      const ending = flow!.ending ?? { phase: 'failed', reason };
      endOpen(state, run, sentence('runFailed', { reason }), events);
      return endRun(state, run, ending.phase, ending.reason, events);
    }
  }
}

/**
 * Starts the clean-up of a run. Only modules whose condition still holds will run; then the run
 * ends as `ending` specifies.
 */
function cleanUp(state: CellState, run: RunRecord, ending: Ending, events: CellEvent[]): void {
  run.flow!.ending = ending;
  const writable = editRun(state, run);
  // Lift a pause that does not cover the clean-up, or it would never run.
  const pause = run.paused && pauseOfRun(state, run);
  if (run.paused !== null && pause === null)
    events.push({ type: 'runPaused', run: run.number, runId: run.runId, on: false, at: state.now });
  writable.paused = pause;
  if (run.pauses !== null) deleteRows(run.pauses, PAUSE_KEY);
  if (pause === null) writable.phase = run.startedAt === 0 ? 'queued' : 'running';
  for (const module of run.modules) {
    // Leave waiting modules alone: their conditions are checked once their dependencies have ended.
    // An item stops together with its `foreach` module, or by itself if only the item's condition
    // is false.
    if (isFinal(module.phase) || module.phase === 'waiting' || judge(module) !== 'skip') continue;
    if (module.item === -1) {
      stopAndSkip(state, module, events);
      releaseChildren(state, module, events);
    } else cancelModule(state, module, endingNote(ending), events);
  }
  for (const module of run.modules) {
    if (module.item !== -1 || module.phase !== 'waiting' || module.waitingOn > 0) continue;
    if (judge(module) !== 'skip') continue;
    closeModule(state, module, ...skippedAs(module), events);
    releaseChildren(state, module, events);
  }
  releaseWaves(state, run, events);
  maybeEndRun(state, run, events);
}

/** Cancels all unfinished modules of a run, without starting any dependants. */
function endOpen(state: CellState, run: RunRecord, note: string, events: CellEvent[]): void {
  for (const module of run.modules) {
    if (isFinal(module.phase)) continue;
    stopClaims(state, module, events);
    if (module.item !== -1) expansionOf(module).open--;
    closeModule(state, module, 'cancelled', note, events);
  }
}

function cancelModules(state: CellState, run: RunRecord, note: string, events: CellEvent[]): void {
  assert(!isRunFinal(run.phase), 'only a live run can be cancelled');
  const shared = coded(note);
  for (const module of run.modules) {
    if (!isFinal(module.phase)) cancelModule(state, module, shared, events);
  }
}
