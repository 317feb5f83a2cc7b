/**
 * Keeps the encoded specs of the most recently finished runs, within a size budget, so that they
 * can be rerun. Those of failed jobs are outside that budget, and are never evicted.
 */
import { assert } from '../../../lib/assert.ts';
import { SOURCE_BYTES_MAX, SOURCES_BYTES_MAX } from '../../spec/limits.ts';
import { editRun } from '../mutate.ts';
import type { CellState, RunRecord } from '../state.ts';
import type { RunSpec } from '../../spec/types.ts';

/** Stores a finished run's full spec, and evicts the oldest specs if needed. */
export function keepSource(state: CellState, run: RunRecord, spec: RunSpec): void {
  const source = state.hooks.encodeSubmit(spec, state.level);
  if (source.length === 0 || source.length > SOURCE_BYTES_MAX) return;
  editRun(state, run).source = source;
  addSource(state, run);
  while (state.sourceBytes > SOURCES_BYTES_MAX) {
    const oldest = state.sources.get(state.evictionOrder.next ?? 0);
    assert(oldest !== undefined, 'stored specs must exist while their size is over the limit');
    dropSource(state, oldest);
    editRun(state, oldest).source = null;
  }
}

export function addSource(state: CellState, run: RunRecord): void {
  if (run.spec.isFailedJob === true) return void state.failedJobs.set(run.number, run);
  const { number, finishedAt, phase } = run;
  const bytes = run.source?.length ?? 0;
  state.sources.set(number, run);
  state.evictionOrder.add({ number, finishedAt, hasFailed: phase === 'failed', bytes });
  state.sourceBytes += bytes;
}

/**
 * Removes a run from `sources` and subtracts its spec from `sourceBytes`. Call this before the run
 * or its spec is deleted.
 */
export function dropSource(state: CellState, run: RunRecord): void {
  state.failedJobs.delete(run.number);
  state.evictionOrder.delete(run.number);
  if (state.sources.delete(run.number)) state.sourceBytes -= run.source?.length ?? 0;
}
