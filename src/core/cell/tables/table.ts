/**
 * One replicated table. Every row has an id that is derived from the write that created it, and a
 * deletion leaves that id behind as a tombstone. `merge.ts` combines two copies of a table.
 */
import { Hasher } from '../../lib/hash.ts';
import { ROW_HISTORY_MAX, TOMBSTONES_MAX } from '../spec/limits.ts';

/** The value of a row after one write. */
export interface Version {
  /** Identifies the write. */
  readonly id: string;
  /** The number of writes that led to this version, including its own. */
  readonly count: number;
  /** The fields of the value as JSON text (`values.ts`). */
  readonly value: string;
  /** The ids of the latest versions that this one replaced. */
  readonly replaced: readonly string[];
}

export interface Row {
  readonly id: string;
  /**
   * When the row was created, in wall-clock ms. It orders the rows of a key, but never decides
   * which rows survive a merge.
   */
  readonly at: number;
  /** The first version is the current one. Any others are conflicting edits that a merge found. */
  readonly versions: readonly [Version, ...Version[]];
}

/** A write to a row. `row` is its id, or '' for the only row of the key or a new one. */
export interface RowWrite {
  readonly key: string;
  readonly row: string;
  readonly value: string;
  readonly write: string;
}

export interface Table {
  /** Rows by key, oldest first. A key has several rows when partitioned cells each created one. */
  readonly rows: Map<string, readonly Row[]>;
  /** The ids of deleted rows, oldest first. */
  readonly tombstones: Set<string>;
}

export function emptyTable(): Table {
  return { rows: new Map(), tombstones: new Set() };
}

export function isEmpty({ rows, tombstones }: Table): boolean {
  return rows.size + tombstones.size === 0;
}

/**
 * Returns the id of a row version as 16 hex digits. The same write gives the same id in every cell
 * that applies it.
 */
function idOf(write: string, count: number): string {
  return new Hasher().text(write).number(count).hex().slice(0, 16);
}

export function newRow(write: string, value: string, at: number): Row {
  const id = idOf(write, 1);
  return { id, at, versions: [{ id, count: 1, value, replaced: [] }] };
}

/**
 * Creates a row that replaces all existing rows of its key. The new id also depends on the ids of
 * the replaced rows. A write that is resent across a partition may replace different rows on each
 * side, and deleting one side's row must not delete the other side's writes too.
 */
export function createRow(
  table: Table,
  key: string,
  write: string,
  value: string,
  at: number,
): void {
  const replaced = (table.rows.get(key) ?? []).map(({ id }) => id);
  const row = newRow([write, ...replaced].join(' '), value, at);
  if (table.tombstones.has(row.id)) return;
  deleteRows(table, key);
  table.rows.set(key, [row]);
}

/** Gives a row a new value, which also resolves its conflicts. */
export function editRow(table: Table, key: string, row: Row, write: string, value: string): void {
  const count = row.versions[0].count + 1;
  const replaced = [
    ...row.versions.flatMap((version) => version.replaced),
    ...row.versions.map(({ id }) => id),
  ];
  const version = {
    id: idOf(write, count),
    count,
    value,
    replaced: [...new Set(replaced)].slice(-ROW_HISTORY_MAX),
  };
  const edit = (other: Row): Row => (other === row ? { ...row, versions: [version] } : other);
  table.rows.set(key, table.rows.get(key)!.map(edit));
}

/** Deletes the rows of a key, or only the one with the given id. */
export function deleteRows(table: Table, key: string, only?: string): void {
  const rows = table.rows.get(key) ?? [];
  const kept = rows.filter(({ id }) => only !== undefined && id !== only);
  for (const row of rows) if (!kept.includes(row)) table.tombstones.add(row.id);
  if (kept.length === 0) table.rows.delete(key);
  else table.rows.set(key, kept);
  trimTombstones(table);
}

export function trimTombstones({ tombstones }: Table): void {
  for (const id of tombstones) {
    if (tombstones.size <= TOMBSTONES_MAX) return;
    tombstones.delete(id);
  }
}
