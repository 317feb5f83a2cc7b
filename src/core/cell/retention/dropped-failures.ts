/**
 * The table `droppedFailures`, in which the previous release counts the failed jobs that it removes.
 * Only its nodes show the count, but all members of their cell must have the same state.
 */
import { TRIGGERS_MAX } from '../../../records/automation/trigger-limits.ts';
import { trimOldest } from '../../lib/collections/trim-oldest.ts';
import { deployedTaskOf } from '../occasions/deployed-task.ts';
import { repairOf } from '../state/requests/repairs.ts';
import { queueNameOf } from '../state/scheduling/task-queues.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { copiesAt, storeCombined } from '../tables/combined.ts';
import { retentionAgeOf } from './settings.ts';
import { supports } from '../spec/level.ts';

interface DroppedFailures {
  readonly task: string;
  readonly count: number;
  /** The log time of the latest removal. */
  readonly at: number;
}

/** A count is shown, and continued, for this long after its latest removal. */
const SHOWN_MS = 24 * 3_600_000;

/** Counts a run that retention is about to remove, if it is a failed job that is not old yet. */
export function noteDroppedFailure(state: CellState, run: RunRecord): void {
  if (run.phase !== 'failed' || supports(state.level, 'retainedFailures')) return;
  const task = queueNameOf(run.spec);
  if (deployedTaskOf(state, task) === undefined || repairOf(state, run) !== undefined) return;
  if (state.now - run.finishedAt >= retentionAgeOf(state, run)) return;
  const { rows } = state.tables.droppedFailures;
  const count = (recentOf(state, task, state.now)?.count ?? 0) + 1;
  rows.delete(task);
  storeCombined(state, 'droppedFailures', task, { count, at: Math.floor(state.now) });
  trimOldest(rows, TRIGGERS_MAX);
}

/** Both sides of a partition may have counted the same jobs, so the higher count stands. */
function recentOf(state: CellState, task: string, now: number): DroppedFailures | undefined {
  const [highest] = copiesAt(state, 'droppedFailures', task)
    .filter(({ at }) => now - at < SHOWN_MS)
    .sort((a, b) => b.count - a.count);
  return highest && { task, ...highest };
}
