/** Finds the delimiter and the header row of a delimited file. */
import { quote } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import { columnKey, declaredColumn, knownNames } from './columns.ts';
import { commentTest } from './comments.ts';
import { checkSecondHeaders } from './joined.ts';
import { isNumber, NO_VALUE } from './numbers.ts';
import { readRecords } from './records.ts';
import { TableProblem, type GridRow, type TableRequest } from './table.ts';

/** The header is among this many rows at the top, not counting empty ones. */
export const TOP_ROWS = 100;

export interface Header {
  readonly delimiter: string;
  readonly row: GridRow;
}

interface Candidate extends Header {
  readonly above: readonly GridRow[];
  readonly below: readonly GridRow[];
  /** The number of cells that have a value. */
  readonly width: number;
}

/**
 * The header is the row that names most of the pipeline's columns. If the pipeline names none, the
 * layout must leave no doubt.
 * @param delimiters The first is preferred if the table has one column.
 */
export function findHeader(
  text: string,
  delimiters: readonly string[],
  request: TableRequest,
): Header {
  const options = { rowsMax: TOP_ROWS, isComment: commentTest(request) };
  const readings = delimiters.map((delimiter) => readRecords(text, delimiter, options));
  const candidates = readings.flatMap(({ rows }, reading) =>
    rows.map((row, at) => ({
      delimiter: delimiters[reading]!,
      row,
      above: rows.slice(0, at),
      below: rows.slice(at + 1),
      width: widthOf(row),
    })),
  );
  if (candidates.length === 0) throw readings[0]!.problem ?? new TableProblem('is empty');
  const best = byNames(candidates, request) ?? byLayout(candidates);
  const [first, second] = highest(best, ({ row }) => -row.number) as [Candidate, Candidate?];
  if (second !== undefined && second.width > 1 && first.width > 1)
    throw new TableProblem(
      `is ambiguous: both ${delimiterName(first.delimiter)} and ${delimiterName(second.delimiter)} could separate the columns in row ${first.row.number}; set \`delimiter\``,
    );
  return first;
}

/** A title that is as wide as the table passes for its header, unless the pipeline names a column. */
export function titleWarnings(
  header: GridRow,
  [first, ...rest]: readonly GridRow[],
  request: TableRequest,
): string[] {
  if (knownNames(request).size > 0 || first === undefined || rest.length < 2) return [];
  if (first.cells.some((cell) => NO_VALUE.test(cell) || isNumber(cell))) return [];
  const namesNumbers = first.cells.some((_, at) => rest.every(({ cells }) => isNumber(cells[at]!)));
  const aboveDigits = first.cells.filter(
    (cell, at) => !/\d/.test(cell) && /\d/.test(rest[0]!.cells[at]!),
  );
  if (!namesNumbers && aboveDigits.length < 2) return [];
  return [
    `is read with row ${header.number} as its header, but row ${first.number} looks like one too; declare one of the table's columns in \`columns\``,
  ];
}

function byNames(candidates: readonly Candidate[], request: TableRequest): Candidate[] | undefined {
  const known = [...knownNames(request).keys()];
  const matches = ({ row }: Candidate): string[] => {
    const keys = new Set(row.cells.map(columnKey));
    return known.filter((key) => keys.has(key));
  };
  const best = highest(candidates, (one) => matches(one).length);
  if (matches(best[0]!).length > 0) {
    // A title may be the name of a column, and so may a value. Only a title is narrower than the table.
    const wide = highest(best, (one) => (coversRows(one) ? Math.min(one.width, 2) : 0));
    const first = highest(wide, ({ row }) => -row.number)[0]!;
    const [key, ...more] = matches(first);
    if (more.length === 0) refuseOtherHeader(first, key!);
    return wide;
  }
  const required = known.find((key) => declaredColumn(request, key)?.required !== false);
  if (required === undefined) return undefined;
  // No name matches, so choose the row that gives the most helpful error.
  const near = highest(best, ({ row }) => Number(suggest(required, row.cells) !== undefined));
  return highest(near, ({ width }) => width);
}

/** A single name may also be a value below the real header, or a label in a title above it. */
function refuseOtherHeader({ row, above, below, width }: Candidate, key: string): void {
  const column = row.cells.map(columnKey).indexOf(key);
  const mayBeData = width > 1 && above.at(-1)?.number === row.number - 1;
  const other =
    above.find((one) => mayBeData && widthOf(one) >= width && !one.cells[0]!.startsWith('#')) ??
    below.find(
      ({ number, cells }, at) =>
        number > (below[at - 1] ?? row).number + 1 && columnKey(cells[column] ?? '') === key,
    );
  if (other === undefined) return;
  checkSecondHeaders(row, below);
  const numbers = [row.number, other.number].sort((a, b) => a - b);
  throw new TableProblem(
    `is ambiguous: its header may be row ${numbers.join(' or row ')}; check that the header has ${quote(key)}, and declare another of its columns in \`columns\``,
  );
}

function byLayout(candidates: readonly Candidate[]): Candidate[] {
  const isWide = candidates.some(({ row }) => row.cells.slice(1).some((cell) => cell !== ''));
  const plain = candidates.filter(
    (one) =>
      (one.row.cells.length > 1 || !isWide) &&
      coversRows(one) &&
      followsTitle(one) &&
      !mayBeTitle(one),
  );
  if (plain.length > 0) return highest(plain, (one) => Number(isRectangular(one)));
  // Declaring a column would not help if the cause is a second header.
  const top = candidates.find(({ width }) => width > 1);
  if (top !== undefined) checkSecondHeaders(top.row, top.below);
  throw new TableProblem(
    `is ambiguous: row ${candidates[0]!.row.number} may be a title, or a header that lacks a name; declare one of the table's columns in \`columns\``,
  );
}

/** Whether each value below has a name in this row. pandas and R leave the first column unnamed. */
function coversRows({ row, below }: Candidate): boolean {
  return below.every(({ cells }) =>
    cells.every((cell, at) => at === 0 || cell === '' || (row.cells[at] ?? '') !== ''),
  );
}

function isRectangular({ row, below }: Candidate): boolean {
  return below.every(({ cells }) => cells.length === row.cells.length);
}

/** Whether the rows above cannot be part of the table: they are narrow, and set apart from it. */
function followsTitle({ row, above, width }: Candidate): boolean {
  const hasGap = (above.at(-1)?.number ?? 0) < row.number - 1;
  return above.every((title) =>
    hasGap
      ? widthOf(title) < width
      : widthOf(title) === 1 &&
        width > 2 &&
        (title.cells.length > 1 || title.cells[0]!.startsWith('#')),
  );
}

/** Whether an empty row follows this one, although the table is not double-spaced. */
function mayBeTitle({ row, below: [next, third] }: Candidate): boolean {
  return next !== undefined && next.number > row.number + 1 && third?.number === next.number + 1;
}

function widthOf({ cells }: GridRow): number {
  return cells.filter((cell) => cell !== '').length;
}

function highest<T>(items: readonly T[], scoreOf: (item: T) => number): T[] {
  const scores = items.map(scoreOf);
  const top = Math.max(...scores);
  return items.filter((_, at) => scores[at] === top);
}

export function delimiterName(delimiter: string): string {
  return delimiter === '\t' ? 'a tab' : quote(delimiter);
}
