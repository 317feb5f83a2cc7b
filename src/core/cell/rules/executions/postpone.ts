/** Requeues a task that has thrown `RetryLater`, without counting an attempt. */
import { DELAY_MS_MAX } from '../../../../records/limits.ts';
import type { Fence } from '../../../lib/ids.ts';
import { supports } from '../../spec/level.ts';
import { sentence } from '../../spec/sentences.ts';
import { isTaskModule, POSTPONED_OUTPUT } from '../../spec/task-modules.ts';
import type { CellEvent, ModuleSpec, Outcome } from '../../spec/types.ts';
import { specOf } from '../../state/accessors.ts';
import { POSTPONED_CODE } from '../../state/history/postponed.ts';
import { editModule } from '../../state/mutate.ts';
import type { CellState, ModuleRecord } from '../../state/state.ts';
import { keepExecutionLog, requeueClaim } from './attempts.ts';

/** Whether an execution is that of a task that has thrown `RetryLater`. */
export function asksForDelay(module: ModuleSpec, { error, values }: Outcome): boolean {
  const hasDelay = typeof values[POSTPONED_OUTPUT] === 'number';
  return hasDelay && error?.code === 'MODULE_THREW' && isTaskModule(module);
}

/** Returns the delay that a failed execution asks for, or undefined for an ordinary failure. */
export function postponementOf(
  { level }: CellState,
  module: ModuleRecord,
  outcome: Outcome,
): number | undefined {
  if (!supports(level, 'postponedTasks') || !asksForDelay(specOf(module), outcome))
    return undefined;
  const delayMs = outcome.values[POSTPONED_OUTPUT] as number;
  return delayMs > 0 ? Math.ceil(Math.min(delayMs, DELAY_MS_MAX)) : 0;
}

/** The claim must have been dropped already. */
export function postpone(
  state: CellState,
  module: ModuleRecord,
  { fence, outcome, delayMs }: { fence: Fence; outcome: Outcome; delayMs: number },
  events: CellEvent[],
): void {
  const ended = { ...outcome, error: { code: POSTPONED_CODE, message: '' } };
  keepExecutionLog(state, module, fence, ended);
  const writable = editModule(state, module);
  writable.countedFence = fence;
  writable.notBefore = state.now + delayMs;
  const note = sentence('postponed', { delayMs });
  requeueClaim(state, module, note, events, ended);
}
