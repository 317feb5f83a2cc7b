/** Recognises the logs that the view of their module has in full. */
import { specOf } from '../../core/cell/state/accessors.ts';
import { isFinal, type ModuleRecord } from '../../core/cell/state/state.ts';
import { isCutTail } from './stored.ts';

/** Whether a module has finished after one execution, whose output is all in its tail. */
export function isTailWhole(module: ModuleRecord): boolean {
  const { phase, outcome, executions, acceptedFence, reusedFrom, fence, nodeId } = module;
  if (!isFinal(phase) || outcome === null || executions.length > 0 || nodeId === '') return false;
  if (outcome.tail === '' || outcome.log !== undefined || isCutTail(outcome.tail)) return false;
  // The log of a reused result has the fence 0, which the view shows only if it was never claimed.
  const hasFenceOfLog = acceptedFence !== 0 || (reusedFrom !== 0 && fence === 0);
  return hasFenceOfLog && specOf(module).publishes === undefined;
}
