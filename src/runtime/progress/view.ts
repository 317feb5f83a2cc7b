/** Builds a run's progress view from its modules' reports and the estimated remaining time. */
import { moduleEtaMs, runEtaMs } from '../../core/plan/explain/eta.ts';
import { moduleName } from '../../core/cell/state/accessors.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../core/cell/state/state.ts';
import type { Fence } from '../../core/lib/ids.ts';
import type { Progress } from '../../ports/executor.ts';
import type { RunProgress } from '../api.ts';
import type { StartTimesOf } from '../client/views/executions.ts';
import { ETA_MODULES_MAX } from './limits.ts';
import { isRunning } from '../../core/cell/state/scheduling/queued-ahead.ts';

/**
 * Returns the progress and estimated remaining time of a run and its running modules.
 * @param now The current wall time in milliseconds.
 */
export function runProgress(
  state: CellState,
  run: RunRecord,
  now: number,
  progressOf: (fence: Fence) => Progress | undefined,
  begun: StartTimesOf,
): RunProgress {
  const running = run.modules.filter(isRunning);
  const fractionOf = (fence: Fence): number | null | undefined => progressOf(fence)?.fraction;
  const whole = (etaMs: number | null): number | null =>
    etaMs === null ? null : Math.round(etaMs);
  return {
    runId: run.runId,
    etaMs:
      isRunFinal(run.phase) || run.modules.length > ETA_MODULES_MAX
        ? null
        : whole(runEtaMs(state, run, now, fractionOf)),
    ...(run.streams && { streams: true }),
    modules: running.map((module) => {
      const { fraction = null, message = '', isPreparing } = progressOf(module.fence) ?? {};
      return {
        module: moduleName(module),
        fraction,
        message,
        ...(isPreparing === true && { isPreparing }),
        etaMs: whole(moduleEtaMs(state, module, now, fraction)),
        ...begun(module, module.fence),
      };
    }),
  };
}
