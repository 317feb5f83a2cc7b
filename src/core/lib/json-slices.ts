/**
 * Parses large JSON texts in slices. It only looks for the ends of the entries of long lists and
 * objects, and leaves all else to JSON.parse.
 */
import type { Slice } from './slice.ts';

/** A text of up to this many bytes is parsed at once. */
const BATCH_BYTES = 64 * 1024;
/** Lists and objects below this depth are parsed at once. Each level is scanned once more. */
const DEPTH_MAX = 3;
const SCANNED_BYTES_PER_STEP = 20;
const PARSED_BYTES_PER_STEP = 5;

const [QUOTE, BACKSLASH, COMMA, COLON, OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] =
  Array.from('"\\,:[]{}', (character) => character.charCodeAt(0));

const decoder = new TextDecoder();

/**
 * Returns what JSON.parse returns for the UTF-8 text in `bytes`.
 * @throws SyntaxError
 */
export function* parseJsonInSlices(
  bytes: Uint8Array,
  slice: Slice,
  depth = 0,
): Generator<undefined, unknown> {
  const isList = bytes[0] === OPEN_LIST && bytes.at(-1) === CLOSE_LIST;
  const isObject = bytes[0] === OPEN_OBJECT && bytes.at(-1) === CLOSE_OBJECT;
  if (bytes.length <= BATCH_BYTES || depth === DEPTH_MAX || !(isList || isObject)) {
    slice.spent(bytes.length / PARSED_BYTES_PER_STEP);
    return JSON.parse(decoder.decode(bytes));
  }
  const inner = bytes.subarray(1, -1);
  if (isList) return yield* parseList(inner, slice);
  const entries: [string, unknown][] = [];
  for (let from = 0; from <= inner.length;) {
    const colon = yield* separatorAt(inner, from, from, COLON!, slice);
    const key: unknown = JSON.parse(decoder.decode(inner.subarray(from, colon)));
    if (typeof key !== 'string') throw new SyntaxError('the key of an object must be a string');
    const end = yield* separatorAt(inner, colon + 1, colon + 1, COMMA!, slice);
    entries.push([key, yield* parseJsonInSlices(inner.subarray(colon + 1, end), slice, depth + 1)]);
    if (slice.over) yield undefined;
    from = end + 1;
  }
  return Object.fromEntries(entries);
}

/** Parses the entries of a list, without its brackets, in batches. */
function* parseList(inner: Uint8Array, slice: Slice): Generator<undefined, unknown[]> {
  const list: unknown[] = [];
  for (let from = 0; from <= inner.length;) {
    const end = yield* separatorAt(inner, from, from + BATCH_BYTES, COMMA!, slice);
    const batch = JSON.parse(`[${decoder.decode(inner.subarray(from, end))}]`) as unknown[];
    if (batch.length === 0 && end - from < inner.length)
      throw new SyntaxError('an entry of a list is missing');
    for (const entry of batch) list.push(entry);
    if (slice.spent((end - from) / PARSED_BYTES_PER_STEP)) yield undefined;
    from = end + 1;
  }
  return list;
}

/** How far a text has been scanned, and in which brackets and quotes that position is. */
interface Scan {
  at: number;
  depth: number;
  isInString: boolean;
}

/**
 * Returns the position of the first `separator` from `earliest` on that is outside all strings,
 * lists and objects, or the length of the text.
 */
function* separatorAt(
  bytes: Uint8Array,
  from: number,
  earliest: number,
  separator: number,
  slice: Slice,
): Generator<undefined, number> {
  const scan: Scan = { at: from, depth: 0, isInString: false };
  while (scan.at < bytes.length) {
    const before = scan.at;
    const isFound = advance(scan, bytes, earliest, separator);
    if (slice.spent((scan.at - before) / SCANNED_BYTES_PER_STEP)) yield undefined;
    if (isFound) return scan.at;
  }
  return bytes.length;
}

/** Scans one batch of bytes, and returns whether it has stopped at the separator. */
function advance(scan: Scan, bytes: Uint8Array, earliest: number, separator: number): boolean {
  let { at, depth, isInString } = scan;
  const end = Math.min(bytes.length, at + BATCH_BYTES);
  for (; at < end; at++) {
    const byte = bytes[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += byte === BACKSLASH ? 1 : 0;
    else if (byte === OPEN_LIST || byte === OPEN_OBJECT) depth++;
    else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) depth--;
    else if (byte === separator && depth === 0 && at >= earliest) break;
  }
  Object.assign(scan, { at, depth, isInString });
  return at < end;
}
