/** Chooses which cache a module restores, following the rules of GitHub's `cache` action. */
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { CacheEntry, RemovedKey } from './table.ts';

/** A cache as reported by the node that stores it. */
export interface SeenCache extends CacheEntry {
  readonly node: NodeId;
  readonly name: string;
}

export interface ChosenCache {
  readonly cache: SeenCache;
  /** Whether the cache matches the primary key exactly. */
  readonly hit: boolean;
  /** All nodes that store the same blob. */
  readonly holders: readonly NodeId[];
}

/**
 * Filters out caches that were deleted after they were saved. A node that was offline may still
 * report them.
 */
export function withoutDeleted<T extends CacheEntry>(
  seen: readonly T[],
  removed: readonly RemovedKey[],
): readonly T[] {
  const removedMs = new Map<string, number>();
  for (const { key, ageMs } of removed)
    removedMs.set(key, Math.min(ageMs, removedMs.get(key) ?? Infinity));
  return seen.filter(({ key, ageMs }) => ageMs < (removedMs.get(key) ?? Infinity));
}

/**
 * Returns the best cache for the first key that has a match. An exact match is preferred, then the
 * newest cache whose key starts with the given key.
 * @param keys The primary key, followed by fallback prefixes.
 * @param self The local node, whose copy is preferred.
 */
export function chooseCache(
  keys: readonly string[],
  seen: readonly SeenCache[],
  self: NodeId,
): ChosenCache | undefined {
  const newest = (fits: (key: string) => boolean): SeenCache | undefined =>
    seen
      .filter(({ key }) => fits(key))
      .toSorted((a, b) => a.ageMs - b.ageMs || (a.cid < b.cid ? -1 : 1))[0];
  for (const wanted of keys) {
    const found = newest((key) => key === wanted) ?? newest((key) => key.startsWith(wanted));
    if (found === undefined) continue;
    const same = seen.filter(({ cid, key }) => cid === found.cid && key === found.key);
    return {
      cache: same.find(({ node }) => node === self) ?? found,
      hit: found.key === keys[0],
      holders: holdersOf(seen, found.cid),
    };
  }
  return undefined;
}

function holdersOf(seen: readonly SeenCache[], cid: Cid): readonly NodeId[] {
  return [...new Set(seen.filter((each) => each.cid === cid).map(({ node }) => node))];
}
