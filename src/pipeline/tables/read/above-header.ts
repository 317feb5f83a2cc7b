/**
 * Checks the rows above the header, which are skipped as a title. Joining or sorting sheets can
 * leave data there. The rows are refused only if they form a table with the header's columns.
 */
import { knownNames } from './columns.ts';
import { secondHeaderProblem } from './joined.ts';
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
import { quoteRow, startsWithHash, valuesOf } from './row-text.ts';
import { TableProblem, type GridRow, type TableRequest } from './table.ts';

/** The rows above the header are compared with this many rows of data. */
const COMPARED_ROWS_MAX = 100;
/** A title often has a date, so a date does not show that its row belongs to the table. */
const DATE = /^\d{1,4}[-./](?:\d\d?|\p{L}{3})[-./]\d{2,4}(?:$|[T ]\d)/u;

interface TableTop {
  readonly header: GridRow;
  readonly positions: Positions;
  readonly sample: readonly GridRow[];
  /** The columns that identify the table: its first, and those that the pipeline names. */
  readonly mainNames: readonly string[];
}

/** Refuses a table above the header, and returns a warning if a title only resembles one. */
export function checkAboveHeader(
  above: readonly GridRow[],
  header: GridRow,
  body: readonly GridRow[],
  request: TableRequest,
): string[] {
  if (above.length === 0) return [];
  const sample = body.slice(0, COMPARED_ROWS_MAX);
  const mainNames = [valuesOf(header)[0]!, ...knownNames(request).values()];
  const top = { header, positions: positionsOf(header), sample, mainNames };
  const uncommented = above.filter((row) => !startsWithHash(row));
  const following = (row: GridRow): GridRow[] =>
    uncommented.filter(({ number }) => number > row.number);
  const earlier = above.find((row) => isEarlierHeader(row, following(row), top));
  if (earlier !== undefined) throw secondHeaderProblem(earlier, header);
  const data = findNumberedData(uncommented, top) ?? findSortedData(uncommented, top);
  if (data !== undefined)
    throw new TableProblem(
      `has data in row ${data.number} (${quoteRow(data)}), above its header in row ${header.number}; move the header up, or start each line of a title with \`#\``,
    );

  const shapes = new Set(sample.map(shapeOfRow));
  const series = new Set(sample.flatMap(seriesIn));
  const resemblesData = (row: GridRow): boolean =>
    (hasTellingShape(row) && shapes.has(shapeOfRow(row))) ||
    seriesIn(row).some((each) => series.has(each));
  const resemblesHeader = (row: GridRow): boolean =>
    sharedNames(splitCells(row), top.positions).size > 0 && following(row).length > 0;
  const doubtful = uncommented.find((row) => resemblesData(row) || resemblesHeader(row));
  if (doubtful === undefined) return [];
  return [
    `has ${quoteRow(doubtful)} in row ${doubtful.number}, which is skipped as a title but resembles the table; put all data under one header, or start each line of a title with \`#\``,
  ];
}

/** Whether `row` is a header of the same table, with the given rows as its data. */
function isEarlierHeader(
  row: GridRow,
  following: readonly GridRow[],
  { header, positions, sample, mainNames }: TableTop,
): boolean {
  const [next, third] = following;
  const cells = splitCells(row);
  const shared = sharedNames(cells, positions);
  if (next === undefined || shared.size === 0) return false;
  // In a title such as "Date,2024-03-05,Plate,7", each label is followed by its value.
  if (cells.some((cell) => /^\d/.test(cell) && !header.cells.includes(cell))) return false;

  const continuesColumn = (below: GridRow): boolean =>
    splitCells(below).some((value, at) => {
      const column = positions.get(looseKey(cells[at] ?? ''));
      if (column === undefined || !isNumberedId(value)) return false;
      return sample.some((data) => seriesOf(data.cells[column] ?? '') === seriesOf(value));
    });
  if (third !== undefined && continuesColumn(next) && continuesColumn(third)) return true;
  const isComment = startsWithHash(row) && !startsWithHash(header);
  if (isComment) return shared.size > 1 && continuesColumn(next);

  const firstName = mainNames[0]!;
  const namesFirstColumn = shared.has(looseKey(firstName));
  const width = widthOf(row);
  const renamesAtMostOne = shared.size >= width - 1;
  const hasUniformRows = third !== undefined && shapeOfRow(next) === shapeOfRow(third);
  if (shared.size > 1) {
    if (continuesColumn(next)) return true;
    if (widthOf(next) < 2) return false;
    if (mainNames.some((name) => cells.includes(name) && header.cells.includes(name))) return true;
    return renamesAtMostOne && (namesFirstColumn || hasUniformRows);
  }

  if (!cells.includes(firstName)) return false;
  if (continuesColumn(next)) return true;
  // A legend lists the columns downwards, each with its description.
  const isLegend = sharedNames(splitCells(next), positions).size > 0;
  const isSetApart = following.at(-1)!.number < header.number - 1;
  if (isLegend || isSetApart) return false;
  return renamesAtMostOne && hasUniformRows && widthOf(next) === width;
}

