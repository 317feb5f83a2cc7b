/** Builds the timeline of a module's executions. */
import { versionOfExecution } from '../../../core/cell/job-code/versions.ts';
import { moduleName } from '../../../core/cell/state/accessors.ts';
import {
  executionsOf,
  memoryTaken,
  type ExecutionTimes,
} from '../../../core/cell/state/history/execution-history.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import type { SessionStatus } from '../../../core/plan/explain/nodes.ts';
import type { ExecutionView, ModuleExecutions } from '../../api.ts';
import { nodeName } from './views.ts';

/**
 * Returns when a running execution received its inputs and started. The leader gets this from the
 * node; the log records it only when the execution ends.
 */
export type StartTimesOf = (
  module: ModuleRecord,
  fence: Fence,
) => Pick<ExecutionView, 'filesAt' | 'beganAt'>;

const notKnown = { filesAt: 0, beganAt: 0 };

/**
 * Returns a function that looks up when a running execution received its inputs and started.
 * @param now The current time in Unix milliseconds.
 * @param outlook The leader's live status of each session; undefined if this node is not the
 * leader.
 */
export function startTimesOf(
  now: number,
  outlook: readonly SessionStatus[] | undefined,
): StartTimesOf {
  const sessions = new Map(outlook?.map((known) => [known.session, known]));
  return ({ session, startedAt, hedge }, fence) => {
    const [holder, claimedAt] =
      hedge?.fence === fence ? [hedge.session, hedge.startedAt] : [session, startedAt];
    const known = sessions.get(holder);
    if (known === undefined || known.fetching?.has(fence) === true) return notKnown;
    const agoMs = known.fetchedAgoMs?.get(fence);
    const at = agoMs === undefined ? claimedAt : Math.max(claimedAt, Math.round(now - agoMs));
    return { filesAt: at, beganAt: at };
  };
}

export function moduleExecutions(
  state: CellState,
  module: ModuleRecord,
  begun: StartTimesOf,
): ModuleExecutions {
  return {
    runId: module.run.runId,
    module: moduleName(module),
    executions: executionsOf(module).map((execution) => {
      const view = executionView(state, execution, (fence) => begun(module, fence));
      const triggerVersion = versionOfExecution(module.run.spec, execution.fence);
      return triggerVersion === undefined ? view : { ...view, triggerVersion };
    }),
  };
}

function executionView(
  state: CellState,
  execution: ExecutionTimes,
  begun: (fence: Fence) => Pick<ExecutionView, 'filesAt' | 'beganAt'>,
): ExecutionView {
  const { fence, attempt, nodeId, end, code, readyAt, claimedAt, endedAt, durationMs } = execution;
  return {
    fence,
    attempt,
    node: nodeName(state, nodeId),
    nodeId,
    state: end,
    code,
    readyAt,
    claimedAt,
    ...(end === 'running' ? begun(fence) : begunBefore(execution)),
    endedAt,
    durationMs,
    ...memoryTaken(execution),
  };
}

/**
 * Returns when a finished execution received its inputs and started. A lost execution never
 * reported this.
 */
function begunBefore({
  end,
  claimedAt,
  endedAt,
  beginning,
}: ExecutionTimes): Pick<ExecutionView, 'filesAt' | 'beganAt'> {
  if (claimedAt === 0 || (beginning === undefined && end === 'lost')) return notKnown;
  const { filesMs = 0, beganMs = 0 } = beginning ?? {};
  const after = (ms: number): number => Math.min(endedAt, claimedAt + ms);
  return { filesAt: after(filesMs), beganAt: after(beganMs) };
}
