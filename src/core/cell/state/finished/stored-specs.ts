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
    const oldest = nextEvicted(state);
    dropSource(state, oldest);
    editRun(state, oldest).source = null;
  }
}

/**
 * Returns the earliest finished run that has a stored spec. Failed runs are the ones that users
 * rerun, so they are spared while they take less than half of the budget. All stored specs are
 * scanned, because imported runs arrive in any order.
 */
function nextEvicted({ sources }: CellState): RunRecord {
  let failed: RunRecord | undefined;
  let other: RunRecord | undefined;
  let failedBytes = 0;
  for (const run of sources.values()) {
    if (run.phase === 'failed') {
      failed = earlierOf(run, failed);
      failedBytes += run.source?.length ?? 0;
    } else other = earlierOf(run, other);
  }
  const isSpared = failedBytes < SOURCES_BYTES_MAX / 2;
  const oldest = failed === undefined || isSpared ? other : earlierOf(failed, other);
  assert(oldest !== undefined, 'stored specs must exist while their size is over the limit');
  return oldest;
}

/** The lower run number breaks ties. */
function earlierOf(run: RunRecord, other: RunRecord | undefined): RunRecord {
  if (other === undefined) return run;
  return (run.finishedAt - other.finishedAt || run.number - other.number) < 0 ? run : other;
}

export function addSource(state: CellState, run: RunRecord): void {
  if (run.spec.isFailedJob === true) return void state.failedJobs.set(run.number, run);
  state.sources.set(run.number, run);
  state.sourceBytes += run.source?.length ?? 0;
}

/**
 * Removes a run from `sources` and subtracts its spec from `sourceBytes`. Call this before the run
 * or its spec is deleted.
 */
export function dropSource(state: CellState, run: RunRecord): void {
  state.failedJobs.delete(run.number);
  if (state.sources.delete(run.number)) state.sourceBytes -= run.source?.length ?? 0;
}
