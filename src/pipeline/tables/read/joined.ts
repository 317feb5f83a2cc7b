/**
 * Finds sheets that were joined or sorted together with their headers. A header among the data
 * would run as an item, and data above the header would be skipped as a title.
 *
 * A value or a title may also be the name of a column, so one shared name proves nothing. Such a
 * row is refused only if the rows around it confirm the suspicion. Otherwise a warning quotes it.
 */
import { columnKey } from './columns.ts';
import { isNumber, NO_VALUE } from './numbers.ts';
import { quoteRow, startsWithHash, valuesOf } from './row-text.ts';
import { TABLE_COLUMNS_MAX, TableProblem, type GridRow } from './table.ts';

/** The rows above the header are compared with this many rows of data. */
const COMPARED_ROWS_MAX = 100;
const DIGIT = /\d/;
const FILE_NAME = /\w\.[a-z][a-z\d]{1,6}$/;
/** A title often has a date, so a date does not show that its row belongs to the table. */
const DATE = /^\d{1,4}[-./](?:\d\d?|\p{L}{3})[-./]\d{2,4}(?:$|[T ]\d)/u;

/** The position of each column of the header, by `looseKey`. */
type Positions = ReadonlyMap<string, number>;

/** Refuses a header among the rows of data, and returns a warning if a row only resembles one. */
export function checkSecondHeaders(header: GridRow, body: readonly GridRow[]): string[] {
  const positions = positionsOf(header);
  const keys = header.cells.map(columnKey);
  let doubtful: GridRow | undefined;
  for (const [at, row] of body.entries()) {
    const startsAlike = keys.every((key, column) => key === columnKey(row.cells[column] ?? ''));
    if (startsAlike && valuesOf(row).length === valuesOf(header).length)
      throw new TableProblem(`repeats its header in row ${row.number}; remove that row`);
    const kind = startsAlike ? 'header' : classify(row, positions, body[at - 1], body[at + 1]);
    if (kind === 'header') throw secondHeaderProblem(header, row);
    if (kind === 'doubtful') doubtful ??= row;
  }
  if (doubtful === undefined) return [];
  return [
    `has ${quoteRow(doubtful)} in row ${doubtful.number}, which is read as data but resembles a header; if it is one, remove it and check the columns below it`,
  ];
}

function classify(
  row: GridRow,
  positions: Positions,
  previous: GridRow | undefined,
  next: GridRow | undefined,
): 'header' | 'doubtful' | 'data' {
  const cells = splitCells(row);
  const width = cells.filter((cell) => cell !== '').length;
  const shared = sharedNames(cells, positions);
  if (shared.size > 1 && (shared.size === width || shared.size === positions.size)) return 'header';

  const isName = (cell: string): boolean => positions.has(looseKey(cell));
  const neighbours = (column: number): string[] =>
    [previous, next].map((other) => other?.cells[column] ?? '');
  const isValue = (cell: string, column: number): boolean => {
    if (cell === '' || isName(cell)) return false;
    if (isNumber(cell) || NO_VALUE.test(cell)) return true;
    return (
      DIGIT.test(cell) && neighbours(column).some((other) => seriesOf(other) === seriesOf(cell))
    );
  };
  if (cells.some(isValue)) return 'data';

  const isOwnName = (cell: string, column: number): boolean =>
    positions.get(looseKey(cell)) === column;
  const namesOwnColumn = cells.some(isOwnName);
  const otherwise = namesOwnColumn || shared.size > 1 ? 'doubtful' : 'data';
  if (previous === undefined || next === undefined) return otherwise;

  const [firstName = ''] = positions.keys();
  const namesFirstColumn = shared.has(firstName);
  // A name that a neighbour repeats is a category, such as `control` in a column `type`.
  const freshNames = cells.filter(
    (cell, column) => isName(cell) && !neighbours(column).includes(cell),
  );
  const hasManyNames =
    sharedNames(freshNames, positions).size > 1 && (namesFirstColumn || shared.size * 2 >= width);
  const narrowsTable = width === 1 && valuesOf(previous).length > 1 && valuesOf(next).length === 1;
  // A header stands out as words in the columns whose values have digits.
  const outliers = cells.filter(
    (cell, column) =>
      cell !== '' && !DIGIT.test(cell) && neighbours(column).every((other) => DIGIT.test(other)),
  );
  const isAmongFiles = (column: number): boolean => neighbours(column).every(isFileName);
  const cannotBeValue = (cell: string, column: number): boolean =>
    isOwnName(cell, column) && (isAmongFiles(column) || neighbours(column).every(isNumber));
  if (cells.some(cannotBeValue)) return 'header';

  const lacksFile = cells.some((cell, column) => isAmongFiles(column) && /^\w+$/.test(cell));
  const keepsFirstName = looseKey(cells[positions.get(firstName) ?? 0] ?? '') === firstName;
  if (keepsFirstName && lacksFile) return 'header';

  const isConfirmed =
    keepsFirstName || shared.size > 1 || outliers.length > (namesFirstColumn ? 1 : 2);
  const nameStandsOut = isConfirmed && outliers.some(isName);
  if (hasManyNames || nameStandsOut || (namesFirstColumn && narrowsTable)) return 'header';
  const standsOut = outliers.length > 1 || outliers.some(isName);
  return standsOut || (lacksFile && !cells.some(isFileName)) ? 'doubtful' : otherwise;
}

