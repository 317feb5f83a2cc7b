/** Rows of which a merge keeps the copy that was written last. The row's ID is its key. */
import type { TableName } from '../../../records/tables.ts';
import type { TableState } from './combined.ts';
import { encodeValue, type ValueOf } from './values.ts';

/**
 * Replaces a row. Its count of writes is the time, unless the clock has gone back. All versions have
 * the same ID, so a merge leaves no conflict. Read the row with `copiesAt`.
 */
export function storeLatest<Name extends TableName>(
  state: TableState,
  table: Name,
  key: string,
  value: ValueOf<Name>,
  wall: number,
): void {
  const { rows } = state.tables[table];
  const count = Math.max(wall, (rows.get(key)?.[0]?.versions[0].count ?? 0) + 1);
  const version = { id: '', count, value: encodeValue(table, value), replaced: [] };
  rows.set(key, [{ id: key, at: 0, versions: [version] }]);
  state.sharedRevision = state.appliedIndex;
}
