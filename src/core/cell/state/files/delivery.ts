/** Reads the marks of delivered results (`streams/DESIGN.md`). */
import type { Outcome } from '../../spec/run-types.ts';
import type { ModuleRecord } from '../state.ts';

/** Whether the cluster may have dropped the files of an output. */
export function isSpent({ delivery }: Pick<Outcome, 'delivery'>, output: string): boolean {
  return delivery?.outputs.includes(output) === true;
}

/** Whether an output was published by an earlier run, and this one has yet to find it there. */
export function isUnchecked({ delivery }: Outcome, output: string): boolean {
  return delivery?.unchecked.includes(output) === true;
}

/** Whether a receiver has every file of an item, so that its run never needs them again. */
export function isDelivered({ outcome }: ModuleRecord): boolean {
  if (outcome?.delivery === undefined || outcome.delivery.unchecked.length > 0) return false;
  return Object.keys(outcome.files ?? {}).every((output) => isSpent(outcome, output));
}