/** Refuses rows above the header that belong to the table, and so are no title. */
export function refuseTableAbove(
  above: readonly GridRow[],
  header: GridRow,
  body: readonly GridRow[],
): void {
  if (above.length === 0) return;
  const sample = body.slice(0, COMPARED_ROWS_MAX);
  const positions = positionsOf(header);
  const uncommented = above.filter((row) => !startsWithHash(row));
  for (const row of above) {
    const following = uncommented.filter(({ number }) => number > row.number);
    if (isEarlierHeader(row, following, { header, positions, sample }))
      throw secondHeaderProblem(row, header);
  }
  const data = findData(uncommented, header, sample);
  if (data !== undefined)
    throw new TableProblem(
      `has data in row ${data.number} (${quoteRow(data)}), above its header in row ${header.number}; move the header up, or start each line of a title with \`#\``,
    );
}

interface TableTop {
  readonly header: GridRow;
  readonly positions: Positions;
  readonly sample: readonly GridRow[];
}

/** Whether `row` is a header, with the given rows as its data. */
function isEarlierHeader(
  row: GridRow,
  [next, third]: readonly GridRow[],
  { header, positions, sample }: TableTop,
): boolean {
  if (next === undefined) return false;
  const cells = splitCells(row);
  const below = splitCells(next);
  const sharesSeveral = sharedNames(cells, positions).size > 1;
  const hasValues = below.filter((cell) => cell !== '').length > 1;
  // In a title such as "Date,2024-03-05,Plate,7", each label is followed by its value.
  const hasOnlyNames = cells.every((cell) => !/^\d/.test(cell) || header.cells.includes(cell));
  if (sharesSeveral && hasValues && hasOnlyNames) return true;
  const [firstName] = valuesOf(header);
  const hasUniformRows = third !== undefined && shapeOfRow(next) === shapeOfRow(third);
  if (cells.includes(firstName!) && hasOnlyNames && hasUniformRows) return true;
  // A label above its value, such as "Date", is a title unless it names the first column.
  if (!hasValues && !sharedNames(cells, positions).has(looseKey(firstName!))) return false;
  return cells.some((name, at) => {
    const column = positions.get(looseKey(name));
    const value = below[at] ?? '';
    if (column === undefined || value === '') return false;
    if (DATE.test(value) && name !== firstName && !hasUniformRows) return false;
    // Any word resembles any other, so a word counts only below the exact name.
    const isTelling = DIGIT.test(value) || (hasOnlyNames && name === header.cells[column]);
    return isTelling && sample.some((data) => shapeOf(data.cells[column] ?? '') === shapeOf(value));
  });
}

