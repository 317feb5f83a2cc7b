/** Measures how much of the replicated state finished runs take. */
import type { StateLimit } from '../../../records/retention.ts';
import { FINISHED_BYTES_MAX, FINISHED_MODULES_MAX, FINISHED_RUNS_MAX } from '../spec/limits.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { lockBytes } from '../../../records/image-pin.ts';

export type Load = Record<StateLimit, number>;

export const LOAD_MAX: Readonly<Load> = {
  runs: FINISHED_RUNS_MAX,
  modules: FINISHED_MODULES_MAX,
  bytes: FINISHED_BYTES_MAX,
};

export function weightOf(run: RunRecord, limit: StateLimit): number {
  if (limit === 'runs') return 1;
  return limit === 'modules'
    ? run.modules.length
    : run.valuesBytes + run.tailsLength + lockBytes(run.images);
}

export function loadOf(runs: readonly RunRecord[]): Load {
  const sum = (limit: StateLimit): number =>
    runs.reduce((total, run) => total + weightOf(run, limit), 0);
  return { runs: runs.length, modules: sum('modules'), bytes: sum('bytes') };
}

/** @param pendingBytes The bytes that do not count, because they are about to move to blobs. */
export function finishedLoad(state: CellState, pendingBytes: number): Load {
  const { finished, finishedModules, finishedBytes } = state;
  return { runs: finished.size, modules: finishedModules, bytes: finishedBytes - pendingBytes };
}
