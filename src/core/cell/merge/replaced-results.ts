/** Keeps cached results replaced when a merge discards one of the two records of a run. */
import { forgetResult, giveKey } from '../rules/reuse/cache.ts';
import { splitKey } from '../state/cache/result-cache.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { keepEpoch } from '../state/cache/epochs.ts';
import { pairs } from './pairs.ts';

/**
 * A key moves to the last module that used it, so the discarded record may have the only key of an
 * epoch. Its work then has no valid result in this cell.
 */
export function keepReplacements(state: CellState, kept: RunRecord, discarded: RunRecord): void {
  const { cache } = state;
  const lost = discarded.modules.filter(({ cacheKey }) => cache.markerFor(cacheKey) !== '');
  if (lost.length === 0) return;
  const works = new Set(lost.map(({ cacheKey }) => splitKey(cacheKey).work));
  for (const [key, module] of cache) if (works.has(splitKey(key).work)) forgetResult(state, module);
  // The markers also hide old results in the runs that are imported later.
  for (const template of new Set(lost.map((module) => module.template)))
    for (const [module, { cacheKey }] of pairs(kept, discarded, template)) {
      const marker = cache.markerFor(cacheKey);
      if (marker !== '' && module.phase === 'succeeded' && module.cacheKey === '')
        giveKey(state, module, marker);
    }
  for (const { cacheKey } of lost) keepEpoch(state, cacheKey);
}
