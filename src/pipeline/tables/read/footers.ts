/** Finds rows below a table that are not data, and would otherwise run as items. */
import { quote } from '../../text/problems.ts';
import { declaredColumn } from './columns.ts';
import { readNumber, type DecimalMark } from './numbers.ts';
import { TableProblem, type GridRow, type TableRequest } from './table.ts';

const SUMMARY =
  /^(?:(?:grand |sub)?total[es]?|totaal|sum|summe|somme|gesamt(?:ergebnis)?|average|avg|mean|mittelwert|moyenne):?$/i;
/** Totals are among this many rows at the end, because notes may follow them. */
const BOTTOM_ROWS = 10;
/** A sheet saves rounded numbers, so their sum may differ from its total by this fraction. */
const ROUNDING_MAX = 0.01;

function valuesOf({ cells }: GridRow): string[] {
  return cells.filter((cell) => cell !== '');
}

export function refuseTotals(body: readonly GridRow[]): void {
  for (let at = Math.max(2, body.length - BOTTOM_ROWS); at < body.length; at++) {
    const row = body[at]!;
    const [label = ''] = valuesOf(row);
    // Above the last row, an empty cell is too little evidence.
    if (SUMMARY.test(label) && summarizes(row, body.slice(0, at), at === body.length - 1))
      throw new TableProblem(
        `seems to end with totals in row ${row.number} (${quote(label)}); remove that row, or move it to the top if it is data`,
      );
  }
}

/** A sample may be called "total", so the row must have a sum, a mean, or a gap that no other has. */
function summarizes(row: GridRow, others: readonly GridRow[], countsGaps: boolean): boolean {
  const isComputed = (at: number, mark: DecimalMark): boolean => {
    const amounts = [row, ...others].map(({ cells }) =>
      Number(readNumber(cells[at]?.replaceAll(/[\p{Sc}%\s]/gu, '') || '0', mark)),
    );
    const own = amounts.shift()!;
    const sum = amounts.reduce((a, b) => a + b, 0);
    // Any row has the mean of a column whose values are all the same.
    const results = new Set(amounts).size > 1 ? [sum, sum / amounts.length] : [sum];
    return results.some((result) => Math.abs(result / own - 1) < ROUNDING_MAX);
  };
  return row.cells.some((cell, at) =>
    cell === ''
      ? countsGaps && others.every(({ cells }) => (cells[at] ?? '') !== '')
      : isComputed(at, '.') || isComputed(at, ','),
  );
}

/**
 * Checks the first row that has a single value. It is refused if an empty row sets it apart, and
 * draws a warning if only such rows follow it.
 * @param rows Rows with one cell for each of `names`.
 */
export function checkNotes(
  names: readonly string[],
  rows: readonly GridRow[],
  request: TableRequest,
): string[] {
  const isSingle = (row: GridRow): boolean => valuesOf(row).length === 1;
  const at = rows.findIndex(isSingle);
  if (at < 1) return [];
  const row = rows[at]!;
  const empty = names.filter((_, column) => row.cells[column] === '');
  if (empty.every((name) => declaredColumn(request, name)?.required === false)) return [];
  const doubt = `has only ${quote(valuesOf(row)[0]!)} in row ${row.number}, which may be a note; remove it, or declare its empty columns with \`required: false\` if it is data`;
  const followsGap = (index: number): boolean => rows[index]!.number > rows[index - 1]!.number + 1;
  // An empty row sets nothing apart in a double-spaced table.
  if (at > 1 && followsGap(at) && !followsGap(at - 1)) throw new TableProblem(doubt);
  return followsGap(at) || (at > 1 && rows.slice(at).every(isSingle)) ? [doubt] : [];
}
