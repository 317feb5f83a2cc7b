/**
 * Formats tables as kubectl does: upper-case headings, three spaces between columns, and no
 * borders.
 */
import { shortSpan } from '../../core/text/duration.ts';
import { widthOf } from '../../terminal/layout-libraries.ts';
import type { TerminalOutput } from '../../terminal/output.ts';
import { sanitize } from '../../terminal/sanitize.ts';
import { wrap } from './wrap.ts';

export interface Column<T> {
  readonly head: string;
  readonly cell: (row: T) => string;
  /** Whether the column is shown only with `-o wide`. */
  readonly wide?: boolean;
  /** How the column gives way on a terminal that is too narrow. By default it stays. */
  readonly narrow?: {
    /** Columns with lower numbers give way first. */
    readonly order: number;
    /** Whether its cells move to a line below their rows. By default they are omitted. */
    readonly moves?: boolean;
  };
}

const GAP = '   ';
const INDENT = '  ';

/** A column's heading, followed by its cells. */
interface Laid<T> {
  readonly column: Column<T>;
  readonly cells: readonly string[];
  readonly width: number;
}

/**
 * @param widthMax The width of the terminal. Columns give way as their `narrow` says until the rest
 * fits, except with `-o wide`.
 */
export function table<T>(
  rows: readonly T[],
  columns: readonly Column<T>[],
  wide: boolean,
  widthMax = Infinity,
): string {
  const all = columns
    .filter((column) => wide || column.wide !== true)
    .map((column) => layOut(column, rows));
  const shown = wide ? all : fitting(all, widthMax);
  const below = all.filter((each) => !shown.includes(each) && each.column.narrow?.moves === true);
  const lineAt = (at: number): string =>
    shown
      .map(({ cells, width }) => padded(cells[at] || '-', width))
      .join(GAP)
      .trimEnd();
  const linesBelow = (at: number): string[] =>
    below
      .filter(({ cells }) => cells[at] !== '')
      .flatMap(({ column, cells }) =>
        wrap(`${column.head.toLowerCase()}: ${cells[at]}`, widthMax, INDENT),
      );
  const body = rows.flatMap((_row, at) => [lineAt(at + 1), ...linesBelow(at + 1)]);
  return [lineAt(0), ...body].join('\n');
}

function layOut<T>(column: Column<T>, rows: readonly T[]): Laid<T> {
  // Cells are sanitised before they are measured, and newlines are replaced so that a cell cannot
  // fake a row.
  const cells = rows.map((row) => sanitize(column.cell(row)).replaceAll(/[\t\n]/g, ' '));
  cells.unshift(column.head);
  return { column, cells, width: cells.reduce((most, cell) => Math.max(most, widthOf(cell)), 1) };
}

function padded(cell: string, width: number): string {
  return cell + ' '.repeat(width - widthOf(cell));
}

/** Returns the columns that stay in the table. */
function fitting<T>(all: readonly Laid<T>[], widthMax: number): readonly Laid<T>[] {
  const candidates = all
    .filter(({ column }) => column.narrow !== undefined)
    .sort((a, b) => a.column.narrow!.order - b.column.narrow!.order);
  let shown = all;
  for (const candidate of candidates) {
    if (shown.reduce((sum, { width }) => sum + GAP.length + width, -GAP.length) <= widthMax) break;
    shown = shown.filter((each) => each !== candidate);
  }
  return shown;
}

/** Returns the width that tables must fit. Programs that read a pipe get all columns. */
export function tableWidth({ isTTY, columns }: TerminalOutput): number {
  return isTTY ? columns : Infinity;
}

/** Formats how long ago a time of the API was, or returns '' if it is unknown. */
export function ageCell(time: string | null, now: number): string {
  return time === null ? '' : shortSpan(now - Date.parse(time));
}