/** Returns a row above the header that has the form of the rows below it. */
function findData(
  above: readonly GridRow[],
  header: GridRow,
  sample: readonly GridRow[],
): GridRow | undefined {
  const width = valuesOf(header).length;
  const idOf = (row: GridRow): string => valuesOf(row)[0]!;
  const hasNumberedId = (row: GridRow): boolean => isNumberedId(idOf(row));
  const formOf = (row: GridRow): string => `${valuesOf(row).length} ${seriesOf(idOf(row))}`;
  const forms = new Set(sample.filter(hasNumberedId).map(formOf));
  const numbered = above.find((row) => forms.has(formOf(row)));
  if (numbered !== undefined) return numbered;

  // Two rows in succession have values such as `A01` in a column in which the table has them too.
  const seriesIn = ({ cells }: GridRow): string[] =>
    cells.flatMap((cell, column) => (isNumberedId(cell) ? [`${column} ${seriesOf(cell)}`] : []));
  const series = new Set(sample.flatMap(seriesIn));
  const fits = above.map((row) => seriesIn(row).some((each) => series.has(each)));
  const paired = above.find((_, at) => fits[at] && fits[at + 1]);
  if (paired !== undefined) return paired;

  const lastTwo = above.filter(({ number }) => number >= header.number - 2);
  if (lastTwo.length < 2 || lastTwo.some((row) => valuesOf(row).length !== width)) return undefined;
  // Sorting may have moved the header to the end, which leaves no data to compare with.
  const shapes = new Set((sample.length > 0 ? sample : lastTwo.slice(1)).map(shapeOfRow));
  // Two words, as in "Operator,Ada", resemble any table of two columns of words.
  const isTelling = (row: GridRow): boolean => width > 2 || DIGIT.test(shapeOfRow(row));
  const isAlike = (row: GridRow): boolean => isTelling(row) && shapes.has(shapeOfRow(row));
  return lastTwo.every(isAlike) ? above.find(isAlike) : undefined;
}

function isNumberedId(value: string): boolean {
  return DIGIT.test(value) && /\p{L}/u.test(value) && !DATE.test(value);
}

function isFileName(value: string): boolean {
  return FILE_NAME.test(value);
}

function shapeOfRow(row: GridRow): string {
  return valuesOf(row).map(shapeOf).join('\n');
}

/** Returns the same text for IDs that differ only in their numbers, such as `s1` and `s12`. */
function seriesOf(id: string): string {
  return id.replaceAll(/\d+/g, '9');
}

/** Reduces a value to its kinds of characters, so that `A01` and `H12` are both `A9`. */
function shapeOf(value: string): string {
  return value
    .replaceAll(/\p{Lu}+/gu, 'A')
    .replaceAll(/\p{Ll}+/gu, 'a')
    .replaceAll(/\d+(?:[.,]\d+)?/g, '9');
}

function secondHeaderProblem(first: GridRow, second: GridRow): TableProblem {
  return new TableProblem(
    `has a second header in row ${second.number} (${quoteRow(second)}), after the one in row ${first.number} (${quoteRow(first)}); put all rows under one header, with their columns in the same order`,
  );
}

/** Leaves out names that are numbers, because any row of data may repeat them. */
function positionsOf({ cells }: GridRow): Positions {
  const positions = new Map<string, number>();
  for (const [column, name] of cells.entries())
    if (looseKey(name) !== '' && !isNumber(name)) positions.set(looseKey(name), column);
  return positions;
}

function sharedNames(cells: readonly string[], positions: Positions): Set<string> {
  return new Set(cells.map(looseKey).filter((key) => positions.has(key)));
}

/** Two sheets may spell one name as `Sample ID`, `sample_id` or `#SampleID`. */
function looseKey(name: string): string {
  return columnKey(name).replaceAll(/^#|[\s_"]/g, '');
}

/** A row from a sheet with another delimiter is read as one cell, which this splits. */
function splitCells({ cells }: GridRow): readonly string[] {
  return cells.length === 1 ? cells[0]!.split(/[,;\t]/, TABLE_COLUMNS_MAX) : cells;
}
