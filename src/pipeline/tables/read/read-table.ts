/** Reads a table from CSV, TSV, JSON or JSON Lines. See docs/reference/tables.md. */
import { sizeText } from '../../../core/text/size.ts';
import { decodeText } from '../../text/decode-text.ts';
import { quote } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import { readColumn } from './cells.ts';
import { columnKey, knownNames } from './columns.ts';
import { readDelimited } from './delimited.ts';
import { readJsonRows } from './json-rows.ts';
import { TABLE_BYTES_MAX, TableProblem, type Table, type TableRequest } from './table.ts';

/** Formats that are not text, by their first bytes in hex. */
const BINARY_FORMATS = {
  '504b0304':
    'is a workbook (.xlsx, .ods or .numbers) or a zip archive; save the sheet as "CSV UTF-8"',
  d0cf11e0: 'is an Excel workbook; save the sheet as "CSV UTF-8"',
  '1f8b': 'is compressed; unpack it with gunzip',
  '5041523115': 'is a Parquet file; export it as CSV',
};

/** @throws TableProblem */
export function readTable(bytes: Uint8Array, request: TableRequest): Table {
  const text = textOf(bytes, request);
  const isJson =
    /\.(?:jsonl?|ndjson)$/i.test(request.fileName) || /^\s*(?:\[\s*[{\]]|\{\s*")/.test(text);
  const grid = (isJson ? readJsonRows : readDelimited)(text, request);
  const warnings = [...grid.warnings, ...(grid.rows.length === 0 ? ['has no rows'] : [])];
  const known = knownNames(request);
  const present = grid.names.map((name) => known.get(columnKey(name)) ?? name.normalize());
  const absent = [...known.values()].filter((name) => !present.includes(name));
  const others = present.filter((name) => !known.has(columnKey(name)));
  for (const name of absent) {
    // `fastq_1` is not a misspelling of `fastq_2`.
    const near = suggest(
      name,
      others.filter((other) => unnumbered(other) !== unnumbered(name)),
    );
    if (near !== undefined)
      throw new TableProblem(
        `has a column ${quote(near)} in its header, but not the optional column ${quote(name)}; correct the spelling, or declare both`,
      );
  }
  const columns = [...present, ...absent];
  const values = columns.map((name, at) =>
    readColumn(grid, { name, at, isKnown: known.has(columnKey(name)) }, request, (warning) =>
      warnings.push(warning),
    ),
  );
  const rows = grid.rows.map(({ number }, row) => ({
    number,
    cells: Object.fromEntries(columns.map((name, at) => [name, values[at]![row] ?? null])),
  }));
  return { columns, rows, warnings };
}

function unnumbered(name: string): string {
  return columnKey(name).replaceAll(/[1-9]\d*/g, '1');
}

/** Returns the text of a table, with LF line ends. */
function textOf(bytes: Uint8Array, { encoding }: TableRequest): string {
  if (bytes.length > TABLE_BYTES_MAX)
    throw new TableProblem(`is larger than ${sizeText(TABLE_BYTES_MAX)}`);
  const start = Buffer.from(bytes.subarray(0, 8)).toString('hex');
  for (const [signature, message] of Object.entries(BINARY_FORMATS))
    if (start.startsWith(signature)) throw new TableProblem(message);
  const decoded = decodeText(bytes);
  const text = 'text' in decoded ? decoded.text : legacyText(bytes, decoded.fault, encoding);
  if (text.trim() === '') throw new TableProblem('is empty');
  if (/^\s*```/.test(text))
    throw new TableProblem('starts with a Markdown code fence; remove the lines with ```');
  return text.replaceAll(/\r\n?/g, '\n');
}

function legacyText(bytes: Uint8Array, fault: string, encoding: string | undefined): string {
  if (encoding === undefined)
    throw new TableProblem(`${fault}, or set \`encoding\`, for example to windows-1252`);
  try {
    // Without `stream`, some versions of Node.js read windows-1252 as Latin-1.
    const decoder = new TextDecoder(encoding, { fatal: true });
    return decoder.decode(bytes, { stream: true }) + decoder.decode();
  } catch {
    throw new TableProblem(`cannot be read as UTF-8 or as ${quote(encoding)}`);
  }
}
