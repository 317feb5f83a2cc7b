/** What the runner of a function reports about the reads from its context. */
import type { Outcome } from '../spec/types.ts';

/**
 * The members of a function's context that are in its cache key only if it reads them, as bits of
 * `Outcome.unread`. `params` stands for the values of `CacheScope.watchedParams`, and `names` for
 * the names of the module and the pipeline. `skein_runner/watched_context.py` has the same bits.
 */
export const CONTEXT_BITS = { params: 4, needs: 8, names: 16, index: 32 } as const;

export const ALL_CONTEXT_BITS =
  CONTEXT_BITS.params | CONTEXT_BITS.needs | CONTEXT_BITS.names | CONTEXT_BITS.index;

/** Whether a function is known to have made a result without reading its item's position. */
export function isIndexUnread(outcome: Outcome | null): boolean {
  return ((outcome?.unread ?? 0) & CONTEXT_BITS.index) !== 0;
}
