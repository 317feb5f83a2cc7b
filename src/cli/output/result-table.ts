/** Arranges the results of a run as a table. The CLI and the web UI share this file. */
import { own } from '../../core/lib/own.ts';
import type { RunResultsJson } from '../../http/views/results.ts';
import { csv } from './csv.ts';
import { withJoinedElements } from '../../core/text/task-elements.ts';

export type ResultRow = RunResultsJson['rows'][number];

export interface ResultColumn {
  readonly head: string;
  /** Whether the column is a key of the item or an output value. Built-in columns are neither. */
  readonly part?: 'item' | 'values';
  readonly cell: (row: ResultRow) => string;
}

/** Selects the modules with items, if there are any, and of those the ones that report values. */
export function sweepRows(rows: readonly ResultRow[]): readonly ResultRow[] {
  const items = rows.filter(({ name, module }) => name !== module);
  const candidates = items.length > 0 ? items : rows;
  const reporting = new Set(candidates.filter(hasValues).map(({ module }) => module));
  return reporting.size > 0 ? candidates.filter(({ module }) => reporting.has(module)) : candidates;
}

function hasValues({ values, valuesDropped }: ResultRow): boolean {
  return valuesDropped || Object.keys(values).length > 0;
}

/** Returns the columns. A key or value whose name is taken gets a prefix, as in `outputs.phase`. */
export function columnsOf(rows: readonly ResultRow[], itemKeys: readonly string[]): ResultColumn[] {
  const taken = new Set(['module', 'phase', 'seconds']);
  const column = (part: 'item' | 'values', key: string): ResultColumn => {
    const head = taken.has(key) ? `${part === 'item' ? 'item' : 'outputs'}.${key}` : key;
    taken.add(head);
    const fieldsOf = (row: ResultRow) =>
      part === 'item' ? row.item : withJoinedElements(row.values);
    return { head, part, cell: (row) => cellText(own(fieldsOf(row), key)) };
  };
  const used = new Set(rows.flatMap(({ item }) => Object.keys(item)));
  const outputs = new Set(rows.flatMap(({ values }) => Object.keys(withJoinedElements(values))));
  return [
    { head: 'module', cell: ({ name }) => name },
    ...itemKeys.filter((key) => used.has(key)).map((key) => column('item', key)),
    ...[...outputs].sort().map((key) => column('values', key)),
    { head: 'phase', cell: ({ phase }) => phase },
    {
      head: 'seconds',
      cell: ({ phase, durationMs }) =>
        phase === 'cached' || durationMs === 0 ? '' : (durationMs / 1000).toFixed(1),
    },
  ];
}

function cellText(value: unknown): string {
  if (value === undefined || value === null) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** Sorts numbers by value. In both directions text, such as `nan`, follows them, and empty cells come last. */
export function ordered(
  rows: readonly ResultRow[],
  by: ResultColumn | undefined,
  reverse: boolean,
): readonly ResultRow[] {
  if (by === undefined) return reverse ? rows.toReversed() : rows;
  const texts = new Intl.Collator('en', { numeric: true });
  const keyed = rows.map((row) => {
    const text = by.cell(row).trim();
    const number = Number(text);
    return { row, text, number, rank: text === '' ? 2 : Number.isFinite(number) ? 0 : 1 };
  });
  keyed.sort((a, b) => {
    const order = a.rank === 0 ? a.number - b.number : texts.compare(a.text, b.text);
    return a.rank - b.rank || (reverse ? -order : order);
  });
  return keyed.map(({ row }) => row);
}

export function resultsCsv(columns: readonly ResultColumn[], rows: readonly ResultRow[]): string {
  return csv([
    columns.map(({ head }) => head),
    ...rows.map((row) => columns.map(({ cell }) => cell(row))),
  ]);
}
