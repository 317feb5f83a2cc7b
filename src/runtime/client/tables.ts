/** Reads the replicated tables for clients. Writes are the requests `put` and `delete`. */
import type { CellState } from '../../core/cell/state.ts';
import { decodeValue } from '../../core/cell/tables/values.ts';
import type { Json } from '../../core/cell/types.ts';
import { isTableName, tableNames, type TableName } from '../../records/tables.ts';
import { SkeinError } from '../../errors.ts';

export interface RowView {
  readonly table: string;
  readonly key: string;
  /** Tells rows apart that have the same key, because two sides of a partition each created one. */
  readonly id: string;
  /** Wall ms; 0 if the row was migrated from a version that did not record it. */
  readonly createdAt: number;
  readonly value: Json;
  /** The values of concurrent edits that lost a merge. The next write clears them. */
  readonly conflicts: readonly Json[];
}

/** Answers the query `rows`. @param argument `{ table, key? }` */
export function listRows(state: CellState, argument: Json): RowView[] | SkeinError {
  const { table, key } = (argument ?? {}) as { readonly table?: Json; readonly key?: Json };
  if (typeof table !== 'string' || !isTableName(table))
    return new SkeinError(
      'REQUEST_INVALID',
      `there is no table ${JSON.stringify(table)}; tables: ${tableNames.join(', ')}`,
    );
  const keys = typeof key === 'string' ? [key] : [...state.tables[table].rows.keys()].sort();
  return keys.flatMap((one) => rowViews(state, table, one));
}

function rowViews(state: CellState, table: TableName, key: string): RowView[] {
  return (state.tables[table].rows.get(key) ?? []).map(({ id, at, versions }) => {
    const [value, ...conflicts] = versions.map((one) => decodeValue(table, one.value) as Json);
    return { table, key, id, createdAt: at, value: value!, conflicts };
  });
}
