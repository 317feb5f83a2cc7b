/**
 * Finds the runs that have summaries in several segments. If both sides of a partition have fired a
 * run, its summaries have different times, so a search does not see them side by side.
 */
import type { HistorySegment } from '../core/segments.ts';
import type { Flow } from '../../../runtime/flow.ts';
import { byPrecedence, type IndexEntry } from './format.ts';

/** For each key that several summaries have, the one that counts. */
export type Winners = ReadonlyMap<string, IndexEntry>;

/** This many digits of a key fit into a number. */
const PREFIX_DIGITS = 13;

/** It reads each index twice, so that a key that occurs once takes only a number's memory. */
export function* winnersOf(
  segments: readonly HistorySegment[],
  entriesOf: (segment: HistorySegment) => Flow<IndexEntry[] | Error>,
): Flow<Winners | Error> {
  const winners = new Map<string, IndexEntry>();
  if (segments.length < 2) return winners;
  const prefixes: number[] = [];
  for (const segment of segments) {
    const entries = yield* entriesOf(segment);
    if (entries instanceof Error) return entries;
    for (const { keys } of entries) prefixes.push(...keys.map(prefixOf));
  }
  const sorted = Float64Array.from(prefixes).sort();
  const repeated = new Set(sorted.filter((prefix, at) => prefix === sorted[at - 1]));
  for (const segment of repeated.size === 0 ? [] : segments) {
    const entries = yield* entriesOf(segment);
    if (entries instanceof Error) return entries;
    for (const entry of entries)
      for (const key of entry.keys)
        if (repeated.has(prefixOf(key)) && outranks(entry, winners.get(key)))
          winners.set(key, entry);
  }
  return winners;
}

function prefixOf(key: string): number {
  return Number.parseInt(key.slice(0, PREFIX_DIGITS), 16);
}

function outranks(entry: IndexEntry, rival: IndexEntry | undefined): boolean {
  return (
    rival === undefined || (byPrecedence(entry, rival) || entry.submittedAt - rival.submittedAt) < 0
  );
}
