/** Marks the failed jobs of deployed tasks, which `../retention/failed-jobs.ts` then retains. */
import { deployedTaskOf } from '../occasions/deployed-task.ts';
import { supports } from '../spec/level.ts';
import { submittedTaskOf } from '../spec/submitted-task.ts';
import type { RunSpec } from '../spec/types.ts';
import { addSource, dropSource } from '../state/finished/stored-specs.ts';
import { editRun } from '../state/mutate.ts';
import type { CellState, RunRecord } from '../state/state.ts';

/**
 * Sets `isFailedJob` in the summary of a run, and ignores a submitted value.
 * @param run Has just finished, and still has its full spec.
 */
export function withFailureMark(state: CellState, run: RunRecord, summary: RunSpec): RunSpec {
  const { phase, spec } = run;
  const isFailedJob =
    supports(state.level, 'retainedFailures') &&
    phase === 'failed' &&
    spec.trigger !== undefined &&
    submittedTaskOf(spec) !== undefined;
  if (isFailedJob) return { ...summary, isFailedJob };
  if (summary.isFailedJob === undefined) return summary;
  const { isFailedJob: _submitted, ...unmarked } = summary;
  return unmarked;
}

/** Marks the jobs that failed before the cell had the level for it. */
export function markEarlierFailures(state: CellState): void {
  if (!supports(state.level, 'retainedFailures')) return;
  for (const run of state.sources.values()) {
    const { phase, spec } = run;
    if (phase !== 'failed' || spec.trigger === undefined) continue;
    if (deployedTaskOf(state, spec.trigger.name) !== spec.name) continue;
    dropSource(state, run);
    editRun(state, run).spec = { ...spec, isFailedJob: true };
    addSource(state, run);
  }
}
