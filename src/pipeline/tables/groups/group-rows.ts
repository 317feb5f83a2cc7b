/**
 * Turns the rows of a table into the items of a module with `group-by`. An item has the cell of each
 * column of `group-by`, and a list of cells for every other column. It holds nothing about other
 * groups, so they do not affect its cache key.
 */
import { GROUP_ROWS_MAX } from '../../../core/cell/spec/limits.ts';
import { cellsOf, filesOfRow, ROW_FILES } from '../../../core/cell/spec/lists/rows.ts';
import type { Json } from '../../../core/cell/spec/types.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { own } from '../../../core/lib/own.ts';
import { grouped } from '../../../core/text/count.ts';
import { SkeinError } from '../../../errors.ts';
import { GROUP_FILES_MAX } from '../../limits.ts';
import { fileColumnsOf, type TableSpec } from '../../params/table-spec.ts';
import { quote } from '../../text/problems.ts';
import type { TableItems } from '../../fields/module/field.ts';
import { columnKey } from '../read/columns.ts';

type Row = Readonly<Record<string, Json>>;

export interface Grouping {
  readonly module: string;
  readonly param: string;
  readonly spec: TableSpec;
  /** The columns as `group-by` spells them. */
  readonly groupBy: readonly string[];
}

/**
 * Returns the groups in the order of their first rows.
 * @throws SkeinError PARAM_INVALID
 */
export function groupRows(table: TableItems, grouping: Grouping): TableItems {
  const { spec, groupBy } = grouping;
  const known = [...table.columns, ...Object.keys(spec.columns)];
  const spelled = (name: string): string =>
    known.find((column) => columnKey(column) === columnKey(name)) ?? name;
  const by = [...new Set(groupBy.map(spelled))];
  const groups = new Map<string, { readonly index: number; readonly rows: Row[] }>();
  const ofRows: number[] = [];
  for (const [at, row] of (table.values as readonly Row[]).entries()) {
    checkKey(row, at, by, grouping);
    const key = JSON.stringify(by.map((column) => row[column]));
    const group = getOrCreate(groups, key, () => ({ index: groups.size, rows: [] }));
    group.rows.push(row);
    ofRows.push(group.index);
  }
  const values = Array.from(groups.values(), ({ rows }) => {
    const item = itemOf(rows, by, fileColumnsOf(spec));
    checkSize(item, rows.length, by, grouping);
    return item;
  });
  // Items are named after their first columns.
  return { values, columns: [...new Set([...by, ...table.columns])], groups: { by, ofRows } };
}

function itemOf(rows: readonly Row[], by: readonly string[], fileColumns: readonly string[]): Row {
  const first = rows[0]!;
  const valueOf = (column: string): Json => {
    if (by.includes(column)) return first[column]!;
    const cells = rows.map((row) => row[column]!);
    const hasNoFiles = fileColumns.includes(column) && cells.every((cell) => cell === null);
    return hasNoFiles ? [] : cells;
  };
  const columns = Object.keys(cellsOf(first) as Row);
  const item = Object.fromEntries(columns.map((column) => [column, valueOf(column)]));
  if (fileColumns.length === 0) return item;

  const files: Record<string, Json> = {};
  for (const column of fileColumns) {
    const stored = rows.map((row) => own(row[ROW_FILES] as Row, column));
    const byRow = stored.flatMap((file, at) => (file === undefined ? [] : [[at, file] as const]));
    if (byRow.length === 0) continue;
    files[column] = by.includes(column) ? stored[0]! : Object.fromEntries(byRow);
  }
  return { ...item, [ROW_FILES]: files };
}

/** Merged cells of a spreadsheet are saved as empty ones, which would join unrelated rows. */
function checkKey(row: Row, at: number, by: readonly string[], grouping: Grouping): void {
  for (const column of by) {
    const isOptional = own(grouping.spec.columns, column)?.required === false;
    if (isOptional || (row[column] ?? '') !== '') continue;
    refuse(
      grouping,
      `column ${quote(column)} is empty in data row ${at + 1}`,
      'Fill it in on every row. To group the empty cells, declare the column with `required: false`.',
    );
  }
}

function checkSize(item: Row, rowCount: number, by: readonly string[], grouping: Grouping): void {
  for (const [count, max, unit] of [
    [rowCount, GROUP_ROWS_MAX, 'rows'],
    [filesOfRow(item).length, GROUP_FILES_MAX, 'files'],
  ] as const) {
    if (count <= max) continue;
    const name = by.map((column) => item[column] as string | number).join(', ');
    refuse(
      grouping,
      `group ${quote(name)} has ${grouped(count)} ${unit}, and the limit is ${grouped(max)}`,
      'Add a column to `group-by` that makes the groups smaller.',
    );
  }
}

function refuse({ module, param }: Grouping, why: string, hint: string): never {
  const message = `parameter ${quote(param)}: module ${quote(module)} cannot group the rows: ${why}`;
  throw new SkeinError('PARAM_INVALID', message, {
    hint,
    problems: [{ param, message, hint: '' }],
  });
}
