/**
 * Ends the wandering of modules that exhaust their nodes. A node that lacks something, such as room
 * on its disk, hands a module back and no attempt is counted. But a module that finds no room on
 * node after node is probably what fills them, so from then on its failures count.
 */
import { moduleAt, type CellState } from '../../core/cell/state/state.ts';
import type { ResultItem } from '../../core/cell/spec/types.ts';

/**
 * How many executions of a module may end because their nodes lacked something before that counts
 * as its own failure.
 */
export const EXHAUSTED_MAX = 4;

/** The result as it is to be recorded: a failure of the node may become one of the module. */
export function judged(state: CellState, item: ResultItem): ResultItem {
  const { outcome } = item;
  if (outcome.error?.code !== 'NODE_EXHAUSTED' || outcome.tail === '') return item;
  const module = moduleAt(state, item.run, item.module);
  const before = module?.executions.filter(
    ({ code, fence }) => code === 'NODE_EXHAUSTED' && fence !== item.fence,
  );
  if (before === undefined || before.length + 1 < EXHAUSTED_MAX) return item;
  const message = `${outcome.error.message} (so it ended ${before.length} times before, and was handed back)`;
  // The codes that a module gets when its command fails with this exit code, or when its files
  // cannot be kept.
  const code = outcome.exitCode === 0 ? 'MODULE_OUTPUT' : 'MODULE_EXIT';
  return { ...item, outcome: { ...outcome, error: { code, message } } };
}
