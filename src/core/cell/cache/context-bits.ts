/**
 * The members of a function's context that are in its cache key only if it reads them, as bits of
 * `Outcome.unread`. `names` stands for the names of the module and the pipeline.
 * `skein_runner/watched_context.py` has the same values.
 */
export const CONTEXT_BITS = { params: 4, needs: 8, names: 16, index: 32 } as const;

export const ALL_CONTEXT_BITS =
  CONTEXT_BITS.params | CONTEXT_BITS.needs | CONTEXT_BITS.names | CONTEXT_BITS.index;
