/**
 * The merge rule of replicated tables. A deletion always wins. Otherwise the version with more
 * writes wins, and the higher id breaks ties. The rule ignores clocks and the rank of cells. The
 * result therefore does not depend on the order of merges, and merging the same copy twice changes
 * nothing.
 */
import { trimTombstones, type Row, type Table, type Version } from './table.ts';

/** Merges the rows and tombstones of `other` into `table`. */
export function mergeTable(table: Table, other: Table): void {
  const { rows, tombstones } = table;
  for (const id of other.tombstones) tombstones.add(id);
  for (const key of new Set([...rows.keys(), ...other.rows.keys()])) {
    const all = [...(rows.get(key) ?? []), ...(other.rows.get(key) ?? [])];
    const live = all.filter(({ id }) => !tombstones.has(id));
    const merged = Array.from(Map.groupBy(live, ({ id }) => id).values(), mergeRow);
    merged.sort((a, b) => a.at - b.at || compare(a.id, b.id));
    if (merged.length === 0) rows.delete(key);
    else rows.set(key, merged);
  }
  trimTombstones(table);
}

/**
 * Merges the copies of one row. A losing version that no other version has replaced is kept as a
 * conflict.
 */
function mergeRow(copies: readonly Row[]): Row {
  const all = copies.flatMap(({ versions }) => versions).sort(byPrecedence);
  const [winner, ...losers] = all as [Version, ...Version[]];
  const seen = new Set([winner.id, ...all.flatMap(({ replaced }) => replaced)]);
  const conflicts: Version[] = [];
  for (const version of losers) {
    if (!seen.has(version.id)) conflicts.push(version);
    seen.add(version.id);
  }
  const at = Math.min(...copies.map((row) => row.at));
  return { id: copies[0]!.id, at, versions: [winner, ...conflicts] };
}

/**
 * Orders versions with the winner first. The value breaks ties, because two versions can share an
 * id but differ in value if two cells applied one write to different rows.
 */
function byPrecedence(a: Version, b: Version): number {
  return b.count - a.count || compare(b.id, a.id) || compare(b.value, a.value);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
