/**
 * Keeps the limits of secrets through a merge. An admin limits a name, but the limit is stored in one
 * row, and the other side may have deleted that row or created another, perhaps with the same value.
 * Each remaining row of the name therefore gets the limit as a conflicting version.
 */
import { mergeTable } from '../tables/merge.ts';
import type { Row, Table, Version } from '../tables/table.ts';
import { decodeValue, encodeValue } from '../tables/values.ts';
import { commonLimit, limitOfVersion } from './limits.ts';

/** Merges `other` into `table`. */
export function mergeSecrets(table: Table, other: Table): void {
  const overlooked = [overlookedBy(other, table), overlookedBy(table, other)];
  mergeTable(table, other);
  for (const [name, rows] of table.rows) {
    const versions = [
      ...rows.flatMap((row) => row.versions),
      ...overlooked.flatMap((side) => side.get(name) ?? []),
    ];
    table.rows.set(
      name,
      rows.map((row) => narrowed(row, versions)),
    );
  }
}

/**
 * Records the versions that a deletion is about to remove, so that their limits do not return from
 * an older copy of the table.
 * @param only The ID of a row, or '' for all rows of the name.
 */
export function buryLimits({ rows, tombstones }: Table, name: string, only: string): void {
  for (const row of rows.get(name) ?? [])
    if (only === '' || row.id === only)
      for (const id of historyOf(row)) tombstones.add(tombstoneOf(id));
}

/** The prefix is needed because a row has the same ID as its first version. */
function tombstoneOf(version: string): string {
  return `v${version}`;
}

function historyOf({ versions }: Row): string[] {
  return versions.flatMap(({ id, replaced }) => [id, ...replaced]);
}

/** Returns, by name, the versions in `copy` whose rows a table has deleted without knowing them. */
function overlookedBy({ tombstones }: Table, copy: Table): Map<string, Version[]> {
  const unknown = ({ id, versions }: Row): Version[] =>
    tombstones.has(id) ? versions.filter((one) => !tombstones.has(tombstoneOf(one.id))) : [];
  return new Map(Array.from(copy.rows, ([name, rows]) => [name, rows.flatMap(unknown)]));
}

/** Adds the limits that narrow a row's own, unless a write to the row has already replaced them. */
function narrowed(row: Row, versions: readonly Version[]): Row {
  const known = new Set(historyOf(row));
  const own = commonLimit(row.versions);
  const added: Version[] = [];
  for (const version of versions) {
    const limit = limitOfVersion(version);
    if (limit === undefined || known.has(version.id)) continue;
    if (own?.every((trigger) => limit.includes(trigger))) continue;
    known.add(version.id);
    // A removed value must not return, and a version with the count 0 never wins a merge.
    const { sealed } = decodeValue('secrets', row.versions[0].value)!;
    const value = encodeValue('secrets', { ...decodeValue('secrets', version.value)!, sealed });
    added.push({ id: version.id, count: 0, value, replaced: [] });
  }
  // This is the order of `mergeTable`, so that repeating the merge changes nothing.
  const [current, ...conflicts] = [...row.versions, ...added];
  conflicts.sort((a, b) => b.count - a.count || (a.id < b.id ? 1 : -1));
  return { ...row, versions: [current, ...conflicts] };
}
