/** Handles rows that start with `#`. They are data by default, because `#1` or `#ff0000` may be. */
import { formatCount } from '../../../core/text/count.ts';
import { columnKey, knownNames } from './columns.ts';
import { quoteRow, quoteRows, startsWithHash } from './row-text.ts';
import type { GridRow, TableRequest } from './table.ts';

/** Returns the test for rows to skip. A header such as `#CHROM` stays if the pipeline names it. */
export function commentTest(request: TableRequest): (row: GridRow) => boolean {
  const known = knownNames(request);
  return (row) =>
    request.comments === true && startsWithHash(row) && !known.has(columnKey(row.cells[0]!));
}

export function commentWarnings(
  skipped: readonly GridRow[],
  body: readonly GridRow[],
  { comments }: TableRequest,
): string[] {
  if (skipped.length > 0)
    return [`has ${formatCount(skipped.length, 'comment')}; ignoring ${quoteRows(skipped)}`];
  const marked = comments === undefined ? body.find(startsWithHash) : undefined;
  if (marked === undefined) return [];
  return [
    `has \`#\` at the start of row ${marked.number} (${quoteRow(marked)}), which is read as data; set \`comments\` to true to skip such rows, or to false to keep them`,
  ];
}
