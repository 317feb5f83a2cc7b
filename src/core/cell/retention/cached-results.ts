/** Selects the runs that are retained for longer than their cached results may be reused. */
import type { LogIndex } from '../../lib/ids.ts';
import { supports } from '../spec/level.ts';
import { CACHED_RESULT_AGE_MAX_MS } from '../spec/limits.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { rankingOf } from './series.ts';

/** The revision at which a run had no cached results, so that its modules are not scanned again. */
const uncachedAt = new WeakMap<RunRecord, LogIndex>();

/**
 * Returns the finished runs whose results must leave the cache. A key moves to the module that
 * reuses it, so the age of its run is the time since its last use.
 */
export function withExpiredResults(
  state: CellState,
  ageOf: (finishedAt: number) => number,
): RunRecord[] {
  if (!supports(state.level, 'retention') || state.cache.size === 0) return [];
  const { runs, kept } = rankingOf(state);
  const found: RunRecord[] = [];
  for (const oldestFirst of [runs.map(({ run }) => run), kept.toReversed()])
    for (const run of oldestFirst) {
      if (!hasCachedResults(run)) continue;
      if (ageOf(run.finishedAt) <= CACHED_RESULT_AGE_MAX_MS) break;
      found.push(run);
    }
  return found;
}

function hasCachedResults(run: RunRecord): boolean {
  if (uncachedAt.get(run) === run.revision) return false;
  if (run.modules.some(({ cacheKey }) => cacheKey !== '')) return true;
  uncachedAt.set(run, run.revision);
  return false;
}
