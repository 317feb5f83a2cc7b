/**
 * Finds the header of a second sheet among the data, where it would run as an item.
 *
 * A value may also be the name of a column, so a row is refused only if it evidently repeats the
 * header. A row that merely resembles a header stays data, and a warning quotes it.
 */
import { booleanWordOf } from '../../../core/cell/spec/lists/cell-conversions.ts';
import { columnKey } from './columns.ts';
import { isNumber, NO_VALUE } from './numbers.ts';
import {
  hasDigit,
  looseKey,
  positionsOf,
  seriesOf,
  shapeOf,
  sharedNames,
  splitCells,
  type Positions,
} from './resemblance.ts';
import { quoteRow, quoteRows, valuesOf } from './row-text.ts';
import { TableProblem, type GridRow } from './table.ts';

/** A row is compared with this many rows above and below it. */
const COMPARED_ROWS_MAX = 8;
const FILE_NAME = /\w\.[a-z][a-z\d]{1,6}$/;

/** A row of the table's body, with the rows around it. */
interface Surroundings {
  readonly number: number;
  readonly cells: readonly string[];
  readonly earlier: readonly GridRow[];
  readonly next: GridRow | undefined;
  readonly later: readonly GridRow[];
  readonly positions: Positions;
}

/** Refuses a header among the rows of data, and returns a warning if rows only resemble one. */
export function checkSecondHeaders(header: GridRow, body: readonly GridRow[]): string[] {
  const positions = positionsOf(header);
  const keys = header.cells.map(columnKey);
  const doubtful: GridRow[] = [];
  for (const [at, row] of body.entries()) {
    const startsAlike = keys.every((key, column) => key === columnKey(row.cells[column] ?? ''));
    if (startsAlike && valuesOf(row).length === valuesOf(header).length)
      throw new TableProblem(`repeats its header in row ${row.number}; remove that row`);
    if (startsAlike) throw secondHeaderProblem(header, row);
    const kind = classify({
      number: row.number,
      cells: splitCells(row),
      earlier: body.slice(Math.max(0, at - COMPARED_ROWS_MAX), at),
      next: body[at + 1],
      later: body.slice(at + 1, at + 1 + COMPARED_ROWS_MAX),
      positions,
    });
    if (kind === 'header') throw secondHeaderProblem(header, row);
    if (kind === 'doubtful') doubtful.push(row);
  }
  const [first, ...others] = doubtful;
  if (first === undefined) return [];
  const more = others.length > 0 ? `; also check ${quoteRows(others)}` : '';
  return [
    `has ${quoteRow(first)} in row ${first.number}, which is read as data but resembles a header; if it is one, remove it and check the columns below it${more}`,
  ];
}

function classify(row: Surroundings): 'header' | 'doubtful' | 'data' {
  const { cells, positions } = row;
  const shared = sharedNames(cells, positions).size;
  if (shared > 1 && (shared === valuesOf(row).length || shared === positions.size)) return 'header';
  if (cells.some((_, column) => isEvidentValue(row, column))) {
    // A column may have a name such as `Na` or `2024`.
    const inPlace = filledColumns(row).filter((column) => homeOf(row, column) === column);
    return inPlace.length > 1 ? 'doubtful' : 'data';
  }
  // One shared name proves nothing: a table of fields may list a field that is called `name`.
  if (shared > 1 && isChangedHeader(row)) return 'header';
  return shared > 1 || resemblesHeader(row) ? 'doubtful' : 'data';
}

/** Whether the rows around it confirm that a row with only some of the header's names is a header. */
function isChangedHeader(row: Surroundings): boolean {
  const { cells, earlier, next, positions } = row;
  const previous = earlier.at(-1);
  if (previous === undefined || next === undefined) return false;
  const filled = filledColumns(row);
  // A name that its column repeats is a category, such as `control` in a column `type`.
  const named = filled.filter(
    (column) =>
      homeOf(row, column) !== undefined &&
      [...earlier, next].every((other) => other.cells[column] !== cells[column]),
  );
  if (named.length === 0) return false;
  const inPlace = named.filter((column) => homeOf(row, column) === column);
  const [firstColumn = 0] = positions.values();
  const keepsFirstName = inPlace.includes(firstColumn);
  if (inPlace.some((column) => isBelowOnly(row, column, isFileName))) return true;

  const below = splitCells(next);
  const keepsManyNames = inPlace.length > (keepsFirstName ? 1 : 2);
  const namesStandOut = inPlace.length > 1 && inPlace.some((column) => standsOut(row, column));
  const changesWidth = cells.length !== previous.cells.length && cells.length === below.length;
  const interruptsNumbers = filled.some((column) => {
    const [isAbove, isBelow] = [hasNumber(earlier, column), hasNumber(row.later, column)];
    // Numbered IDs may include a word, such as `blank`.
    const mayBeId = column === firstColumn && isAbove && !named.includes(column);
    return (isAbove || isBelow) && !mayBeId;
  });
  const movesValues = named.some((column) => movesWithName(row, column));
  return keepsManyNames || namesStandOut || changesWidth || interruptsNumbers || movesValues;
}

