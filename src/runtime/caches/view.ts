/** Builds the user-facing list of caches, with one entry per cache that lists all its nodes. */
import type { CacheView } from '../api.ts';
import type { SeenCache } from './choose.ts';

/**
 * Combines the caches that nodes reported into one entry per cache, newest first.
 * @param now The current wall time in milliseconds.
 */
export function cacheViews(seen: readonly SeenCache[], now: number): readonly CacheView[] {
  const views = new Map<string, CacheView>();
  for (const { key, scope, cid, about, size, ageMs, name } of seen) {
    const place = `${cid} ${scope} ${key}`;
    const nodes = [...(views.get(place)?.nodes ?? []), name].toSorted();
    const keptAt = Math.max(views.get(place)?.keptAt ?? 0, now - ageMs);
    views.set(place, { key, about, size, keptAt, nodes });
  }
  return [...views.values()].toSorted((a, b) => b.keptAt - a.keptAt);
}
