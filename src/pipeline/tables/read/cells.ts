/** Converts the cells of one column to its declared type. */
import { quote } from '../../text/problems.ts';
import { declaredColumn } from './columns.ts';
import { evidentMark, readNumber, type DecimalMark } from './numbers.ts';
import { TableProblem, type Cell, type Grid, type TableRequest } from './table.ts';

const SPREADSHEET_ERROR = /^#(?:N\/A|NV|NAME\?|(?:DIV\/0|NULL|NUM|REF|SPILL|VALUE|WERT|BEZUG)!)$/;

export interface Column {
  readonly name: string;
  /** The position in the grid. */
  readonly at: number;
  /** Whether the pipeline declares or reads the column. */
  readonly isKnown: boolean;
}

/** @param warn Receives at most one warning of each kind. */
export function readColumn(
  grid: Grid,
  { name, at, isKnown }: Column,
  request: TableRequest,
  warn: (warning: string) => void,
): Cell[] {
  const declared = declaredColumn(request, name);
  const texts = grid.rows.map(({ cells }) => cells[at] ?? '');
  const found = (row: number): string =>
    `has ${texts[row] === '' ? 'no value' : quote(texts[row]!)} in row ${grid.rows[row]!.number}, column ${quote(name)}`;
  const report = (
    test: (text: string) => boolean,
    why: string,
    tell: typeof warn = refuse,
  ): void => {
    const row = texts.findIndex(test);
    if (row !== -1) tell(`${found(row)}${why}`);
  };
  report(
    (text) => text.includes('\0') || !text.isWellFormed(),
    ', which contains a NUL or an invalid character',
  );
  if (isKnown) report((text) => SPREADSHEET_ERROR.test(text), ', which is a spreadsheet error');
  if (declared === undefined) {
    if (isKnown)
      report(
        (text) => text === '',
        '; if that is intended, declare the column with `required: false`',
        warn,
      );
    if (isKnown)
      report(
        (text) => /^-?\d+,\d+$/.test(text),
        ', which stays text; declare the column as `number` or `string`',
        warn,
      );
    return texts.map((text) => text.normalize());
  }
  if (declared.required)
    report((text) => text === '', '; fill it in, or declare the column with `required: false`');
  // A path must keep its exact characters.
  if (declared.type === 'file') return texts.map((text) => text || null);
  if (declared.type === 'string') return texts.map((text) => text.normalize() || null);
  const mark = decimalMark(grid, texts, request);
  if (mark === undefined) {
    const why = ', which may have decimals or thousands; set `decimal` to "." or ","';
    const differs = (text: string): boolean => readNumber(text, '.') !== readNumber(text, ',');
    // Where commas separate the columns, a point is the decimal mark.
    report((text) => differs(text) && (grid.delimiter !== ',' || text.includes(',')), why);
  }
  return texts.map((text, row) => {
    if (text === '') return null;
    const value = readNumber(text, mark ?? '.');
    if (value === undefined)
      refuse(`${found(row)}, which is not a number such as -1234${mark ?? '.'}5`);
    if (typeof value === 'string')
      refuse(`${found(row)}, which a number cannot hold exactly; leave the column as text`);
    if (declared.type === 'integer' && !Number.isSafeInteger(value))
      refuse(`${found(row)}, which is not an integer of up to 15 digits`);
    return value;
  });
}

/** Returns the decimal mark of a column, unless each of its numbers is valid with both. */
function decimalMark(
  { delimiter }: Grid,
  texts: readonly string[],
  { decimal }: TableRequest,
): DecimalMark | undefined {
  if (delimiter === undefined) return '.';
  return decimal ?? evidentMark(texts.find(evidentMark) ?? '');
}

function refuse(message: string): never {
  throw new TableProblem(message);
}
