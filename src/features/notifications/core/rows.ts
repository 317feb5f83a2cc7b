/**
 * Reads and writes the tables that hold the state of notifications. Because they are replicated
 * tables, they need no snapshot format or merge rule of their own.
 */
import type { CellState } from '../../../core/cell/state/state.ts';
import { createRow, deleteRows, type Row } from '../../../core/cell/tables/table.ts';
import { decodeValue, encodeValue, type ValueOf } from '../../../core/cell/tables/values.ts';
import { lastNumber } from '../../../core/cell/state/lineage/run-numbers.ts';

type Written = 'outbox' | 'streaks' | 'burstSummaries' | 'undelivered';

/**
 * These tables change often, so they keep fewer tombstones than others. A forgotten tombstone costs
 * at most a repeated notification after a merge.
 */
const TOMBSTONES_KEPT = 10_000;

/** Rows are immutable, so each is decoded once. */
const decoded = new WeakMap<Row, unknown>();

export function valueOf<Name extends Written | 'receivers'>(table: Name, row: Row): ValueOf<Name> {
  if (!decoded.has(row)) decoded.set(row, decodeValue(table, row.versions[0].value));
  return decoded.get(row) as ValueOf<Name>;
}

/** Returns the value of a key. If a merge left several rows, the one created last is used. */
export function read<Name extends Written>(
  state: CellState,
  table: Name,
  key: string,
): ValueOf<Name> | undefined {
  const row = state.tables[table].rows.get(key)?.at(-1);
  return row && valueOf(table, row);
}

/**
 * Replaces the rows of a key, and keeps their creation time.
 * @param id Determines the ID of the row. If that row was deleted before, nothing is written.
 */
export function write<Name extends Written>(
  state: CellState,
  table: Name,
  key: string,
  value: ValueOf<Name>,
  id = `${state.cellId} ${lastNumber(state)} ${key}`,
): void {
  const at = state.tables[table].rows.get(key)?.[0]?.at ?? state.now;
  createRow(state.tables[table], key, id, encodeValue(table, value), at);
  changed(state, table);
}

export function erase(state: CellState, table: Written, key: string): void {
  if (!state.tables[table].rows.has(key)) return;
  deleteRows(state.tables[table], key);
  changed(state, table);
}

function changed(state: CellState, table: Written): void {
  state.sharedRevision = state.appliedIndex;
  const { tombstones } = state.tables[table];
  for (const id of tombstones) {
    if (tombstones.size <= TOMBSTONES_KEPT) return;
    tombstones.delete(id);
  }
}
