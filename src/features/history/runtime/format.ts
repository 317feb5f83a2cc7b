/**
 * The format of a segment: a header line, then sections with one line per run, newest first. A
 * search reads only the sections that it needs. See src/features/history/DESIGN.md.
 */
import type { HistorySegment } from '../core/segments.ts';
import { utf8Length } from '../../../core/lib/json-text.ts';
import { HISTORY_KEY_LENGTH } from '../../../records/history.ts';
import type { HistoryPlace, StoredSummary } from '../../../runtime/api/history.ts';
import { crc32c } from '../../../runtime/storage/crc.ts';
import { cellOf, columnNames } from './columns.ts';
import { mapInSlices, runToCompletion, type Slice } from '../../../core/lib/slice.ts';

const FORMAT = 'skein-history';
const FORMAT_VERSION = 1;
/** The header, with its newline, is never longer. */
export const HEADER_BYTES_MAX = 1024;
const NEWLINE = 0x0a;
/** The length of the numbers in a line of the index. */
const NUMBERS_BYTES_MAX = 72;
/** Encoding one line costs this many `Slice` steps. */
const LINE_STEPS = 10;
const NOT_ASCII = /[\x80-\uffff]/;

const sectionNames = ['index', ...columnNames, 'summaries'] as const;
export type SectionName = (typeof sectionNames)[number];

/** A range of a segment, and its CRC-32C. */
export interface Extent {
  readonly offset: number;
  readonly length: number;
  readonly crc: number;
}

export type Header = Readonly<Record<SectionName, Extent>>;

/** Decides which of several summaries of one run counts. */
export interface Precedence {
  /** Whether the run succeeded or was rejected. A merge prefers these to any other result. */
  readonly isDecisive: boolean;
  /** Higher than the version of every summary that the cell had when it made this one. */
  readonly version: number;
}

/** A line of the section `index`. The extent is that of the summary within its section. */
export interface IndexEntry extends HistoryPlace, Precedence, Extent {
  readonly finishedAt: number;
}

