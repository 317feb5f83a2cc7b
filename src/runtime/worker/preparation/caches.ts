/** Fetches the dependency caches of an execution, and adds their status to its outcome. */
import { isPackagePin } from '../../../core/cell/images/package-pins.ts';
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import type { Execution } from '../../../ports/executor.ts';
import { restoreCaches, type RestoredCaches } from '../../caches/module-caches.ts';
import type { Flow } from '../../flow.ts';
import { failureOf } from './failure.ts';
import { withRemarks } from './remarks.ts';
import type { Preparation, PreparationStep, StepResult } from './step.ts';

export const cachesStep: PreparationStep = {
  applies: ({ execution }) => execution.spec.caches !== undefined,

  *prepare(execution, preparation): Flow<StepResult> {
    const restored = yield* restore(execution, preparation);
    if (restored instanceof Error) return failureOf(preparation.claim, { error: restored });
    return {
      execution: { ...execution, caches: restored.caches },
      wrap: (next) => ({
        ...next,
        done: (outcome) => next.done(withRemarks(outcome, restored.statusLines())),
      }),
    };
  },
};

/** Returns an error if a cache key cannot be evaluated. A cache that is lost counts as a miss. */
function* restore(
  execution: Execution,
  { tools: { context, caches }, found, fetcher }: Preparation,
): Flow<RestoredCaches | Error> {
  const { runId, spec } = execution;
  function* fetchCache(cid: Cid, holders: readonly NodeId[]): Flow<boolean> {
    const missing = yield* fetcher.fetchBlobs([cid], false, holders);
    if (missing === undefined) return true;
    const message = `starting ${spec.name} without its cache, which could not be fetched: ${missing.error.message}`;
    context.note('warn', 'cache-lost', message, { runId, module: spec.name });
    return false;
  }
  const lockId = found.pinned?.images.find(isPackagePin)?.id;
  try {
    return yield* restoreCaches(context, caches, execution, fetchCache, lockId);
  } catch (error) {
    return error as Error;
  }
}
