/** Decides when cached results expire, and which runs and files they retain until then. */
import type { LogIndex } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { rankingOf } from './series.ts';
import { cacheAgeOf, hasCacheAge } from './settings.ts';

/** Whether each run had cached results at a revision, so that its modules are not scanned again. */
const scans = new WeakMap<RunRecord, { revision: LogIndex; hasResults: boolean }>();

/**
 * Returns the finished runs whose results must leave the cache. A key moves to the module that
 * reuses it, so the age of its run is the time since its last use.
 */
export function withExpiredResults(
  state: CellState,
  ageOf: (finishedAt: number) => number,
): RunRecord[] {
  if (state.cache.size === 0) return [];
  const { runs, kept } = rankingOf(state);
  const found: RunRecord[] = [];
  for (const oldestFirst of [runs.map(({ run }) => run), kept.toReversed()]) {
    // The runs get younger, so none of the rest is older than this.
    let ageMs = Infinity;
    for (const run of oldestFirst) {
      const cacheAgeMs = cacheAgeOf(state, run);
      if (ageMs <= cacheAgeMs || !hasCachedResultsMemoised(run)) continue;
      ageMs = ageOf(run.finishedAt);
      if (ageMs > cacheAgeMs) found.push(run);
    }
  }
  return found;
}

/** Whether the leader must retain a run beyond its `age`, because its record holds cached results. */
export function isRetainedForCache(state: CellState, run: RunRecord): boolean {
  return hasCacheAge(state, run) && hasCachedResultsMemoised(run);
}

/** Whether the artifacts of a run's cached results last as long as those results. */
export function retainsCachedFiles(state: CellState, run: RunRecord): boolean {
  return hasCacheAge(state, run) && !mutant(state.hooks, 'cached-files-expire');
}

export function hasCachedResults({ modules }: RunRecord): boolean {
  return modules.some(({ cacheKey }) => cacheKey !== '');
}

/** The reducer must not use this, because one log entry can change a run several times. */
function hasCachedResultsMemoised(run: RunRecord): boolean {
  const known = scans.get(run);
  if (known?.revision === run.revision) return known.hasResults;
  const hasResults = hasCachedResults(run);
  scans.set(run, { revision: run.revision, hasResults });
  return hasResults;
}
