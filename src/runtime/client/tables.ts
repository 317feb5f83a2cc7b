/** Reads the replicated tables for clients. Writes are the requests `put` and `delete`. */
import { featureLevels, supports } from '../../core/cell/spec/level.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { decodeValue } from '../../core/cell/tables/values.ts';
import type { Json } from '../../core/cell/spec/types.ts';
import { isTableName, tableNames, type TableName } from '../../records/tables.ts';
import { SkeinError } from '../../errors.ts';
import type { RowView } from '../api.ts';

export function tablesUnavailable(): SkeinError {
  return new SkeinError(
    'VERSION_MISMATCH',
    `replicated tables need protocol level ${featureLevels.tables}, which the cluster has not reached`,
    { hint: 'Upgrade all nodes, or wait a few seconds if the cluster has just started.' },
  );
}

/** Answers the query `rows`. @param argument `{ table, key? }` */
export function listRows(state: CellState, argument: Json): RowView[] | SkeinError {
  const { table, key } = (argument ?? {}) as { readonly table?: Json; readonly key?: Json };
  if (typeof table !== 'string' || !isTableName(table))
    return new SkeinError(
      'REQUEST_INVALID',
      `there is no table ${JSON.stringify(table)}; tables: ${tableNames.join(', ')}`,
    );
  if (!supports(state.level, 'tables')) return tablesUnavailable();
  const keys = typeof key === 'string' ? [key] : [...state.tables[table].rows.keys()].sort();
  return keys.flatMap((one) => rowViews(state, table, one));
}

function rowViews(state: CellState, table: TableName, key: string): RowView[] {
  return (state.tables[table].rows.get(key) ?? []).map(({ id, at, versions }) => {
    const [value, ...conflicts] = versions.map((one) => decodeValue(table, one.value) as Json);
    return { table, key, id, createdAt: at, value: value!, conflicts };
  });
}
