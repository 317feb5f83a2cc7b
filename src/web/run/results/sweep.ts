/** The model behind the Results tab: columns, sort order and the layout of the matrix. */
import {
  columnsOf,
  ordered,
  resultsCsv,
  sweepRows,
  type ResultColumn,
  type ResultRow,
} from '../../../cli/output/result-table.ts';
import type { RunResultsJson } from '../../../http/views/results.ts';

export type Row = ResultRow;
export type Column = ResultColumn;

export interface Sweep {
  /** The modules whose items have results. It is empty if the rows are not items. */
  readonly modules: readonly string[];
  readonly module: string;
  readonly rows: readonly Row[];
  /** All columns, as in `skein runs results`. */
  readonly columns: readonly Column[];
  /** The columns that identify a row. */
  readonly keys: readonly Column[];
  readonly outputs: readonly Column[];
  /** The outputs that contain numbers. */
  readonly metrics: readonly Column[];
  readonly seconds: Column;
}

export interface Order {
  readonly by: Column | undefined;
  readonly isDescending: boolean;
}

/** @param wanted The module to show. The default is the first one that has results. */
export function sweepOf(results: RunResultsJson, wanted: string): Sweep {
  const all = sweepRows(results.rows);
  const modules = [
    ...new Set(all.filter((row) => row.name !== row.module).map((row) => row.module)),
  ];
  const module = modules.includes(wanted) ? wanted : (modules[0] ?? '');
  const rows = module === '' ? all : all.filter((row) => row.module === module);
  const columns = columnsOf(rows, results.itemKeys);
  const keys = columns.filter(({ part }) => part === 'item');
  const outputs = columns.filter(({ part }) => part === 'values');
  return {
    modules,
    module,
    rows,
    columns,
    keys: keys.length > 0 ? keys : [columns[0]!],
    outputs,
    metrics: outputs.filter((column) => rows.some((row) => numberIn(column, row) !== undefined)),
    seconds: columns.at(-1)!,
  };
}

export function numberIn(column: Column, row: Row): number | undefined {
  const text = column.cell(row).trim();
  return text !== '' && Number.isFinite(Number(text)) ? Number(text) : undefined;
}

export function hasSucceeded({ phase }: Row): boolean {
  return phase === 'succeeded' || phase === 'cached';
}

const LOWER_IS_BETTER =
  /loss|err|cost|latency|perplexity|time|seconds|(?:^|[_.-])(?:r?mse|mae|ms)$/i;
const HIGHER_IS_BETTER = /acc|score|f1|auc|precision|recall|reward|throughput/i;

/** Whether a column is first sorted with its largest value on top. This is a guess from its name. */
export function startsDescending({ part, head }: Column): boolean {
  return part === 'values' && !LOWER_IS_BETTER.test(head);
}

/** Returns the order that the URL names. The default is by the output most likely to be the goal. */
export function orderOf({ columns, metrics }: Sweep, sort: string, direction: string): Order {
  const by =
    columns.find(({ head }) => head === sort) ??
    metrics.find(({ head }) => /loss/i.test(head)) ??
    metrics.find(({ head }) => HIGHER_IS_BETTER.test(head)) ??
    metrics[0];
  const isDescending =
    direction === '' ? by !== undefined && startsDescending(by) : direction === 'desc';
  return { by, isDescending };
}

export function sorted(rows: readonly Row[], { by, isDescending }: Order): readonly Row[] {
  return by === undefined ? rows : ordered(rows, by, isDescending);
}

/**
 * Returns the rows that match every word. `batch=64` must match a whole cell, as it is stored or
 * shown, and takes the following words if a cell has them, as in `model=resnet 50`.
 */
