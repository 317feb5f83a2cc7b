/** The command `expire`, which fails a run whose `deadline` has passed. */
import type { CommandOf } from '../spec/commands.ts';
import { ok, type Applied } from '../spec/reply.ts';
import { sentence } from '../spec/sentences.ts';
import type { CellEvent } from '../spec/types.ts';
import { yieldProblem } from '../state/lineage/remote-executions.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state/state.ts';
import { failRun, mayCleanUp } from './endings/stop-run.ts';

export const deadlineRules = { expire };

/** Whether a run is past its deadline, and is neither paused nor left to another cell. */
export function isOverdue(state: CellState, run: RunRecord, now: number): boolean {
  const { deadlineMs = Infinity } = run.spec;
  if (isRunFinal(run.phase) || now - run.submittedAt < deadlineMs) return false;
  return run.paused === null && !state.held.has(run.number) && yieldProblem(state, run) === '';
}

/** Whether a run has been failed or cancelled as a whole, and only its clean-up remains. */
export function isEnding({ flow }: RunRecord): boolean {
  return (flow?.ending ?? null) !== null;
}

function expire(state: CellState, { run: number, endsCleanUp }: CommandOf<'expire'>): Applied {
  const run = state.runs.get(number);
  const events: CellEvent[] = [];
  if (run !== undefined) failIfOverdue(state, run, events, endsCleanUp);
  return { reply: ok, events };
}

/** @param endsCleanUp Whether this applies to a run that is cleaning up, instead of one at work. */
export function failIfOverdue(
  state: CellState,
  run: RunRecord,
  events: CellEvent[],
  endsCleanUp = false,
): void {
  if (!isOverdue(state, run, state.now) || isEnding(run) !== endsCleanUp) return;
  const reason = sentence('deadlinePassed', { seconds: run.spec.deadlineMs! / 1000 });
  // A run that never started has nothing to clean up, and probably no node for it either.
  const cleansUp = !endsCleanUp && run.startedAt !== 0 && mayCleanUp(state, run);
  failRun(state, run, reason, events, cleansUp);
}
