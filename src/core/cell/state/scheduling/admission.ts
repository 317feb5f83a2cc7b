/**
 * The node-independent checks that can block a ready module: pauses, the limits of its run and
 * its token, and its own limits.
 */
import { mutant } from '../../../lib/mutants.ts';
import { liveClaims } from '../accessors.ts';
import { aheadOf } from './groups.ts';
import { runPolicy } from '../../spec/policy.ts';
import { waitsWithGroup, yieldProblem } from '../lineage/remote-executions.ts';
import { isHeldForOtherSide } from '../lineage/triggered-work.ts';
import { fullLimit } from './permits.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state.ts';
import { awaitsCancelledRun } from '../requests/facts.ts';
import { queuedBehind } from '../trigger-runs.ts';
import { isOverSlotLimit } from '../users/slots.ts';
import { arrivalOf } from '../requests/uploads.ts';
import { hasPausedTask } from './task-queues.ts';

/** Whether the queue is paused, so that no module may be claimed. */
export function queueIsPaused(state: CellState): boolean {
  return state.queuePaused !== null && !mutant(state.hooks, 'queue-pause-ignored');
}

/**
 * Returns why no module of a run may be claimed now, or '' if claims are allowed.
 * @param pending The number of claims that the planner has proposed but that are not applied yet.
 */
export function runProblem(state: CellState, run: RunRecord, pending = 0): string {
  if (run.paused !== null && !mutant(state.hooks, 'run-pause-ignored')) return 'the run is paused';
  if (hasPausedTask(state, run)) return 'its task is paused';
  if (state.held.has(run.number) || awaitsCancelledRun(state, run))
    return 'the run is waiting for its duplicate';
  if (aheadOf(state, run) !== undefined)
    return 'the run is waiting for another run of its concurrency group';
  if (queuedBehind(state, run) !== undefined)
    return 'the run is waiting for another run of its trigger';
  const { parallelMax } = runPolicy(run.spec);
  if (
    parallelMax > 0 &&
    liveClaims(run) + pending >= parallelMax &&
    !mutant(state.hooks, 'parallel-ignored')
  )
    return `the run is already running ${parallelMax} modules`;
  if (waitsWithGroup(state, run))
    return 'a diverged cell may be running another run of its concurrency group';
  return yieldProblem(state, run);
}

/** Returns why no node may claim a ready module now, or ''. */
export function admissionProblem(state: CellState, module: ModuleRecord, now = state.now): string {
  if (queueIsPaused(state)) return 'the queue is paused';
  const problem = runProblem(state, module.run);
  if (problem !== '') return problem;
  if (arrivalOf(state, module) !== 'arrived') return 'its files have not been uploaded';
  if (isHeldForOtherSide(state, module)) return 'a diverged cell may run it';
  if (isOverSlotLimit(state, module)) return 'its token has reached its slot limit';
  const full = fullLimit(state, module, now);
  return full === undefined ? '' : `limit ${full.key} is full`;
}
