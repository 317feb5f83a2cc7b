/**
 * Encodes a snapshot section as CBOR. The section must already be an `EncodedValue`
 * (src/core/lib/encoded-value.ts).
 */
import { decode, encode } from 'cborg';
import type { EncodedValue } from '../core/lib/encoded-value.ts';
import type { Slice } from '../core/lib/slice.ts';
import { errorMessage } from '../errors.ts';
import { invalid } from './reader.ts';
import { SlicedWriter } from './sliced-writer.ts';

export function encodeSnapshotValue(plain: EncodedValue): Uint8Array {
  return encode(plain);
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
  if (!isPlain(value))
    throw invalid('expected only lists, strings, numbers, booleans, null and bytes');
  return value;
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
