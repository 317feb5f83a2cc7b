/** Reads CSV and TSV as spreadsheets save them. */
import { FOREACH_ITEMS_MAX } from '../../../core/cell/spec/limits.ts';
import { formatCount } from '../../../core/text/count.ts';
import { quote } from '../../text/problems.ts';
import { checkAboveHeader } from './above-header.ts';
import { checkNames, checkSize, declaredColumn } from './columns.ts';
import { commentTest, commentWarnings } from './comments.ts';
import { checkNotes, refuseTotals } from './footers.ts';
import { delimiterName, findHeader, titleWarnings, type Header } from './header.ts';
import { checkSecondHeaders } from './joined.ts';
import { readRecords } from './records.ts';
import { quoteRows, startsWithHash } from './row-text.ts';
import { checkLaterSection, chooseSection } from './sections.ts';
import { TableProblem, type Grid, type GridRow, type TableRequest } from './table.ts';

/** A first line that tells Excel the delimiter. Excel does not show it as a row. */
const SEPARATOR_LINE = /^"?sep=(.)"?\n/i;

export function readDelimited(whole: string, request: TableRequest): Grid {
  const given = SEPARATOR_LINE.exec(whole)?.[1] ?? request.delimiter;
  const delimiters = given === undefined ? ['\t', ';', ','] : [given];
  const { text, warnings } = chooseSection(whole.replace(SEPARATOR_LINE, ''), delimiters, request);
  const header = findHeader(text, delimiters, request);
  const { number, cells: all } = header.row;
  const names = all.slice(0, all.findLastIndex((name) => name !== '') + 1);
  const named = (cells: readonly string[]): string[] =>
    names.flatMap((name, at) => (name === '' ? [] : [cells[at] ?? '']));
  checkSize(0, names.length);
  checkNames(named(names), request, ` in row ${number}`);
  const { rows, comments, problem, warning } = readRecords(text, header.delimiter, {
    rowsMax: number + FOREACH_ITEMS_MAX + 1,
    width: all.length,
    isComment: commentTest(request),
  });
  if (problem !== undefined) throw problem;
  const above = rows.filter((row) => row.number < number);
  const body = rows.filter((row) => row.number > number);
  checkSize(body.length, names.length);
  const doubts = [
    ...checkLaterSection(header.row, body),
    ...checkSecondHeaders(header.row, body),
    ...checkAboveHeader(above, header.row, body, request),
  ];
  const cellsMin =
    names.findLastIndex(
      (name) => name !== '' && declaredColumn(request, name)?.required !== false,
    ) + 1;
  for (const row of body) checkRow(row, header, cellsMin);
  refuseTotals(body);
  const data = body.map((row) => ({ ...row, cells: named(row.cells) }));
  return {
    names: named(names),
    rows: data,
    delimiter: header.delimiter,
    warnings: [
      ...warnings,
      ...layoutWarnings(above, body, header.row),
      ...commentWarnings(comments, body, request),
      ...doubts,
      ...titleWarnings(header.row, data, request),
      ...checkNotes(named(names), data, request),
      ...(warning === undefined ? [] : [warning]),
    ],
  };
}

/** A missing or extra delimiter would move values into the wrong columns. */
function checkRow({ number, cells }: GridRow, { row, delimiter }: Header, cellsMin: number): void {
  const hint = startsWithHash({ number, cells }) ? ', or set `comments: true` to skip it' : '';
  const stray = cells.findIndex(
    (cell, at) => at > 0 && cell !== '' && (row.cells[at] ?? '') === '',
  );
  if (stray !== -1)
    throw new TableProblem(
      `has ${quote(cells[stray]!)} in row ${number}, column ${stray + 1}, which the header in row ${row.number} does not name; name the column, or put values that contain ${delimiterName(delimiter)} in quotes${hint}`,
    );
  if (cells.length < cellsMin)
    throw new TableProblem(
      `has ${formatCount(cells.length, 'cell')} in row ${number}, but the header in row ${row.number} has ${row.cells.length}; complete the row or remove it${hint}`,
    );
}

function layoutWarnings(
  above: readonly GridRow[],
  body: readonly GridRow[],
  header: GridRow,
): string[] {
  const warnings: string[] = [];
  if (above.length > 0)
    warnings.push(
      `has its header in row ${header.number}; ignoring ${formatCount(above.length, 'row')} of text above it: ${quoteRows(above)}`,
    );
  if (header.cells[0] === '' && body.some(({ cells }) => cells[0] !== ''))
    warnings.push('has no name for its first column, which is ignored');
  return warnings;
}
