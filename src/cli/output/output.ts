/** `-o`: the same data for people and for programs. */
import { Option } from 'commander';
import { Document, visit } from 'yaml';
import { hasControls } from '../../terminal/sanitize.ts';
import { line, type CliIo } from '../io.ts';
import { table, type Column } from './table.ts';

const formats = ['table', 'wide', 'json', 'yaml', 'name', 'jsonl'] as const;
export type Format = (typeof formats)[number];

export function outputOption(fallback: Format = 'table'): Option {
  return new Option('-o, --output <format>', 'how to print').choices(formats).default(fallback);
}

export function isForPeople(format: Format): boolean {
  return format === 'table' || format === 'wide';
}

/** How one kind of thing is printed in each format. */
export interface Listing<T> {
  /** The whole answer, for json and yaml. */
  readonly whole: unknown;
  readonly rows: readonly T[];
  readonly columns: readonly Column<T>[];
  readonly name: (row: T) => string;
  /** Said to people when there are no rows. */
  readonly empty: string;
}

export function printList<T>(io: CliIo, format: Format, listing: Listing<T>): void {
  const { whole, rows, columns, name, empty } = listing;
  switch (format) {
    case 'json':
    case 'yaml':
      return printData(io, format, whole);
    case 'jsonl':
      for (const row of rows) printData(io, format, row);
      return;
    case 'name':
      for (const row of rows) io.stdout.writeData(`${name(row)}\n`);
      return;
    case 'table':
    case 'wide':
      line(
        rows.length === 0 ? io.stderr : io.stdout,
        rows.length === 0 ? empty : table(rows, columns, format === 'wide'),
      );
  }
}

export function printData(io: CliIo, format: 'json' | 'jsonl' | 'yaml', data: unknown): void {
  io.stdout.writeEncoded(
    format === 'yaml' ? yamlOf(data) : `${JSON.stringify(data, null, format === 'json' ? 2 : 0)}\n`,
  );
}

/** YAML can escape a control character only within double quotes. */
function yamlOf(data: unknown): string {
  const document = new Document(data);
  visit(document, {
    Scalar(_key, scalar) {
      if (typeof scalar.value === 'string' && hasControls(scalar.value))
        scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return document.toString();
}

/** One thing: for people by `people`, for programs as data. */
export function printOne(
  io: CliIo,
  format: Format,
  data: unknown,
  name: string,
  people: () => string,
): void {
  if (format === 'table' || format === 'wide') line(io.stdout, people());
  else if (format === 'name') io.stdout.writeData(`${name}\n`);
  else printData(io, format, data);
}
