/** The output formats of `-o`: tables for people, and JSON, YAML or names for programs. */
import { yaml } from '../../options/yaml-library.ts';
import { hasControls } from '../../terminal/sanitize.ts';
import { line, type CliIo } from '../io.ts';
import { table, tableWidth, type Column } from './table.ts';

export const formats = ['table', 'wide', 'json', 'yaml', 'name', 'jsonl'] as const;
export type Format = (typeof formats)[number];

export function isHumanReadable(format: Format): boolean {
  return format === 'table' || format === 'wide';
}

/** Describes how to print a list in each output format. */
export interface Listing<T> {
  /** The complete API response, for `json` and `yaml`. */
  readonly whole: unknown;
  readonly rows: readonly T[];
  readonly columns: readonly Column<T>[];
  readonly name: (row: T) => string;
  /** The message that replaces a table without rows. */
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
        rows.length === 0 ? empty : table(rows, columns, format === 'wide', tableWidth(io.stdout)),
      );
  }
}

export function printData(io: CliIo, format: 'json' | 'jsonl' | 'yaml', data: unknown): void {
  io.stdout.writeEncoded(
    format === 'yaml' ? yamlOf(data) : `${JSON.stringify(data, null, format === 'json' ? 2 : 0)}\n`,
  );
}

/**
 * Encodes data as YAML. Strings with control characters are double-quoted, because YAML has escapes
 * only in that style.
 */
function yamlOf(data: unknown): string {
  const { Document, visit } = yaml();
  const document = new Document(data);
  visit(document, {
    Scalar(_key, scalar) {
      if (typeof scalar.value === 'string' && hasControls(scalar.value))
        scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return document.toString();
}

/** Prints a single object. `people` renders it for the `table` and `wide` formats. */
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
