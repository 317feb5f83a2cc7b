/**
 * Records the output values of an execution that was cancelled. They arrive after the module has
 * ended, so the leader holds back the dependants that read them (`awaitsStop` of a condition).
 */
import { childrenOf, specOf } from '../../state/accessors.ts';
import { hasValues } from '../../state/foreach.ts';
import { setOutcome } from '../../state/mutate.ts';
import { isAwaitedWhileStopping } from '../../state/scheduling/permits.ts';
import { isFinal, type CellState, type ModuleRecord } from '../../state/state.ts';
import { awaitsCondition } from '../../state/waves.ts';
import type { CellEvent, Outcome, ResultItem } from '../../spec/types.ts';
import { moduleEvent } from '../endings/close-module.ts';
import { forgetDerived } from '../partitions/foreign-results.ts';
import { withFailedValues } from './outcome.ts';

const noOutcome: Outcome = {
  ok: false,
  values: {},
  error: null,
  exitCode: null,
  tail: '',
  startedAt: 0,
  durationMs: 0,
};

/** @param item The result of the module's last execution. */
export function keepStoppedValues(
  state: CellState,
  module: ModuleRecord,
  { fence, outcome }: ResultItem,
  events: CellEvent[],
): void {
  // A counted fence belongs to an attempt that had failed before the cancel.
  if (module.phase !== 'cancelled' || fence === module.countedFence || hasValues(module)) return;
  if (!isAwaitedWhileStopping(module)) return;
  const children = childrenOf(module.run, module.template);
  if (children.some(hasFixedInputs)) return;
  const kept = withFailedValues(module, module.outcome ?? noOutcome, outcome);
  if (kept.valuesBytes === 0) return;
  setOutcome(state, module, kept.outcome, kept.valuesBytes);
  forgetDerived(state, module);
  // A decision that is on its way has the old inputs hash, so the leader must decide again.
  for (const child of children.filter(awaitsCondition)) events.push(moduleEvent(state, child));
}

/**
 * Whether a dependant has started with the values as they are. That is harmless if it does not read
 * them, unless the run has rebuilt an output and therefore compares the inputs of each result.
 */
function hasFixedInputs(child: ModuleRecord): boolean {
  if (child.phase === 'waiting' || isFinal(child.phase)) return false;
  return specOf(child).condition?.awaitsStop === true || child.run.remade > 0;
}
