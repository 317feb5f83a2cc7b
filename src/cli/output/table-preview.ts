/** Formats the first rows of a table parameter, so that a user can check how it was read. */
import { groupedCount } from '../../core/text/count.ts';
import { excerpt } from '../../core/text/phrase.ts';
import type { TablePreview, TableRow } from '../../pipeline/tables/read/table.ts';
import { oneLine } from './format.ts';
import { table } from './table.ts';

const SHOWN_ROWS_MAX = 5;
const CELL_LENGTH_MAX = 40;

export function previewLines({ param, fileName, columns, rows }: TablePreview): string[] {
  const shorten = (text: string): string => excerpt(oneLine(text), CELL_LENGTH_MAX);
  const heading = oneLine(`${param}: ${fileName}, ${groupedCount(rows.length, 'row')}`);
  const grid = table(
    rows.slice(0, SHOWN_ROWS_MAX),
    columns.map((name) => ({
      head: shorten(name),
      cell: ({ cells }: TableRow) => shorten(String(cells[name] ?? '')),
    })),
    false,
  );
  const hidden = rows.length - SHOWN_ROWS_MAX;
  return ['', heading, grid, ...(hidden > 0 ? [`… and ${groupedCount(hidden, 'more row')}`] : [])];
}
