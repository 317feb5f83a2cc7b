/**
 * Formats tables as kubectl does: upper-case headings, three spaces between columns, and no
 * borders.
 */
import { shortSpan } from '../../core/text/duration.ts';
import { widthOf } from '../../terminal/layout-libraries.ts';
import { sanitize } from '../../terminal/sanitize.ts';

export interface Column<T> {
  readonly head: string;
  readonly cell: (row: T) => string;
  /** Whether the column is shown only with `-o wide`. */
  readonly wide?: boolean;
}

const GAP = '   ';

export function table<T>(rows: readonly T[], columns: readonly Column<T>[], wide: boolean): string {
  const shown = columns.filter((column) => wide || column.wide !== true);
  const lines = [
    shown.map((column) => column.head),
    // Cells are sanitised before they are measured, and newlines are replaced so that a cell cannot
    // fake a row.
    ...rows.map((row) =>
      shown.map((column) => sanitize(column.cell(row)).replaceAll(/[\t\n]/g, ' ') || '-'),
    ),
  ];
  const widths = shown.map((_column, i) =>
    lines.reduce((most, cells) => Math.max(most, widthOf(cells[i] ?? '')), 0),
  );
  return lines
    .map((cells) =>
      cells
        .map((cell, i) => cell + ' '.repeat((widths[i] ?? 0) - widthOf(cell)))
        .join(GAP)
        .trimEnd(),
    )
    .join('\n');
}

/** Formats how long ago a time of the API was, or returns '' if it is unknown. */
export function ageCell(time: string | null, now: number): string {
  return time === null ? '' : shortSpan(now - Date.parse(time));
}
