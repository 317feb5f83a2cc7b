/**
 * Keeps the start and end times of a module's executions. The module record has them only for the
 * last claim, so earlier ones are moved to its history.
 */
import type { Fence } from '../../../lib/ids.ts';
import { ERROR_CODE_LENGTH_MAX, PAST_EXECUTIONS_MAX } from '../../spec/limits.ts';
import type { CellState, ExecutionEnd, ModuleRecord, PastExecution } from '../state.ts';
import type { Outcome, MemoryTaken } from '../../spec/types.ts';
import { isUnstarted } from '../scheduling/queued-ahead.ts';

/**
 * Returns a module's history with an ended execution added. If the execution is already listed,
 * because it was presumed lost, only the details of its end are updated.
 */
export function historyWith(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  end: ExecutionEnd,
  outcome: Outcome | undefined,
): readonly PastExecution[] {
  const { past } = module;
  const known = past.find((execution) => execution.fence === fence);
  const execution: PastExecution = {
    ...(known ?? claimTimes(module, fence)),
    end,
    code: (outcome?.error?.code ?? '').slice(0, ERROR_CODE_LENGTH_MAX),
    endedAt: end === 'succeeded' ? module.finishedAt : state.now,
    durationMs: outcome?.durationMs ?? 0,
    beginning: outcome?.beginning,
    ...memoryTaken(outcome ?? {}),
  };
  return known === undefined
    ? [...past.slice(1 - PAST_EXECUTIONS_MAX), execution]
    : past.map((one) => (one === known ? execution : one));
}

/** Returns a module's history together with executions that ended in another cell. */
export function pastIncluding(
  { past }: ModuleRecord,
  more: readonly ExecutionTimes[],
): readonly PastExecution[] {
  const ended = more.filter((one): one is PastExecution => one.end !== 'running');
  return [...past, ...ended].slice(-PAST_EXECUTIONS_MAX);
}

export function memoryTaken({ memoryUsed, memoryAsked = 0 }: MemoryTaken): MemoryTaken {
  return memoryUsed === undefined ? {} : { memoryUsed, memoryAsked };
}

type ClaimTimes = Pick<PastExecution, 'fence' | 'attempt' | 'nodeId' | 'readyAt' | 'claimedAt'>;

/** Returns the times of a claim. A hedge has no queueing time. */
function claimTimes(module: ModuleRecord, fence: Fence): ClaimTimes {
  const { attempt, hedge } = module;
  if (hedge?.fence === fence) {
    const { nodeId, startedAt } = hedge;
    return { fence, attempt, nodeId, readyAt: startedAt, claimedAt: startedAt };
  }
  const { nodeId, startedAt } = module;
  return { fence, attempt, nodeId, readyAt: readyAt(module), claimedAt: startedAt };
}

/** Returns the wall-clock time in ms at which a module last became claimable. */
export function readyAt({ readyAt: at, run, template, item }: ModuleRecord): number {
  if (at !== 0) return at;
  return item === -1 ? run.submittedAt : run.modules[template]!.startedAt;
}

/**
 * Returns a time that is not later than the start of an execution, even one that was presumed lost.
 * It is when the module became ready, because the start of a queued claim may be recorded late.
 */
export function earliestStart(module: ModuleRecord, fence: Fence): number {
  // A lost queued claim is not in the history, but the next claim has the same `readyAt`.
  const since = module.past.filter((execution) => execution.fence >= fence);
  return Math.min(readyAt(module), ...since.map((execution) => execution.readyAt));
}

/** The times of any execution of a module, whether ended or running. */
export interface ExecutionTimes extends Omit<PastExecution, 'end'> {
  readonly end: ExecutionEnd | 'running';
}

/** Returns all known executions of a module, in the order of their claims. */
export function executionsOf(module: ModuleRecord): readonly ExecutionTimes[] {
  const { past, fence, acceptedFence, hedge, outcome, finishedAt, session, reusedFrom } = module;
  const known = new Map<Fence, ExecutionTimes>();
  // Start with the stored logs of earlier executions. A stored run may have only these, and they
  // give at least the node and the attempt.
  for (const { fence: earlier, attempt, nodeId, code } of module.executions)
    known.set(earlier, {
      fence: earlier,
      attempt,
      nodeId,
      code,
      end: code === '' ? 'lost' : 'failed',
      readyAt: 0,
      claimedAt: 0,
      endedAt: 0,
      durationMs: 0,
      beginning: undefined,
    });
  for (const execution of past) known.set(execution.fence, execution);
  const running = {
    end: 'running',
    code: '',
    endedAt: 0,
    durationMs: 0,
    beginning: undefined,
  } as const;
  if (session !== 0) {
    if (!isUnstarted(module)) known.set(fence, { ...claimTimes(module, fence), ...running });
    if (hedge !== null) known.set(hedge.fence, { ...claimTimes(module, hedge.fence), ...running });
  } else if (acceptedFence !== 0 && outcome !== null)
    known.set(acceptedFence, {
      ...countingTimes(module),
      end: outcome.ok ? 'succeeded' : 'failed',
      code: outcome.error?.code ?? '',
      endedAt: finishedAt,
      durationMs: outcome.durationMs,
      beginning: outcome.beginning,
      ...memoryTaken(outcome),
    });
  else if (
    fence !== 0 &&
    finishedAt !== 0 &&
    reusedFrom === 0 &&
    !known.has(fence) &&
    !isUnstarted(module)
  )
    known.set(fence, {
      ...claimTimes(module, fence),
      ...running,
      end: 'stopped',
      endedAt: finishedAt,
    });
  return [...known.values()].toSorted((a, b) => a.fence - b.fence);
}

/**
 * Returns the times of the execution whose result was recorded. That is not always the module's
 * last execution. If there is no result, returns the times of the last execution.
 */
export function countingTimes(module: ModuleRecord): ClaimTimes {
  const { past, fence, acceptedFence } = module;
  // The execution is in the history if it was presumed lost before its result arrived.
  const known = past.find((execution) => execution.fence === acceptedFence);
  return (
    known ?? {
      ...claimTimes(module, fence),
      ...(acceptedFence === 0 ? {} : { fence: acceptedFence }),
    }
  );
}
