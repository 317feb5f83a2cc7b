/**
 * Queued claims: claims that were granted ahead of a free slot, and whose start is not recorded
 * yet. Such a module is `claimed` and reserves resources like any other, because its node may have
 * started it already. Only its attempt and start time are missing. See src/core/cell/README.md.
 */
import { isExclusive, modulePolicy } from '../../spec/policy.ts';
import { isForWorkers, specOf } from '../accessors.ts';
import { countOf, type ModuleRecord, type RunRecord, type SessionRecord } from '../state.ts';

/** Whether a module has been claimed, but no start of it was ever recorded. */
export function isUnstarted({ fence, attempt, startedAt }: ModuleRecord): boolean {
  return fence !== 0 && attempt === 0 && startedAt === 0;
}

/** Whether a module's last claim was granted ahead and has not started, as far as the log knows. */
export function wasQueued(module: ModuleRecord): boolean {
  return isUnstarted(module);
}

/** Whether a module waits in the queue of a node. */
export function isQueued(module: ModuleRecord): boolean {
  return module.phase === 'claimed' && isUnstarted(module);
}

/** Whether a module waits again after its queued claim was lost. That claim may have started. */
export function hasLostQueuedClaim(module: ModuleRecord): boolean {
  const { phase, fence, countedFence } = module;
  return (
    (phase === 'ready' || phase === 'waiting') && isUnstarted(module) && fence !== countedFence
  );
}

/** Whether a module is claimed and has started. */
export function isRunning(module: ModuleRecord): boolean {
  return module.phase === 'claimed' && !isUnstarted(module);
}

export function queuedCount(run: RunRecord): number {
  if (countOf(run, 'claimed') === 0) return 0;
  return run.modules.reduce((count, module) => count + (isQueued(module) ? 1 : 0), 0);
}

/** Returns the CPU and memory that a session's claims reserve, without the queued ones. */
export function startedUse({ claims, milliCpuUsed, memoryUsed }: SessionRecord): {
  milliCpu: number;
  memory: number;
} {
  const use = { milliCpu: milliCpuUsed, memory: memoryUsed };
  for (const module of claims.values()) {
    if (!isQueued(module)) continue;
    use.milliCpu -= module.requirement.milliCpu;
    use.memory -= module.requirement.memory;
  }
  return use;
}

/**
 * Whether the rules allow a module to be claimed ahead. The planner also requires it to be short.
 *
 * Only a first execution qualifies. A queued claim that is lost counts as no node loss, although it
 * may have started and crashed its node, so the next claim must be an ordinary one.
 */
export function mayQueue(module: ModuleRecord): boolean {
  const spec = specOf(module);
  const { requirement, fence, countedFence, attempt, startedAt, failures, losses } = module;
  return (
    attempt + startedAt + failures + losses === 0 &&
    fence === countedFence &&
    // A merge copies a lost execution, but not the count of losses.
    module.past.length === 0 &&
    // The window of results cannot hold back what is already queued.
    !module.run.streams &&
    requirement.milliCpu > 0 &&
    !requirement.usesGpus &&
    !isForWorkers(module) &&
    !isExclusive(spec) &&
    modulePolicy(spec).hedgeFactor === 0
  );
}
