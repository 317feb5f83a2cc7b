/** Describes rows of a sheet, for the checks of its layout and their messages. */
import { commaList } from '../../../core/text/list.ts';
import { quote } from '../../text/problems.ts';
import type { GridRow } from './table.ts';

const QUOTED_ROWS_MAX = 5;

/** Returns the cells that are not empty. */
export function valuesOf({ cells }: GridRow): string[] {
  return cells.filter((cell) => cell !== '');
}

export function startsWithHash({ cells }: GridRow): boolean {
  return cells[0]!.startsWith('#');
}

export function quoteRow(row: GridRow): string {
  return quote(valuesOf(row).join(', '));
}

export function quoteRows(rows: readonly GridRow[]): string {
  return commaList(rows.slice(0, QUOTED_ROWS_MAX).map(quoteRow), QUOTED_ROWS_MAX, rows.length);
}
