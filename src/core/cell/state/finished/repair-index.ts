/** Indexes the finished repairs, so that the state of one failure needs no scan of all runs. */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { CellState, RunRecord } from '../state.ts';

/** A repair that has succeeded is added too, because a merge may still change its phase. */
export function indexFinishedRepair({ finishedRepairs }: CellState, run: RunRecord): void {
  const { repairs } = run.spec;
  if (repairs === undefined) return;
  getOrCreate(finishedRepairs, repairs, () => new Set<RunRecord>()).add(run);
}

export function unindexFinishedRepair({ finishedRepairs }: CellState, run: RunRecord): void {
  const { repairs } = run.spec;
  if (repairs === undefined) return;
  const runs = finishedRepairs.get(repairs);
  runs?.delete(run);
  if (runs?.size === 0) finishedRepairs.delete(repairs);
}
