/**
 * When the executions of a module were under way. The record of a module tells it of the last claim; here is what would be
 * forgotten with the next one. Cells below level 2 keep none of it, so that older versions can read them.
 */
import type { Fence } from '../../lib/ids.ts';
import { ERROR_CODE_LENGTH_MAX, PAST_EXECUTIONS_MAX } from '../spec/limits.ts';
import type { CellState, ExecutionEnd, ModuleRecord, PastExecution } from './state.ts';
import type { Outcome, MemoryTaken } from '../spec/types.ts';

const TIMES_LEVEL = 2;

export function keepsTimes({ level }: CellState): boolean {
  return level >= TIMES_LEVEL;
}

/**
 * The times with this execution among those that are over. Of one that is known already, only what is said of its end is new: it
 * was believed to be lost, and was not.
 */
export function pastWith(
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

/** The history of a module together with executions that ended in another cell. */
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

/** A second execution did not wait for anything. */
function claimTimes(module: ModuleRecord, fence: Fence): ClaimTimes {
  const { attempt, hedge } = module;
  if (hedge?.fence === fence) {
    const { nodeId, startedAt } = hedge;
    return { fence, attempt, nodeId, readyAt: startedAt, claimedAt: startedAt };
  }
  const { nodeId, startedAt } = module;
  return { fence, attempt, nodeId, readyAt: readyAt(module), claimedAt: startedAt };
}

/** Wall ms since when the module can be claimed, or could before its last claim. */
export function readyAt({ readyAt: at, run, template, item }: ModuleRecord): number {
  if (at !== 0) return at;
  return item === -1 ? run.submittedAt : run.modules[template]!.startedAt;
}

/** An execution of a module: one that is over, one that goes on, or the one that counts. */
export interface ExecutionTimes extends Omit<PastExecution, 'end'> {
  readonly end: ExecutionEnd | 'running';
}

/** All that are known, in the order of their claims. */
export function executionsOf(module: ModuleRecord): readonly ExecutionTimes[] {
  const { past, fence, acceptedFence, hedge, outcome, finishedAt, session, reusedFrom } = module;
  const known = new Map<Fence, ExecutionTimes>();
  // What was printed is kept in cells of every level, and tells at least of whom.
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
    known.set(fence, { ...claimTimes(module, fence), ...running });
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
  else if (fence !== 0 && finishedAt !== 0 && reusedFrom === 0 && !known.has(fence))
    known.set(fence, {
      ...claimTimes(module, fence),
      ...running,
      end: 'stopped',
      endedAt: finishedAt,
    });
  return [...known.values()].toSorted((a, b) => a.fence - b.fence);
}

/** Of the execution whose result is recorded, which need not be that of the last claim; else of the last claim. */
export function countingTimes(module: ModuleRecord): ClaimTimes {
  const { past, fence, acceptedFence } = module;
  // It may have been believed to be lost.
  const known = past.find((execution) => execution.fence === acceptedFence);
  return (
    known ?? {
      ...claimTimes(module, fence),
      ...(acceptedFence === 0 ? {} : { fence: acceptedFence }),
    }
  );
}
