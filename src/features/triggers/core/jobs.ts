/** Decides whether a job that a trigger starts becomes a run or a record. */
import { BACKLOG_JOBS_MAX, JOB_BACKLOG_MAX } from '../../../records/automation/trigger-limits.ts';
import { hasRoomFor } from '../../../core/cell/rules/backlog/accept.ts';
import { triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { decodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { publicIdOf } from '../../../core/cell/state/lineage/lineage.ts';
import { liveRunCount, type CellState } from '../../../core/cell/state/state.ts';
import type { Row, Version } from '../../../core/cell/tables/table.ts';
import type { RunId } from '../../../core/lib/ids.ts';

/** The jobs of one version share its decoded run. Other runs may be large, and are not kept. */
const taskRuns = new WeakMap<Version, RunSpec>();

/** Returns the stored run of a trigger, with the names of the parameters that it was added with. */
export function ownRunOf({ versions: [version] }: Row): RunSpec | undefined {
  const known = taskRuns.get(version);
  if (known !== undefined) return known;
  const { spec, given } = triggerValueOf(version);
  const stored = decodeStoredRun(spec);
  const run = stored && given ? { ...stored, given } : stored;
  if (run && submittedTaskOf(run)) taskRuns.set(version, run);
  return run;
}

/** Returns what a job becomes, or the limit for which it is refused. */
export function admissionOf(
  state: CellState,
  { row, job, storeFrom = JOB_BACKLOG_MAX }: CommandOf<'fire'>,
  spec: RunSpec | undefined,
  isHeld: boolean,
): 'run' | 'record' | number {
  const live = liveRunCount(state);
  // A concurrency group orders its runs when they are accepted.
  const isStorable = job !== undefined && spec?.concurrency === undefined && !isHeld;
  if (!isStorable) return live < JOB_BACKLOG_MAX ? 'run' : JOB_BACKLOG_MAX;
  if (live < Math.min(storeFrom, JOB_BACKLOG_MAX)) return 'run';
  if (hasRoomFor(state.backlog, row)) return 'record';
  // However large their inputs are, this many jobs have always been accepted.
  return live + state.backlog.size < JOB_BACKLOG_MAX ? 'run' : BACKLOG_JOBS_MAX;
}

/** Returns the ID of a stored job of a trigger, which counts for `overlap` as its run would. */
export function storedJobOf(state: CellState, trigger: string): RunId | undefined {
  const [lane] = state.backlog.lanesOf(trigger);
  return lane && publicIdOf(state, lane.jobs.first!.number);
}