/** One run of a segment. Compaction moves rows without parsing their summaries. */
export interface Row extends Omit<IndexEntry, keyof Extent> {
  /** The values of `columnNames`. */
  readonly cells: readonly string[];
  /** The summary as JSON. */
  readonly summary: string;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export function textOf(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Orders runs as the history lists them, newest first. */
export function byPlace(a: HistoryPlace, b: HistoryPlace): number {
  const [first, second] = [a.keys[0]!, b.keys[0]!];
  return b.submittedAt - a.submittedAt || (first < second ? 1 : first > second ? -1 : 0);
}

/** Orders the summaries of one run, with the one that counts first. */
export function byPrecedence(a: Precedence, b: Precedence): number {
  return Number(b.isDecisive) - Number(a.isDecisive) || b.version - a.version;
}

export function rowOf(run: StoredSummary, keys: readonly string[], precedence: Precedence): Row {
  const summary = JSON.stringify(run);
  const cells = columnNames.map((column) => cellOf(column, run, () => run));
  const { submittedAt, finishedAt } = run;
  const { isDecisive, version } = precedence;
  return { submittedAt, finishedAt, keys, isDecisive, version, cells, summary };
}

/** Returns an upper bound for the bytes that a row takes in a segment. */
export function rowBytes({ keys, cells, summary }: Row): number {
  let bytes = NUMBERS_BYTES_MAX + keys.length * (HISTORY_KEY_LENGTH + 1) + lineBytes(summary);
  for (const cell of cells) bytes += lineBytes(cell);
  return bytes;
}

function lineBytes(text: string): number {
  return 1 + (NOT_ASCII.test(text) ? utf8Length(text) : text.length);
}

function encodeLines(lines: readonly string[]): Uint8Array {
  return encoder.encode(`${lines.join('\n')}\n`);
}

export interface EncodedSegment extends Omit<HistorySegment, 'cid' | 'size'> {
  readonly bytes: Uint8Array;
}

/**
 * @param id Makes the blob unique, because the CID of a replaced segment can never be added again.
 * @param unsorted At least one row.
 */
export function encodeSegment(id: string, unsorted: readonly Row[]): EncodedSegment {
  return runToCompletion((slice) => encodeSegmentInSlices(id, unsorted, slice));
}

export function* encodeSegmentInSlices(
  id: string,
  unsorted: readonly Row[],
  slice: Slice,
): Generator<undefined, EncodedSegment> {
  const rows = unsorted.toSorted(byPlace);
  if (slice.spent(rows.length * LINE_STEPS)) yield undefined;
  const summaries = encodeLines(rows.map(({ summary }) => summary));
  if (slice.spent(rows.length * LINE_STEPS)) yield undefined;
  let offset = 0;
  const indexLine = ({ submittedAt, finishedAt, isDecisive, version, keys }: Row): string => {
    const end = summaries.indexOf(NEWLINE, offset) + 1;
    const extent = `${offset} ${end - offset} ${crc32c(summaries, offset, end)}`;
    offset = end;
    return `${submittedAt} ${finishedAt} ${Number(isDecisive)} ${version} ${extent} ${keys.join(' ')}`;
  };
  const index = yield* mapInSlices(rows, indexLine, LINE_STEPS, slice);
  const columns = columnNames.map((_, at) => rows.map(({ cells }) => cells[at]!));
  const texts = yield* mapInSlices([index, ...columns], encodeLines, rows.length, slice);
  // Each summary has its own checksum, so their section needs none.
  const extents = [...texts.map((bytes) => [bytes.length, crc32c(bytes)]), [offset, 0]];
  const sections = sectionNames.map((name, at) => [name, ...extents[at]!]);
  const header = JSON.stringify({ format: FORMAT, version: FORMAT_VERSION, id, sections });
  const parts = [encodeLines([header]), ...texts, summaries];
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return {
    bytes,
    runs: rows.length,
    from: rows.at(-1)!.submittedAt,
    to: rows[0]!.submittedAt,
    finishedAt: rows.reduce((last, row) => Math.max(last, row.finishedAt), 0),
    version: rows.reduce((highest, row) => Math.max(highest, row.version), 0),
  };
}

/** Returns undefined if the bytes do not begin with a header of this version. */
export function parseHeader(bytes: Uint8Array): Header | undefined {
  const end = bytes.subarray(0, HEADER_BYTES_MAX).indexOf(NEWLINE);
  let header: { format?: unknown; version?: unknown; sections?: unknown } | null;
  try {
    header = JSON.parse(textOf(bytes.subarray(0, Math.max(0, end)))) as typeof header;
  } catch {
    return undefined;
  }
  if (header?.format !== FORMAT || header.version !== FORMAT_VERSION) return undefined;
  const extents = new Map<unknown, Extent>();
  let offset = end + 1;
  for (const section of Array.isArray(header.sections) ? header.sections : []) {
    const [name, length, crc] = (Array.isArray(section) ? section : []) as unknown[];
    if (!isCount(length) || !isCount(crc)) return undefined;
    extents.set(name, { offset, length, crc });
    offset += length;
  }
  if (!sectionNames.every((name) => extents.has(name))) return undefined;
  return Object.fromEntries(sectionNames.map((name) => [name, extents.get(name)])) as Header;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

export function linesOf(section: string): string[] {
  const lines = section.split('\n');
  lines.pop();
  return lines;
}

export function parseEntry(line: string): IndexEntry {
  const [submittedAt, finishedAt, decisive, version, offset, length, crc, ...keys] =
    line.split(' ');
  return {
    submittedAt: Number(submittedAt),
    finishedAt: Number(finishedAt),
    isDecisive: decisive === '1',
    version: Number(version),
    offset: Number(offset),
    length: Number(length),
    crc: Number(crc),
    keys,
  };
}

/** Finds the entry with a key in the section `index`. No other field is as long as a key. */
export function findEntry(index: string, key: string): IndexEntry | undefined {
  const at = index.indexOf(key);
  if (at === -1) return undefined;
  return parseEntry(index.slice(index.lastIndexOf('\n', at) + 1, index.indexOf('\n', at)));
}

/** Decodes a whole segment, whose digest has been verified. */
export function decodeSegment(bytes: Uint8Array): Row[] | undefined {
  const header = parseHeader(bytes);
  if (header === undefined) return undefined;
  const lines = ({ offset, length }: Extent): string[] =>
    linesOf(textOf(bytes.subarray(offset, offset + length)));
  const columns = columnNames.map((name) => lines(header[name]));
  const summaries = lines(header.summaries);
  return lines(header.index).map((line, at) => {
    const { submittedAt, finishedAt, keys, isDecisive, version } = parseEntry(line);
    const cells = columns.map((column) => column[at]!);
    return { submittedAt, finishedAt, keys, isDecisive, version, cells, summary: summaries[at]! };
  });
}
