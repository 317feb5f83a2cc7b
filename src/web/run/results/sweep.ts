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

/** Returns the rows that match every word. A word such as `batch=64` must match a whole cell. */
export function filtered({ rows, columns }: Sweep, text: string): readonly Row[] {
  const tests = text
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '')
    .map((word) => {
      const named = columns.find(({ head }) => word.startsWith(`${head.toLowerCase()}=`));
      if (named === undefined)
        return (row: Row) => columns.some(({ cell }) => cell(row).toLowerCase().includes(word));
      const value = word.slice(named.head.length + 1);
      return (row: Row) => named.cell(row).toLowerCase() === value;
    });
  return rows.filter((row) => tests.every((matches) => matches(row)));
}

export function csvOf({ columns }: Sweep, rows: readonly Row[]): string {
  return resultsCsv(columns, rows);
}

/** Returns a label such as `lr=0.01 batch=64`. */
export function labelOf(keys: readonly Column[], row: Row): string {
  return keys.map(({ head, cell }) => `${head}=${cell(row)}`).join(' ');
}

/** Shortens a long fraction to five significant digits. Other text is unchanged. */
export function shortValue(text: string): string {
  if (!/^-?\d*\.\d{6,}(?:e[+-]?\d+)?$/i.test(text)) return text;
  const value = Number(text);
  return String(Math.abs(value) >= 1000 ? Number(value.toFixed(2)) : Number(value.toPrecision(5)));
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