export function filtered({ rows, columns }: Sweep, text: string): readonly Row[] {
  const formsOf = (column: Column, row: Row): string[] =>
    [column.cell(row), shortValue(column, rows, row)].map((form) => form.toLowerCase());
  const words = text
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '');
  let matching = rows;
  while (words.length > 0) {
    const word = words[0]!;
    const named = columns.find(({ head }) => word.startsWith(`${head.toLowerCase()}=`));
    if (named === undefined) {
      const has = (form: string): boolean => form.includes(word);
      matching = matching.filter((row) => columns.some((column) => formsOf(column, row).some(has)));
      words.shift();
      continue;
    }
    const cells = new Set(rows.flatMap((row) => formsOf(named, row)));
    const values = words.map((_, at) =>
      words
        .slice(0, at + 1)
        .join(' ')
        .slice(named.head.length + 1),
    );
    const last = Math.max(
      0,
      values.findLastIndex((value) => cells.has(value)),
    );
    matching = matching.filter((row) => formsOf(named, row).includes(values[last]!));
    words.splice(0, last + 1);
  }
  return matching;
}

export function csvOf({ columns }: Sweep, rows: readonly Row[]): string {
  return resultsCsv(columns, rows);
}

/** Returns a label such as `lr=0.01 batch=64`. */
export function labelOf(keys: readonly Column[], row: Row): string {
  return keys.map(({ head, cell }) => `${head}=${cell(row)}`).join(' ');
}

const LONG_FRACTION = /^-?\d*\.\d{6,}(?:e[+-]?\d+)?$/i;
const DIGITS_MIN = 5;
/** More digits would only show the rounding errors of floating-point sums. */
const DIGITS_MAX = 12;
const digitsByColumn = new WeakMap<Column, number>();

/** Returns the fewest significant digits, from `digitsMin` on, that tell the numbers apart. */
export function digitsFor(numbers: readonly number[], digitsMin: number): number {
  const countAt = (digits: number): number =>
    new Set(numbers.map((one) => one.toPrecision(digits))).size;
  const count = countAt(DIGITS_MAX);
  let digits = digitsMin;
  while (countAt(digits) < count) digits++;
  return digits;
}

/**
 * Shortens a long fraction as far as the column's values stay distinct. Other text is unchanged.
 * @param rows All rows of the sweep.
 */
export function shortValue(column: Column, rows: readonly Row[], row: Row): string {
  const text = column.cell(row);
  if (!LONG_FRACTION.test(text)) return text;
  const digits =
    digitsByColumn.get(column) ??
    digitsFor(
      rows.flatMap((one) => numberIn(column, one) ?? []),
      DIGITS_MIN,
    );
  digitsByColumn.set(column, digits);
  const value = Number(text);
  const wholeDigits = Math.trunc(Math.abs(value)).toFixed(0).length;
  return String(Number(value.toPrecision(Math.max(digits, wholeDigits > 3 ? wholeDigits + 2 : 0))));
}

/** Returns a column's distinct values: by size if all are numbers, or else in the order of the rows. */
export function distinct(column: Column, rows: readonly Row[]): string[] {
  const values = [...new Set(rows.map(column.cell))];
  return areNumbers(values) ? values.toSorted((a, b) => Number(a) - Number(b)) : values;
}

export function areNumbers(values: readonly string[]): boolean {
  return values.every((value) => value.trim() !== '' && Number.isFinite(Number(value)));
}

export interface Series {
  /** The values of `Pivot.others` that the rows share. */
  readonly values: readonly string[];
  readonly rows: Row[];
}

/** The rows arranged by one key, with a series for each combination of the other keys. */
export interface Pivot {
  readonly across: Column;
  readonly values: readonly string[];
  /** The other keys that differ between rows. */
  readonly others: readonly Column[];
  readonly series: readonly Series[];
}

export function pivotOf(keys: readonly Column[], rows: readonly Row[], across: Column): Pivot {
  const positions = distinct(across, rows);
  // If the axis identifies each row, as a sample's name does, every series would have one point.
  const others = (positions.length === rows.length ? [] : keys).filter(
    (key) => key !== across && rows.some((row) => key.cell(row) !== key.cell(rows[0]!)),
  );
  const series = new Map<string, Series>();
  for (const row of rows) {
    const values = others.map(({ cell }) => cell(row));
    const id = JSON.stringify(values);
    if (!series.has(id)) series.set(id, { values, rows: [] });
    series.get(id)!.rows.push(row);
  }
  return { across, values: positions, others, series: [...series.values()] };
}
