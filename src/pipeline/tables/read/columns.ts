/** Matches the columns that a pipeline names with those of a file. */
import { FOREACH_ITEMS_MAX } from '../../../core/cell/spec/limits.ts';
import { grouped } from '../../../core/text/count.ts';
import { commaList } from '../../../core/text/list.ts';
import { quote } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import { TABLE_CELLS_MAX, TABLE_COLUMNS_MAX, TableProblem, type TableRequest } from './table.ts';
import { ROW_FILES } from '../../../core/cell/spec/lists/rows.ts';
import type { TableColumn } from '../../params/table-spec.ts';

const LISTED_COLUMNS_MAX = 12;

/** Names are compared without regard to case, as in expressions. */
export function columnKey(name: string): string {
  return name.trim().normalize().toLowerCase();
}

export function declaredColumn({ columns }: TableRequest, name: string): TableColumn | undefined {
  return Object.entries(columns).find(([other]) => columnKey(other) === columnKey(name))?.[1];
}

/** Returns the names that the pipeline declares or reads, by `columnKey`. */
export function knownNames({ columns, used }: TableRequest): Map<string, string> {
  return new Map([...used, ...Object.keys(columns)].map((name) => [columnKey(name), name]));
}

/**
 * Checks that a header has each required column, and no name twice.
 * @param where Locates the header, as in " in row 3".
 */
export function checkNames(names: readonly string[], request: TableRequest, where: string): void {
  const keys = new Set(names.map(columnKey));
  const known = knownNames(request);
  const others = names.filter((name) => !known.has(columnKey(name)));
  for (const [key, name] of known) {
    if (keys.has(key) || declaredColumn(request, name)?.required === false) continue;
    const near = suggest(name, others);
    const found =
      near === undefined
        ? `its columns are ${commaList(names.map(quote), LISTED_COLUMNS_MAX)}`
        : `the closest is ${quote(near)}`;
    const hint = name === 'index' ? `; a row's position is in SKEIN_ITEM_INDEX` : '';
    throw new TableProblem(`has no column ${quote(name)}${where}; ${found}${hint}`);
  }
  if (keys.has(ROW_FILES))
    throw new TableProblem(`has a column ${quote(ROW_FILES)}${where}, which is a reserved name`);
  const repeated = names.find((name) => !keys.delete(columnKey(name)));
  if (repeated !== undefined)
    throw new TableProblem(`has two columns named ${quote(repeated)}${where}; rename one`);
}

export function checkSize(rows: number, columns: number): void {
  for (const [count, max, unit] of [
    [rows, FOREACH_ITEMS_MAX, 'rows'],
    [columns, TABLE_COLUMNS_MAX, 'columns'],
    [rows * columns, TABLE_CELLS_MAX, 'cells'],
  ] as const)
    if (count > max) throw new TableProblem(`has more than ${grouped(max)} ${unit}`);
}
