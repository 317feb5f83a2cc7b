/** Gives a writer the fields that another node would decode. */
import { encodeMessage, inKeyOrder } from './message-bytes.ts';
import { decodeWire, Reader } from './reader.ts';

/** Returns a reader of the fields as they are after encoding and decoding. */
export function roundTrip(fields: readonly unknown[]): Reader {
  return survivesEncoding(fields)
    ? new Reader(fields)
    : decodeWire(encodeMessage(fields, inKeyOrder));
}

/** Whether a value is certain to be decoded exactly as it is. Most results have only such fields. */
export function survivesEncoding(value: unknown): boolean {
  if (typeof value === 'number') return Number.isSafeInteger(value) && !Object.is(value, -0);
  if (typeof value === 'string') return value.isWellFormed();
  if (!Array.isArray(value)) return value === null || typeof value === 'boolean';
  // Unlike `every`, this loop also visits the holes of a sparse array.
  for (const item of value) if (!survivesEncoding(item)) return false;
  return true;
}
