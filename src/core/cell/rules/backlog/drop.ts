/** Removes a stored job without making its run. */
import type { CellEvent } from '../../spec/types.ts';
import type { StoredJob } from '../../state/backlog/lane.ts';
import { publicIdOf } from '../../state/lineage/lineage.ts';
import type { CellState } from '../../state/state.ts';
import { keepKeyOfRecord } from './keep-key.ts';

export function dropJob(
  state: CellState,
  job: StoredJob,
  why: 'cancelled' | 'removed',
  events: CellEvent[],
): void {
  const runId = publicIdOf(state, job.number);
  keepKeyOfRecord(state, job);
  state.backlog.delete(job, state.appliedIndex);
  events.push({ type: 'jobDropped', run: job.number, runId, why, at: state.now });
}
