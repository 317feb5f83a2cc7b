/** Decides which tested columns of a table that a module wrote hold only TRUE and FALSE. */
import { isRecord } from '../../../../records/json.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { booleanWordOf, pendingColumns } from '../../spec/lists/cell-conversions.ts';
import type { Json, ModuleSpec } from '../../spec/types.ts';
import type { RunRecord } from '../state.ts';
import { isProblem, listFor } from './value-lists.ts';

/** Memoises `textColumns`, because every row of a table needs them. */
const textColumnsByRows = new WeakMap<readonly Json[], ReadonlySet<string>>();

/**
 * Returns the columns, in lower case, whose pending conversions take effect.
 * @param writer The position of the table's module, if `reader` belongs to another run.
 */
export function booleanColumnsOf(
  run: RunRecord,
  reader: ModuleSpec,
  writer?: number,
): readonly string[] {
  const source = reader.foreach?.source;
  if (source?.type !== 'value') return [];
  const pending = pendingColumns(reader);
  if (pending.length === 0) return [];
  const list = listFor(run, reader, { ...source, module: writer ?? source.module });
  if (isProblem(list)) return [];
  const withText = getOrCreate(textColumnsByRows, list.values, () => textColumns(list.values));
  return pending.filter((column) => !withText.has(column));
}

/** Returns the columns that have any text other than TRUE and FALSE. */
function textColumns(rows: readonly Json[]): ReadonlySet<string> {
  const columns = new Set<string>();
  for (const row of rows) {
    if (!isRecord(row)) continue;
    for (const [name, cell] of Object.entries(row))
      if (typeof cell === 'string' && cell !== '' && booleanWordOf(cell) === undefined)
        columns.add(name.toLowerCase());
  }
  return columns;
}
