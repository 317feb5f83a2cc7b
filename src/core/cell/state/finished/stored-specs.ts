/**
 * Keeps the encoded specs of the most recently finished runs, within a size budget, so that they
 * can be rerun.
 */
import { assert } from '../../../lib/assert.ts';
import { SOURCE_BYTES_MAX, SOURCES_BYTES_MAX } from '../../spec/limits.ts';
import { editRun } from '../mutate.ts';
import type { CellState, RunRecord } from '../state.ts';

/**
 * Stores a finishing run's full spec, and evicts the oldest specs if needed. Call it before the
 * spec is reduced to a summary.
 */
export function keepSource(state: CellState, run: RunRecord, spec = run.spec): void {
  const source = state.hooks.encodeSubmit(spec, state.level);
  if (source.length === 0 || source.length > SOURCE_BYTES_MAX) return;
  editRun(state, run).source = source;
  addSource(state, run);
  while (state.sourceBytes > SOURCES_BYTES_MAX) {
    const oldest = oldestOf(state);
    dropSource(state, oldest);
    editRun(state, oldest).source = null;
  }
}

/**
 * Returns the earliest finished run that has a stored spec. The lower run number breaks ties. All
 * stored specs are scanned, because imported runs arrive in any order.
 */
function oldestOf({ sources }: CellState): RunRecord {
  let oldest: RunRecord | undefined;
  for (const run of sources.values()) {
    const by = oldest === undefined ? -1 : run.finishedAt - oldest.finishedAt;
    if (by < 0 || (by === 0 && run.number < oldest!.number)) oldest = run;
  }
  assert(oldest !== undefined, 'stored specs must exist while their size is over the limit');
  return oldest;
}

export function addSource(state: CellState, run: RunRecord): void {
  state.sources.set(run.number, run);
  state.sourceBytes += run.source?.length ?? 0;
}

/**
 * Removes a run from `sources` and subtracts its spec from `sourceBytes`. Call this before the run
 * or its spec is deleted.
 */
export function dropSource(state: CellState, run: RunRecord): void {
  if (state.sources.delete(run.number)) state.sourceBytes -= run.source?.length ?? 0;
}
