/**
 * The table `expiredResults`, from which a cache miss is explained. A result usually expires together
 * with its run, and nothing else would then show that it has existed.
 */
import { EXPIRED_RESULTS_MAX } from '../../../records/limits.ts';
import type { ResultExpiry } from '../../../records/retention.ts';
import { trimOldest } from '../../lib/collections/trim-oldest.ts';
import { Hasher } from '../../lib/hash.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state/state.ts';
import { copiesAt, storeCombined } from '../tables/combined.ts';
import { cacheAgeOf } from './settings.ts';

/** Records that the cached results of a run expire now. The items of a module share one row. */
export function recordExpiry(state: CellState, run: RunRecord): void {
  const cached = run.modules.filter(({ cacheKey }) => cacheKey !== '');
  const templates = [...new Set(cached.map(({ template }) => template))];
  const expiry = {
    usedAt: Math.ceil(run.finishedAt),
    expiredAt: Math.floor(state.now),
    cacheAgeMs: cacheAgeOf(state, run),
  };
  const { rows } = state.tables.expiredResults;
  for (const template of templates.slice(0, EXPIRED_RESULTS_MAX)) {
    const key = expiryKey(run, template);
    const copies = copiesAt(state, 'expiredResults', key);
    if (copies.some(({ usedAt }) => usedAt > expiry.usedAt)) continue;
    rows.delete(key);
    storeCombined(state, 'expiredResults', key, expiry);
  }
  trimOldest(rows, EXPIRED_RESULTS_MAX);
}

/** Returns the latest expiry of a module's results, if it happened before the module started. */
export function expiryBefore(state: CellState, module: ModuleRecord): ResultExpiry | undefined {
  const lookedUpAt = module.startedAt || state.now;
  // A merge leaves one copy for each side.
  return copiesAt(state, 'expiredResults', expiryKey(module.run, module.template))
    .filter(({ expiredAt }) => expiredAt <= lookedUpAt)
    .sort((a, b) => b.usedAt - a.usedAt)[0];
}

function expiryKey({ spec }: RunRecord, template: number): string {
  return new Hasher().text(spec.name).text(spec.modules[template]!.name).hex();
}
