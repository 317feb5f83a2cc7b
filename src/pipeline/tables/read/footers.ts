/** Finds rows below a table that are not data, and would otherwise run as items. */
import { quote } from '../../text/problems.ts';
import { declaredColumn } from './columns.ts';
import { readNumber, type DecimalMark } from './numbers.ts';
import { valuesOf } from './row-text.ts';
import { TableProblem, type GridRow, type TableRequest } from './table.ts';

const TOTAL = /^(?:(?:grand |sub)?total[es]?|totaal|sum|summe|somme|gesamt(?:ergebnis)?):?$/i;
const AVERAGE = /^(?:average|avg|mean|mittelwert|moyenne):?$/i;
const MARKS: readonly DecimalMark[] = ['.', ','];
const SECTION = /^\[.+\]$/;
/** Totals are among this many rows at the end, because notes may follow them. */
const BOTTOM_ROWS = 10;
/** A sheet saves rounded numbers, so their sum may differ from its total by this fraction. */
const ROUNDING_MAX = 0.01;

function isSingle(row: GridRow): boolean {
  return valuesOf(row).length === 1;
}

export function refuseTotals(body: readonly GridRow[]): void {
  for (let at = body.length - 1; at >= Math.max(2, body.length - BOTTOM_ROWS); at--) {
    const row = body[at]!;
    const [label = ''] = valuesOf(row);
    const test = TOTAL.test(label) ? isTotal : AVERAGE.test(label) ? isAverage : undefined;
    if (test === undefined && !isSingle(row)) return;
    const above = body.slice(0, at);
    if (
      row.cells.some((cell, column) =>
        test?.(
          cell,
          above.map(({ cells }) => cells[column] ?? ''),
        ),
      )
    )
      throw new TableProblem(
        `seems to end with totals in row ${row.number} (${quote(label)}); remove that row, or move it up if it is data`,
      );
  }
}

/** A sample may be called "total", so the row must also have a sum, or a gap that no other has. */
function isTotal(cell: string, above: readonly string[]): boolean {
  if (cell === '') return !above.includes('');
  return MARKS.some(
    (mark) => Math.abs(sumOf(above, mark) / sumOf([cell], mark) - 1) < ROUNDING_MAX,
  );
}

/** Whether a cell has the mean of different values, to as many decimals as it shows. */
function isAverage(cell: string, above: readonly string[]): boolean {
  if (cell === '' || new Set(above).size === 1) return false;
  return MARKS.some((mark) => {
    const unit = 10 ** -(/^\d+/.exec(cell.split(mark)[1] ?? '')?.[0].length ?? 0);
    return Math.abs(sumOf(above, mark) / above.length - sumOf([cell], mark)) <= unit / 2;
  });
}

function sumOf(cells: readonly string[], mark: DecimalMark): number {
  return cells.reduce(
    (sum, cell) => sum + Number(readNumber(cell.replaceAll(/[\p{Sc}%\s]/gu, '') || '0', mark)),
    0,
  );
}

/**
 * Checks the first row that has a single value. It is refused if an empty row sets it apart as a
 * footer or a section, and draws a warning if it only looks like one.
 * @param rows Rows with one cell for each of `names`.
 */
export function checkNotes(
  names: readonly string[],
  rows: readonly GridRow[],
  request: TableRequest,
): string[] {
  const at = rows.findIndex(isSingle);
  if (at < 1) return [];
  const row = rows[at]!;
  const empty = names.filter((_, column) => row.cells[column] === '');
  if (empty.every((name) => declaredColumn(request, name)?.required === false)) return [];
  const value = valuesOf(row)[0]!;
  const endsTable = at > 1 && (SECTION.test(value) || rows.slice(at).every(isSingle));
  const doubt = `has only ${quote(value)} in row ${row.number}, which may be a note; remove it, or declare its empty columns with \`required: false\` if it is data`;
  const followsGap = (index: number): boolean => rows[index]!.number > rows[index - 1]!.number + 1;
  // An empty row sets nothing apart in a double-spaced table.
  if (endsTable && followsGap(at) && !followsGap(at - 1)) throw new TableProblem(doubt);
  return followsGap(at) || endsTable ? [doubt] : [];
}
