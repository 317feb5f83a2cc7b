/** Chooses a sheet of a workbook and writes it as CSV, so that both formats follow the same rules. */
import type { Workbook } from '@borgar/xlsx-convert';
import { commaList } from '../../../core/text/list.ts';
import { sizeText } from '../../../core/text/size.ts';
import { quote } from '../../text/problems.ts';
import { checkSize, columnKey, declaredColumn, knownNames } from '../read/columns.ts';
import { TABLE_BYTES_MAX, TableProblem, type SheetText, type TableRequest } from '../read/table.ts';
import { losesDigits, numberText, significant } from './cell-text.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';

const LISTED_SHEETS_MAX = 20;
/** Longer cells are not compared with column names, because many can refer to one long text. */
const HEADER_LENGTH_MAX = 1000;
const EXCEL_ROWS_MAX = 1_048_576;
const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ';

type Sheet = Workbook['sheets'][number];
type SheetCell = Sheet['cells'][string];

export function sheetText(workbook: Workbook, request: TableRequest): SheetText {
  const { decimal = '.' } = request;
  const countsFrom1904 = workbook.calculationProperties?.epoch === 1904;
  const rows = new Map<number, string[]>();
  let width = 0;
  let length = 0;
  let warning: string | undefined;
  for (const [address, cell] of Object.entries(chooseSheet(workbook, request).cells)) {
    if (!hasContent(cell)) continue;
    const value = savedValue(cell, address);
    let text = typeof value === 'boolean' ? String(value).toUpperCase() : String(value);
    if (typeof value === 'number') {
      const pattern = workbook.styles?.[cell.s ?? 0]?.numberFormat;
      const style = { pattern, decimal, countsFrom1904 };
      text = numberText(value, style);
      if (warning === undefined && losesDigits(value, text, style))
        warning = `shows ${significant(value)} as ${quote(text)} in cell ${address}, and is read as it is shown; to read all digits, change the format of such cells`;
    }
    const { row, column } = positionOf(address);
    width = Math.max(width, column);
    checkSize(0, width);
    if (!rows.has(row)) rows.set(row, []);
    rows.get(row)![column - 1] = text;
    // Many cells can refer to one long text, so the archive's size is no bound.
    length += text.length;
    if (length + rows.size * width > TABLE_BYTES_MAX)
      throw new TableProblem(`is larger than ${sizeText(TABLE_BYTES_MAX)} as CSV`);
  }
  return { text: csvOf(rows, width), warnings: warning === undefined ? [] : [warning] };
}

function chooseSheet({ sheets }: Workbook, request: TableRequest): Sheet {
  const wanted = request.sheet;
  const filled = sheets.filter(({ cells }) => Object.values(cells).some(hasContent));
  if (filled.length === 0) throw new TableProblem('is empty');
  const labels = filled.map(({ name, hidden }) => quote(name) + (hidden ? ' (hidden)' : ''));
  const list = commaList(labels, LISTED_SHEETS_MAX);
  if (wanted !== undefined) {
    const found = filled.find(({ name }) => columnKey(name) === columnKey(wanted));
    if (found !== undefined) return found;
    throw new TableProblem(
      `has no sheet ${quote(wanted)} with data; set \`sheet\` to one of ${list}`,
    );
  }
  if (filled.length === 1) return filled[0]!;
  const matching = filled.filter((sheet) => hasColumns(sheet, request));
  // A hidden sheet may be an old copy of a visible one whose header has a mistake.
  if (matching.length === 1 && !matching[0]!.hidden) return matching[0]!;
  const example = matching[0] ?? filled[0]!;
  throw new TableProblem(
    `has data in the sheets ${list}; choose one, for example with ${quote(`sheet: ${example.name}`)}`,
  );
}

/** Whether one row names all required columns, or any known column if none is required. */
function hasColumns({ cells }: Sheet, request: TableRequest): boolean {
  const known = [...knownNames(request).keys()];
  const required = known.filter((key) => declaredColumn(request, key)?.required !== false);
  const wanted = new Set(required.length > 0 ? required : known);
  const namesByRow = new Map<number, Set<string>>();
  for (const [address, { v: value }] of Object.entries(cells)) {
    const text = String(value ?? '');
    if (text.length > HEADER_LENGTH_MAX || !wanted.has(columnKey(text))) continue;
    const names = getOrCreate(namesByRow, positionOf(address).row, () => new Set());
    names.add(columnKey(text));
    if (names.size >= required.length) return true;
  }
  return false;
}

function hasContent({ v: value, f: formula }: SheetCell): boolean {
  return (value ?? formula ?? '') !== '';
}

/** Libraries such as openpyxl write formulas without calculating them. */
function savedValue({ v: value }: SheetCell, address: string): string | number | boolean {
  if (value !== undefined && value !== null) return value;
  throw new TableProblem(
    `has a formula without a result in cell ${address}; open the workbook in a spreadsheet program, and save it again`,
  );
}

/** Returns the row and column of an address such as `AB12`, counted from 1. */
function positionOf(address: string): { readonly row: number; readonly column: number } {
  const [, letters, digits] = /^([A-Z]{1,3})([1-9]\d*)$/.exec(address) ?? [];
  if (letters === undefined || Number(digits) > EXCEL_ROWS_MAX)
    throw new TableProblem(`has a cell with the invalid address ${quote(address)}`);
  let column = 0;
  for (const letter of letters) column = column * LETTERS.length + LETTERS.indexOf(letter) + 1;
  return { row: Number(digits), column };
}

/** Empty rows become empty lines, so that the others keep their numbers. */
function csvOf(rows: ReadonlyMap<number, readonly string[]>, width: number): string {
  const lines: string[] = [];
  for (const [row, cells] of rows)
    lines[row - 1] = Array.from({ length: width }, (_, at) => csvField(cells[at] ?? '')).join(',');
  return lines.join('\n');
}

function csvField(text: string): string {
  if (!/[",\r\n]/.test(text)) return text;
  return `"${text.replaceAll('"', '""').replaceAll(/\r\n?/g, '\n')}"`;
}