function resemblesHeader(row: Surroundings): boolean {
  const filled = filledColumns(row);
  if (filled.some((column) => homeOf(row, column) === column)) return true;
  const outliers = filled.filter((column) => standsOut(row, column));
  if (outliers.length > 1 || outliers.some((column) => homeOf(row, column) !== undefined))
    return true;
  if (filled.length < 2) return false;
  const replacesValue = (column: number): boolean =>
    isBelowOnly(row, column, isNumber) || isBelowOnly(row, column, isFileName);
  return filled.some(replacesValue) || startsBlock(row);
}

/** Whether a row of new words follows an empty row, in a table that is not double-spaced. */
function startsBlock({ number, cells, earlier, next }: Surroundings): boolean {
  const previous = earlier.at(-1);
  if (previous === undefined || previous.number === number - 1) return false;
  if (next?.number !== number + 1) return false;
  return cells.every((cell, column) => cell === '' || cell !== next.cells[column]);
}

/** Whether a cell cannot be the name of a column. */
function isEvidentValue(row: Surroundings, column: number): boolean {
  const cell = row.cells[column]!;
  if (cell === '' || homeOf(row, column) !== undefined) return false;
  if (isNumber(cell) || NO_VALUE.test(cell) || booleanWordOf(cell) !== undefined) return true;
  const neighbours = [row.earlier.at(-1), row.next].map((other) => other?.cells[column] ?? '');
  if (isPath(cell) && neighbours.some(isPath)) return true;
  return hasDigit(cell) && neighbours.some((other) => seriesOf(other) === seriesOf(cell));
}

/** Whether a cell is a word in a column of files, or of values with digits. */
function standsOut(row: Surroundings, column: number): boolean {
  if (isBelowOnly(row, column, isFileName)) return true;
  return !hasDigit(row.cells[column]!) && isBelowOnly(row, column, hasDigit);
}

/** Whether the value below a displaced name fits the column that had this name, and not its own. */
function movesWithName(row: Surroundings, column: number): boolean {
  const value = row.next?.cells[column] ?? '';
  // The case and the number of words vary within a column.
  const formOf = (text: string): string => (hasDigit(text) ? shapeOf(text) : '');
  const fits = (other: number): boolean =>
    row.earlier.some(({ cells }) => formOf(cells[other] ?? '') === formOf(value));
  return value !== '' && fits(homeOf(row, column)!) && !fits(column);
}

/** Whether a column has values above the row, and all of them pass the test. */
function isBelowOnly(
  { earlier }: Surroundings,
  column: number,
  test: (value: string) => boolean,
): boolean {
  let hasValue = false;
  for (const { cells } of earlier) {
    const value = cells[column] ?? '';
    if (NO_VALUE.test(value)) continue;
    if (!test(value)) return false;
    hasValue = true;
  }
  return hasValue;
}

/** Returns the position in the header of the column that a cell names. */
function homeOf({ cells, positions }: Surroundings, column: number): number | undefined {
  return positions.get(looseKey(cells[column]!));
}

function hasNumber(rows: readonly GridRow[], column: number): boolean {
  return rows.some((row) => isNumber(splitCells(row)[column] ?? ''));
}

function filledColumns({ cells }: Surroundings): number[] {
  return [...cells.keys()].filter((column) => cells[column] !== '');
}

function isFileName(value: string): boolean {
  return FILE_NAME.test(value);
}

function isPath(value: string): boolean {
  return isFileName(value) || value.includes('/');
}

export function secondHeaderProblem(first: GridRow, second: GridRow): TableProblem {
  return new TableProblem(
    `has a second header in row ${second.number} (${quoteRow(second)}), after the one in row ${first.number} (${quoteRow(first)}); put all rows under one header, with their columns in the same order`,
  );
}
