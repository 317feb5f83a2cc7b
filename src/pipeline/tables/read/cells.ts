/** Converts the cells of one column to its declared type. */
import { quote } from '../../text/problems.ts';
import { declaredColumn } from './columns.ts';
import { evidentMark, readNumber, type DecimalMark } from './numbers.ts';
import { TableProblem, type Cell, type Grid, type TableRequest } from './table.ts';

const SPREADSHEET_ERROR = /^#(?:N\/A|NV|NAME\?|(?:DIV\/0|NULL|NUM|REF|SPILL|VALUE|WERT|BEZUG)!)$/;

/** The text that R writes for a missing value. */
export const NOT_AVAILABLE = 'NA';

const TRUE_TEXT = /^(?:true|t|yes|y|1)$/i;
const FALSE_TEXT = /^(?:false|f|no|n|0)$/i;

/** The decimal mark of the locales in which spreadsheets use each delimiter. */
const USUAL_MARKS: Readonly<Record<string, DecimalMark>> = { ',': '.', ';': ',' };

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
  const written = grid.rows.map(({ cells }) => cells[at] ?? '');
  // NA can be a text or the name of a file, but never a number or a boolean.
  const holdsText = declared === undefined || ['string', 'file'].includes(declared.type);
  const texts =
    holdsText || declared.required
      ? written
      : written.map((text) => (text === NOT_AVAILABLE ? '' : text));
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
  const isNotAvailable = (text: string): boolean => text === NOT_AVAILABLE;
  if (declared.type === 'string') {
    if (!declared.required)
      report(isNotAvailable, ', which stays text; if the value is missing, empty the cell', warn);
    return texts.map((text) => text.normalize() || null);
  }
  report(isNotAvailable, '; fill it in, or declare the column with `required: false`');
  if (declared.type === 'boolean') {
    report(
      (text) => text !== '' && !TRUE_TEXT.test(text) && !FALSE_TEXT.test(text),
      ', which is not a boolean; write TRUE or FALSE, yes or no, or 1 or 0',
    );
    return texts.map((text) => (text === '' ? null : TRUE_TEXT.test(text)));
  }
  const given = grid.delimiter === undefined ? '.' : request.decimal;
  const usual = USUAL_MARKS[grid.delimiter ?? ''];
  const mark =
    given ??
    evidentMark(texts.find(evidentMark) ?? '') ??
    (declared.type === 'integer' ? markOfIntegers(texts, usual) : undefined);
  const why = ', which may have decimals or thousands; set `decimal` to "." or ","';
  if (mark === undefined) {
    const differs = (text: string): boolean => readNumber(text, '.') !== readNumber(text, ',');
    // Where commas separate the columns, a point is the decimal mark.
    report((text) => differs(text) && (grid.delimiter !== ',' || text.includes(',')), why);
  } else if (given === undefined && mark !== usual) {
    // One cell with a mistyped mark must not multiply the others by 1,000.
    const isGrouped = (text: string): boolean =>
      text.includes(otherMark(mark)) && readNumber(text, mark) !== undefined;
    if (!texts.filter(isGrouped).some(evidentMark)) report(isGrouped, why, usual ? refuse : warn);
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

/** Returns the usual mark if the other one would give a fraction, as it would for "1,200". */
function markOfIntegers(
  texts: readonly string[],
  usual: DecimalMark | undefined,
): DecimalMark | undefined {
  if (usual === undefined || texts.some((text) => text.includes(usual))) return undefined;
  const values = texts.map((text) => readNumber(text, otherMark(usual)) ?? 0);
  return values.every(Number.isInteger) ? undefined : usual;
}

function otherMark(mark: DecimalMark): DecimalMark {
  return mark === '.' ? ',' : '.';
}

function refuse(message: string): never {
  throw new TableProblem(message);
}
