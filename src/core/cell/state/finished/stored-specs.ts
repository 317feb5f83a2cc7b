/**
 * Keeps the encoded specs of the most recently finished runs, within a size budget, so that they
 * can be rerun. Those of failed jobs are outside that budget, and are never evicted.
 */
import { SOURCE_BYTES_MAX, SOURCES_BYTES_MAX } from '../../spec/limits.ts';
import { editRun } from '../mutate.ts';
import type { CellState, RunRecord } from '../state.ts';
import type { RunSpec } from '../../spec/types.ts';
import { supports } from '../../spec/level.ts';

/** A full budget is cleared by this much, so that not every job that ends has to sort all runs. */
const EVICTED_BYTES = SOURCES_BYTES_MAX / 64;

/** Stores a finished run's full spec, and evicts the oldest specs if needed. */
export function keepSource(state: CellState, run: RunRecord, spec: RunSpec): void {
  const source = state.hooks.encodeSubmit(spec, state.level);
  if (source.length === 0 || source.length > SOURCE_BYTES_MAX) return;
  editRun(state, run).source = source;
  addSource(state, run);
  if (state.sourceBytes <= SOURCES_BYTES_MAX) return;
  const spare = supports(state.level, 'specsEvictedTogether') ? EVICTED_BYTES : 0;
  for (const oldest of evictionOrder(state)) {
    if (state.sourceBytes <= SOURCES_BYTES_MAX - spare) return;
    dropSource(state, oldest);
    editRun(state, oldest).source = null;
  }
}

/**
 * Yields the runs that have a stored spec, earliest finished first. Failed runs are the ones that
 * users rerun, so they are spared while they take less than half of the budget. The runs must be
 * sorted, because imported ones arrive in any order.
 */
function* evictionOrder({ sources }: CellState): Generator<RunRecord> {
  const latestFirst = [...sources.values()].sort(byEnd).toReversed();
  const { failed = [], others = [] } = Object.groupBy(latestFirst, ({ phase }) =>
    phase === 'failed' ? 'failed' : 'others',
  );
  let failedBytes = failed.reduce((sum, { source }) => sum + source!.length, 0);
  while (others.length > 0 || failedBytes >= SOURCES_BYTES_MAX / 2) {
    const other = others.at(-1);
    const isSpared = failedBytes < SOURCES_BYTES_MAX / 2;
    if (other !== undefined && (isSpared || byEnd(other, failed.at(-1)!) < 0)) yield others.pop()!;
    else {
      failedBytes -= failed.at(-1)!.source!.length;
      yield failed.pop()!;
    }
  }
}

/** The lower run number breaks ties. */
function byEnd(run: RunRecord, other: RunRecord): number {
  return run.finishedAt - other.finishedAt || run.number - other.number;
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
