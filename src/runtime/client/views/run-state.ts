/** Decides the state of a run, for all views. `core/text/run-states.ts` defines the states. */
import { failureIdsOf, repairOf } from '../../../core/cell/state/requests/repairs.ts';
import { taskOfJob } from '../../../core/cell/state/scheduling/task-queues.ts';
import { queuedCount } from '../../../core/cell/state/scheduling/queued-ahead.ts';
import {
  countOf,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import {
  elapsesAt,
  isDelay,
  isDelayed,
  openWaitsOf,
  waitsOf,
} from '../../../core/cell/waits/status.ts';
import type { RunState } from '../../../core/text/run-states.ts';

/** @param now The current log time in Unix milliseconds. */
export function stateOfRun(state: CellState, run: RunRecord, now: number): RunState {
  const { phase } = run;
  if (phase === 'succeeded') return phase;
  if (phase === 'failed' || phase === 'cancelled') return stateOfFailure(state, run, phase);
  if (taskOfJob(run) === undefined) return phase;
  if (countOf(run, 'claimed') > queuedCount(run)) return 'executing';
  if (phase === 'paused') return phase;
  // The leader ends an open delay when it is due, so this node's clock has no say.
  return openWaitsOf(run).some(isDelay) || delayedUntil(run) > now ? 'delayed' : 'ready';
}

function stateOfFailure(state: CellState, run: RunRecord, phase: 'failed' | 'cancelled'): RunState {
  if (phase === 'cancelled' && run.cancelCode !== '' && run.cancelCode !== 'user')
    return 'replaced';
  const repair = repairOf(state, run);
  if (repair !== undefined) return repair.hasSucceeded ? 'repaired' : 'rerun';
  return hasLaterAttempt(state, run) ? 'rerun' : phase;
}

/** A cancelled rerun does not stand for a failure, which would otherwise no longer be counted. */
function hasLaterAttempt(state: CellState, run: RunRecord): boolean {
  const { finishedRepairs } = state;
  if (finishedRepairs.size === 0) return false;
  for (const id of failureIdsOf(state, run))
    for (const { number, phase } of finishedRepairs.get(id) ?? [])
      if (number > run.number && (phase === 'failed' || phase === run.phase)) return true;
  return false;
}

/** Returns when a job's `delay` or the backoff before its next attempt ends, or 0 if it has neither. */
export function delayedUntil(run: RunRecord): number {
  if (isDelayed(run)) return elapsesAt(waitsOf(run).find(isDelay)!);
  if (countOf(run, 'ready') === 0 || countOf(run, 'claimed') > 0) return 0;
  const earliest = (time: number, { phase, notBefore }: ModuleRecord): number =>
    phase === 'ready' ? Math.min(time, notBefore) : time;
  return run.modules.reduce(earliest, Infinity);
}

/** A finished job keeps only this sign: it is named after one of its modules. */
export function mayBeJob({ spec }: RunRecord): boolean {
  return spec.modules.some(({ name }) => name === spec.name);
}
