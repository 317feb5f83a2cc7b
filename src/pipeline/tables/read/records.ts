/** Splits delimited text into rows of cells. */
import { CsvError, parse } from 'csv-parse/sync';
import { TABLE_COLUMNS_MAX, TableProblem, type GridRow } from './table.ts';

/** Excel can save all 1,048,576 rows of a sheet, even if they are empty. */
const SHEET_ROWS_MAX = 1_200_000;

class EnoughRows extends Error {}

export interface Records {
  /** The rows that have a value, up to the first syntax error. */
  readonly rows: readonly GridRow[];
  readonly comments: readonly GridRow[];
  readonly problem?: TableProblem;
  readonly warning?: string | undefined;
}

export interface RecordOptions {
  /** The number of rows after which to stop. Empty rows and comments do not count. */
  readonly rowsMax: number;
  /** The usual number of cells in a row, which affects only the speed. */
  readonly width?: number;
  readonly isComment?: (row: GridRow) => boolean;
}

/** The lines of `text` must end with LF. */
export function readRecords(
  text: string,
  delimiter: string,
  { rowsMax, width = 1, isComment }: RecordOptions,
): Records {
  // The parser builds a costly error for each row whose width differs from that of the first.
  const padding = width > 1 ? [delimiter.repeat(width - 1)] : [];
  const rows: GridRow[] = [];
  const comments: GridRow[] = [];
  const isBorder = (character?: string): boolean => character === delimiter || character === '\n';
  const joinsRows = (cell: string): boolean =>
    isBorder(cell[0]) && isBorder(cell.at(-1)) && cell.includes('\n');
  let warning: string | undefined;
  try {
    parse([...padding, text].join('\n'), {
      delimiter,
      record_delimiter: '\n',
      ltrim: true,
      rtrim: true,
      // A quote inside a value is literal, as in 5" disk.
      relax_quotes: true,
      relax_column_count: true,
      ignore_last_delimiters: TABLE_COLUMNS_MAX + 1,
      skip_empty_lines: true,
      on_record(record: string[], info) {
        const cells = record.map((cell) => cell.trim());
        const number = info.records + info.empty_lines - padding.length;
        if (record.some(joinsRows))
          warning ??= `has a lone quote in row ${number}, which joins the next lines to that row; if it is a ditto mark, repeat the value instead`;
        // The cell after the limit holds the rest of the row, which may be only empty columns.
        if (cells[TABLE_COLUMNS_MAX]?.replaceAll(delimiter, '') === '')
          cells[TABLE_COLUMNS_MAX] = '';
        const row = { number, cells };
        if (isComment?.(row)) comments.push(row);
        else if (cells.some((cell) => cell !== '')) rows.push(row);
        // The parser's own limit would count rows of empty cells too.
        if (rows.length === rowsMax) throw new EnoughRows();
        if (number > SHEET_ROWS_MAX) throw new TableProblem('has over a million empty rows');
        return null;
      },
    });
    return { rows, comments, warning };
  } catch (error) {
    if (error instanceof EnoughRows) return { rows, comments };
    if (!(error instanceof CsvError)) throw error;
    const number = Number(error['records']) + Number(error['empty_lines']) - padding.length;
    const message = `has a misplaced or unclosed quote in row ${number + 1}; put the whole value in quotes, and double each quote inside it`;
    return { rows, comments, problem: new TableProblem(message) };
  }
}
