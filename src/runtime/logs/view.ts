/**
 * Lists where the output of each execution of a module is stored, according to the cell's state.
 */
import { logOf } from '../../core/cell/state/files/execution-log.ts';
import { moduleName, specOf } from '../../core/cell/state/accessors.ts';
import type { EarlierExecution, LogRef } from '../../core/cell/spec/types.ts';
import { isFinal, type CellState, type ModuleRecord } from '../../core/cell/state/state.ts';
import type { Fence, RunId } from '../../core/lib/ids.ts';
import { scriptOf } from '../../records/actions.ts';
import { decodeServices } from '../../upgrade/services/stored-services.ts';
import type { ModulePhaseShown } from '../api.ts';
import { nodeName, shownPhase } from '../client/views/views.ts';
import { isQueued } from '../../core/cell/state/scheduling/queued-ahead.ts';

export interface ModuleLogs {
  readonly runId: RunId;
  readonly module: string;
  readonly phase: ModulePhaseShown;
  /** Whether the module has finished and will not run again. */
  readonly final: boolean;
  /** The services that have their own logs. */
  readonly services?: readonly string[];
  /**
   * For a publisher that works in rounds, the fence of the last one that has ended. The state keeps
   * no log of a successful round, except for the one that ends the module.
   */
  readonly lastRound?: Fence;
  /** The executions, ordered by fence. */
  readonly executions: readonly ExecutionLog[];
}

export interface ExecutionLog extends Pick<EarlierExecution, 'fence' | 'attempt' | 'nodeId'> {
  readonly node: string;
  /** `lost` means that the execution and its output were lost with its node. */
  readonly state: 'running' | 'ended' | 'lost';
  /** The error code if the execution failed; otherwise ''. */
  readonly code: string;
  readonly tail: string;
  /** The full log; null if `tail` contains all of it. */
  readonly log: LogRef | null;
  /** The log's index, unless it has none or `log.index` refers to it. */
  readonly logIndex?: string;
}

export function moduleLogs(state: CellState, module: ModuleRecord): ModuleLogs {
  const byFence = new Map<Fence, ExecutionLog>();
  for (const execution of module.executions)
    byFence.set(execution.fence, endedLog(state, execution));
  const present = presentLog(state, module);
  if (present !== undefined) byFence.set(present.fence, present);
  return {
    runId: module.run.runId,
    module: moduleName(module),
    phase: shownPhase(module.phase, module),
    final: isFinal(module.phase),
    services: declaredServices(module),
    ...(module.run.streams &&
      specOf(module).publishes !== undefined && { lastRound: module.countedFence }),
    executions: [...byFence.values()].sort((a, b) => a.fence - b.fence),
  };
}

/** Returns the names of a module's services. */
function declaredServices(module: ModuleRecord): readonly string[] {
  const { action } = specOf(module);
  // The script of a command or of steps begins with the stored form of its services.
  const command = scriptOf(action) ?? '';
  return decodeServices({ command, env: {} }).services.map(({ name }) => name);
}

function endedLog(
  state: CellState,
  { fence, attempt, nodeId, code, tail, log, logIndex }: EarlierExecution,
): ExecutionLog {
  return {
    fence,
    attempt,
    nodeId,
    node: nodeName(state, nodeId),
    state: code === '' ? 'lost' : 'ended',
    code,
    tail,
    log,
    ...(logIndex === undefined ? {} : { logIndex }),
  };
}

/**
 * Returns the log of the running or accepted execution. For a hedged module, the first execution is
 * shown until one is accepted.
 */
function presentLog(state: CellState, module: ModuleRecord): ExecutionLog | undefined {
  const { phase, fence, acceptedFence, reusedFrom, attempt, nodeId, outcome } = module;
  if (nodeId === '' || isQueued(module)) return undefined;
  const node = nodeName(state, nodeId);
  if (phase === 'claimed')
    return { fence, attempt, nodeId, node, state: 'running', code: '', tail: '', log: null };
  // A result reused from another run has no fence of its own.
  if (!isFinal(phase) || (acceptedFence === 0 && reusedFrom === 0) || outcome === null)
    return undefined;
  return {
    fence: acceptedFence,
    attempt,
    nodeId,
    node,
    state: 'ended',
    code: outcome.error?.code ?? '',
    ...logOf(outcome),
  };
}
