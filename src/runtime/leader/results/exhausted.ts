/**
 * Stops a module that exhausts its nodes from being requeued forever. A node that runs out of a
 * resource, such as disk space, requeues the module without counting an attempt. If that happens on
 * node after node, the module is probably the cause, so its failures start to count.
 *
 * A node that has no space for one image reports IMAGE_UNAVAILABLE instead, and keeps offering its
 * slots. That is requeued in the same way, and has the same limit. So is PACKAGES_UNAVAILABLE.
 */
import { moduleAt, type CellState } from '../../../core/cell/state/state.ts';
import type { ResultItem } from '../../../core/cell/spec/types.ts';

/**
 * After this many executions have ended in NODE_EXHAUSTED, the failure is attributed to the module
 * instead of the nodes.
 */
export const EXHAUSTED_MAX = 4;

/**
 * Returns the result to record, converting repeated node exhaustion into a failure of the module.
 */
export function attributeExhaustion(state: CellState, item: ResultItem): ResultItem {
  const { outcome } = item;
  if (outcome.error === null) return item;
  const isPin = ['IMAGE_UNAVAILABLE', 'PACKAGES_UNAVAILABLE'].includes(outcome.error.code);
  if (!isPin && (outcome.error.code !== 'NODE_EXHAUSTED' || outcome.tail === '')) return item;
  const module = moduleAt(state, item.run, item.module);
  const before = module?.executions.filter(
    ({ code, fence }) => code === 'NODE_EXHAUSTED' && fence !== item.fence,
  );
  if (before === undefined || before.length + 1 < EXHAUSTED_MAX) {
    if (!isPin) return item;
    // The state records, and so counts, only the executions that have a log.
    const error = { ...outcome.error, code: 'NODE_EXHAUSTED' };
    return { ...item, outcome: { ...outcome, error, tail: outcome.tail || `${error.message}\n` } };
  }
  const message = `${outcome.error.message} (the module was already requeued ${before.length} times for this reason)`;
  // Use the code that the module would get if its command had failed, or if its outputs could not
  // be stored.
  const ownCode = outcome.exitCode === 0 ? 'MODULE_OUTPUT' : 'MODULE_EXIT';
  const code = isPin ? outcome.error.code : ownCode;
  return { ...item, outcome: { ...outcome, error: { code, message } } };
}
