/**
 * Relates the archives of one cache. If an execution cannot have the path that an archive mentions,
 * it builds the cache again, and its node keeps that as a substitute beside the original.
 */
import type { Cid } from '../../core/lib/ids.ts';
import { CACHE_QUERY_TIMEOUT_MS } from './limits.ts';
import type { CacheEntry } from './table.ts';

/**
 * Returns the local archives that are as good as a chosen one, with the latest substitute first.
 * @param all This node's caches, in the order in which they were saved.
 */
export function equivalentsOf(chosen: CacheEntry, all: readonly CacheEntry[]): CacheEntry[] {
  const stored = all.filter(({ key }) => key === chosen.key);
  const original = originalOf(stored.find(({ cid }) => cid === chosen.cid) ?? chosen);
  return [
    ...stored.filter(({ replaces }) => replaces === original).toReversed(),
    ...stored.filter(({ cid, replaces }) => cid === original && replaces === undefined),
  ];
}

/**
 * Returns the other local archives that match the same prefix as an inexact match, newest first.
 * Executions that save under keys of their own have one there for each path.
 * @param keys The primary key, followed by fallback prefixes.
 */
export function otherMatchesOf(
  chosen: CacheEntry,
  keys: readonly string[],
  all: readonly CacheEntry[],
): CacheEntry[] {
  const prefix = keys.find((key) => chosen.key.startsWith(key))!;
  return all
    .filter(
      ({ key, scope }) => scope === chosen.scope && key !== chosen.key && key.startsWith(prefix),
    )
    .toSorted((a, b) => a.ageMs - b.ageMs);
}

function originalOf({ cid, replaces = cid }: CacheEntry): Cid {
  return replaces;
}

/**
 * A substitute counts as older than the cache that it stands in for. Other nodes therefore keep
 * choosing the original, instead of taking turns at replacing each other's archive.
 * @param elapsedMs The time since the original was looked up.
 */
export function substituteFor(
  entry: CacheEntry,
  elapsedMs: number,
): Pick<CacheEntry, 'ageMs' | 'replaces'> {
  const ageMs = Math.round(entry.ageMs + elapsedMs) + CACHE_QUERY_TIMEOUT_MS;
  return { replaces: originalOf(entry), ageMs };
}
