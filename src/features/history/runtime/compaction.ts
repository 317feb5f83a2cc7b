/** Decides which segments are combined or dropped, and which rows remain. */
import type { HistorySegment } from '../core/segments.ts';
import { byPrecedence, rowBytes, type Row } from './format.ts';
import { COMPACT_SEGMENTS, HISTORY_BYTES_MAX, SEGMENT_BYTES_MAX } from './limits.ts';

/** A segment of at least this size is not combined with others. */
const LARGE_BYTES = SEGMENT_BYTES_MAX / 2;

/**
 * Returns small segments to combine, or none. Only those of a similar size are combined, so that
 * each summary is rewritten at most a few times.
 */
export function compactable(segments: readonly HistorySegment[]): HistorySegment[] {
  const small = segments.filter(({ size }) => size < LARGE_BYTES).sort((a, b) => a.to - b.to);
  const tiers = Map.groupBy(small, ({ size }) => {
    let tier = 0;
    for (let bound = LARGE_BYTES / COMPACT_SEGMENTS; size < bound; bound /= COMPACT_SEGMENTS)
      tier++;
    return tier;
  });
  for (const tier of tiers.values()) {
    let bytes = 0;
    for (const [at, { size }] of tier.entries()) {
      bytes += size;
      if (at + 1 === COMPACT_SEGMENTS || bytes >= LARGE_BYTES) return tier.slice(0, at + 1);
    }
  }
  return [];
}

/** Returns the oldest segments, without which the others are within the limit on their size. */
export function excess(segments: readonly HistorySegment[]): HistorySegment[] {
  let bytes = 0;
  return segments
    .toSorted((a, b) => b.finishedAt - a.finishedAt)
    .filter(({ size }) => (bytes += size) > HISTORY_BYTES_MAX);
}

/** Returns the summary that counts for each run, with the keys of all its summaries. */
export function distinctRows(rows: readonly Row[]): Row[] {
  const distinct: Row[] = [];
  const positions = new Map<string, number>();
  for (const row of rows.toSorted(byPrecedence)) {
    const at = row.keys.map((key) => positions.get(key)).find((one) => one !== undefined);
    const kept = at === undefined ? undefined : distinct[at]!;
    if (kept === undefined) distinct.push(row);
    else distinct[at!] = { ...kept, keys: [...new Set([...kept.keys, ...row.keys])] };
    for (const key of row.keys) positions.set(key, at ?? distinct.length - 1);
  }
  return distinct;
}

/** Splits rows into groups that each fit into a segment. */
export function* groupsOf(rows: Iterable<Row>): Generator<Row[]> {
  let group: Row[] = [];
  let bytes = 0;
  for (const row of rows) {
    group.push(row);
    bytes += rowBytes(row);
    if (bytes < SEGMENT_BYTES_MAX) continue;
    yield group;
    [group, bytes] = [[], 0];
  }
  if (group.length > 0) yield group;
}
