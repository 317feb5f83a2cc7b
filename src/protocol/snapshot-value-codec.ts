/**
 * Encodes a snapshot section as CBOR. The section must already be an `EncodedValue`
 * (src/core/lib/encoded-value.ts).
 */
import { decode, encode } from 'cborg';
import type { EncodedValue } from '../core/lib/encoded-value.ts';
import type { Slice } from '../core/lib/slice.ts';
import { errorMessage } from '../errors.ts';
import { invalid } from './encoding/reader.ts';
import { SlicedWriter } from './encoding/sliced-writer.ts';
import { CborCursor } from './encoding/wire-cbor.ts';
import { escapeMarks } from './encoding/message-bytes.ts';

export function encodeSnapshotValue(plain: EncodedValue): Uint8Array {
  return encode(escapeMarks(plain));
}

/**
 * A list is encoded incrementally if it has more than ITEMS_AT_ONCE items or is within the
 * outermost LEVELS levels of nesting. Two levels are enough to reach the two long lists in a
 * snapshot section.
 */
const ITEMS_AT_ONCE = 100;
const LEVELS = 2;

/**
 * Produces the same bytes as `encodeSnapshotValue`, in slices.
 * @param wrappers The number of lists that enclose the snapshot section, if it is nested in another
 * value.
 */
export function* encodeSnapshotValueInSlices(
  plain: EncodedValue,
  slice: Slice,
  wrappers = 0,
): Generator<undefined, Uint8Array> {
  const writer = new SlicedWriter();
  yield* write(writer, plain, LEVELS + wrappers, slice);
  return yield* writer.bytes(slice);
}

function* write(
  writer: SlicedWriter,
  plain: EncodedValue,
  levels: number,
  slice: Slice,
): Generator<undefined, void> {
  if (!Array.isArray(plain) || (levels === 0 && plain.length <= ITEMS_AT_ONCE)) {
    if (slice.spent(writer.value(plain))) yield undefined;
  } else if (plain.length > ITEMS_AT_ONCE) {
    yield* writer.items(plain.length, (i) => plain[i], 1, slice);
  } else {
    writer.list(plain.length);
    for (const item of plain) yield* write(writer, item, levels - 1, slice);
  }
}

/**
 * Decodes a snapshot section. CBOR maps and tags never occur in one and are rejected.
 * @throws SkeinError FRAME_INVALID
 */
export function decodeSnapshotValue(bytes: Uint8Array): EncodedValue {
  let value: unknown;
  try {
    value = decode(bytes, { useMaps: true, allowUndefined: false, allowIndefinite: false });
  } catch (error) {
    throw invalid(`not CBOR: ${errorMessage(error)}`);
  }
  return checkedPlain(value);
}

/** A section of up to this many bytes is decoded at once. */
const BYTES_AT_ONCE = 16 * 1024;
const BYTES_PER_STEP = 2;
/** Short lists are searched for long ones down to this level of nesting. */
const DECODED_LEVELS = 6;

/**
 * Like `decodeSnapshotValue`, in slices.
 * @throws SkeinError FRAME_INVALID, in any slice.
 */
export function* decodeSnapshotValueInSlices(
  bytes: Uint8Array,
  slice: Slice,
): Generator<undefined, EncodedValue> {
  if (bytes.length <= BYTES_AT_ONCE) {
    slice.spent(bytes.length / BYTES_PER_STEP);
    return decodeSnapshotValue(bytes);
  }
  const cursor = new CborCursor(bytes);
  const value = yield* read(cursor, DECODED_LEVELS, slice);
  if (!cursor.ended) throw invalid('unexpected trailing data');
  return value;
}

function* read(
  cursor: CborCursor,
  levels: number,
  slice: Slice,
): Generator<undefined, EncodedValue> {
  if (levels === 0 || !cursor.isAtList) return readWhole(cursor, slice);
  const length = cursor.list();
  const items: EncodedValue[] = [];
  while (items.length < length) {
    items.push(
      length > ITEMS_AT_ONCE ? readWhole(cursor, slice) : yield* read(cursor, levels - 1, slice),
    );
    if (slice.over) yield undefined;
  }
  return items;
}

function readWhole(cursor: CborCursor, slice: Slice): EncodedValue {
  const before = cursor.position;
  const value = checkedPlain(cursor.value());
  slice.spent((cursor.position - before) / BYTES_PER_STEP);
  return value;
}

function checkedPlain(value: unknown): EncodedValue {
  if (isPlain(value)) return value;
  throw invalid('expected only lists, strings, numbers, booleans, null and bytes');
}

function isPlain(value: unknown): value is EncodedValue {
  switch (typeof value) {
    case 'string':
    case 'number':
    case 'boolean':
      return true;
    case 'object':
      return (
        value === null ||
        value instanceof Uint8Array ||
        (Array.isArray(value) && value.every(isPlain))
      );
    default:
      return false;
  }
}
