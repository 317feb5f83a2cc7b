/** Reads the replicated tables for clients. Writes are the requests `put` and `delete`. */
import type { CellState } from '../../core/cell/state/state.ts';
import { decodeValue } from '../../core/cell/tables/values.ts';
import type { Json } from '../../core/cell/spec/types.ts';
import { isTableName, tableNames, type TableName } from '../../records/tables.ts';
import { SkeinError } from '../../errors.ts';
import type { RowView } from '../api.ts';

export interface RowFilter {
  readonly table: string;
  readonly key?: string | null;
}

/** Answers the query `rows`. */
export function listRows(state: CellState, { table, key }: RowFilter): RowView[] | SkeinError {
  if (!isTableName(table))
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
