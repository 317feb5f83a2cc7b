/** Reads a table from CSV, TSV, JSON, JSON Lines or .xlsx. See docs/reference/pipeline/top-level.md#how-a-table-is-read. */
import { sizeText } from '../../../core/text/size.ts';
import { quote } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import { readWorkbook } from '../workbook/read-workbook.ts';
import { readColumn } from './cells.ts';
import { columnKey, knownNames } from './columns.ts';
import { readDelimited } from './delimited.ts';
import { decodeText } from '../../text/decode-text.ts';
import { readJsonRows } from './json-rows.ts';
import { noSections } from './sections.ts';
import {
  TABLE_BYTES_MAX,
  TableProblem,
  type Grid,
  type SheetText,
  type Table,
  type TableRequest,
} from './table.ts';

const ZIP_SIGNATURE = '504b0304';

/** Formats that cannot be read, by their first bytes in hex. */
const BINARY_FORMATS = {
  d0cf11e0:
    'is an .xls workbook or has a password; save it as .xlsx without one, or as "CSV UTF-8"',
  '1f8b': 'is compressed; unpack it with gunzip',
  '5041523115': 'is a Parquet file; export it as CSV',
};

/**
 * Reads a table in any of the formats.
 * @throws TableProblem
 */
export async function readTableFile(bytes: Uint8Array, request: TableRequest): Promise<Table> {
  if (bytes.length > TABLE_BYTES_MAX)
    throw new TableProblem(`is larger than ${sizeText(TABLE_BYTES_MAX)}`);
  if (!hasSignature(bytes, ZIP_SIGNATURE)) return readTable(bytes, request);
  const { text, warnings } = await readWorkbook({ bytes, request });
  return tableOf(readDelimited(text, { ...request, delimiter: ',' }), request, warnings);
}

/**
 * Reads a table in one of the text formats.
 * @throws TableProblem
 */
export function readTable(bytes: Uint8Array, request: TableRequest): Table {
  const { text, warnings } = textOf(bytes, request);
  const isJson =
    /\.(?:jsonl?|ndjson)$/i.test(request.fileName) || /^\s*(?:\[\s*[{\]]|\{\s*")/.test(text);
  if (isJson && request.section !== undefined) throw noSections(request.section);
  const grid = (isJson ? readJsonRows : readDelimited)(text, request);
  return tableOf(grid, request, warnings);
}

/** @param notices The warnings from decoding the file. */
function tableOf(grid: Grid, request: TableRequest, notices: readonly string[]): Table {
  const warnings = [
    ...grid.warnings,
    ...notices,
    ...(grid.rows.length === 0 ? ['has no rows'] : []),
  ];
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
function textOf(bytes: Uint8Array, { encoding }: TableRequest): SheetText {
  for (const [signature, message] of Object.entries(BINARY_FORMATS))
    if (hasSignature(bytes, signature)) throw new TableProblem(message);
  const decoded = decodeText(bytes, encoding);
  if ('fault' in decoded)
    throw new TableProblem(
      `${decoded.fault} ("CSV UTF-8" in Excel), or set \`encoding\` to the file's encoding, such as windows-1252`,
    );
  const { text } = decoded;
  if (text.trim() === '') throw new TableProblem('is empty');
  if (/^\s*```/.test(text))
    throw new TableProblem('starts with a Markdown code fence; remove the lines with ```');
  return { text: text.replaceAll(/\r\n?/g, '\n'), warnings: [] };
}

function hasSignature(bytes: Uint8Array, hex: string): boolean {
  return Buffer.from(bytes.subarray(0, hex.length / 2)).toString('hex') === hex;
}