/** Returns a row that continues the table's IDs, as `s1` does those of `s2`, and fits its columns. */
function findNumberedData(
  above: readonly GridRow[],
  { header, sample }: TableTop,
): GridRow | undefined {
  const ids = new Set(sample.map(idOf));
  const idSeries = new Set([...ids].filter(isNumberedId).map(seriesOf));
  const shapes = new Set(sample.map(shapeOfRow));
  const series = new Set(sample.flatMap(seriesIn));
  const [first, second] = above.filter((row) => {
    if (seriesIn(row).filter((each) => series.has(each)).length > 1) return true;
    // A note about a sample repeats its ID.
    const hasNewId = idSeries.has(seriesOf(idOf(row))) && !ids.has(idOf(row));
    return hasNewId && shapes.has(shapeOfRow(row));
  });
  if (first === undefined || second !== undefined) return first;
  // A single row must touch the header, and match a row of data digit for digit.
  const patternOf = (row: GridRow): string => valuesOf(row).join('\n').replaceAll(/\d/g, '9');
  const matches = sample.some((row) => patternOf(row) === patternOf(first));
  return matches && first.number === header.number - 1 ? first : undefined;
}

/** Returns the first row of a sheet that was sorted together with its header. */
function findSortedData(
  above: readonly GridRow[],
  { header, sample }: TableTop,
): GridRow | undefined {
  const lastTwo = above.filter(({ number }) => number >= header.number - 2);
  if (lastTwo.length < 2 || lastTwo.some((row) => widthOf(row) !== widthOf(header)))
    return undefined;
  // Sorting may have moved the header to the end, which leaves no data to compare with.
  const shapes = new Set((sample.length > 0 ? sample : lastTwo.slice(1)).map(shapeOfRow));
  const isAlike = (row: GridRow): boolean => hasTellingShape(row) && shapes.has(shapeOfRow(row));
  if (!lastTwo.every(isAlike)) return undefined;
  const ids = [...above, header, ...sample].map((row) => idOf(row).toLowerCase());
  const isSorted = ids.every((id, at) => at === 0 || ids[at - 1]! <= id);
  return isSorted || sample.length === 0 ? above.find(isAlike) : undefined;
}

/** Two words, as in "Operator,Ada", resemble any table of two columns of words. */
function hasTellingShape(row: GridRow): boolean {
  return valuesOf(row).length > 2 || row.cells.some(hasDigit);
}

/** Returns the column and series of each value such as `A01`. */
function seriesIn({ cells }: GridRow): string[] {
  return cells.flatMap((cell, column) =>
    isNumberedId(cell) ? [`${column} ${seriesOf(cell)}`] : [],
  );
}

function isNumberedId(value: string): boolean {
  return hasDigit(value) && /\p{L}/u.test(value) && !DATE.test(value);
}

function idOf(row: GridRow): string {
  return valuesOf(row)[0]!;
}

function widthOf(row: GridRow): number {
  return splitCells(row).filter((cell) => cell !== '').length;
}

function shapeOfRow(row: GridRow): string {
  return valuesOf(row).map(shapeOf).join('\n');
}
