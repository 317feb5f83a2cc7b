/**
 * Encodes the optional fields at the end of a record that has a hand-written codec. They are
 * written up to the last one that is set, so a record without newer fields has the bytes of earlier
 * versions. `positional.ts` does the same for declared records.
 */

/** A row of a record's table of trailing fields. The rows are in the order of the encoding. */
export interface TrailingField<T, V = unknown> {
  readonly isSet: (record: T) => boolean;
  /** Returns the field's encoded values, or placeholders if only a later field is set. */
  readonly encode: (record: T) => readonly V[];
}

/** Appends the trailing fields of a record to `encoded`, and returns that list. */
export function appendTrailingFields<T, V>(
  encoded: V[],
  table: readonly TrailingField<T, V>[],
  record: T,
): V[] {
  let count = table.length;
  while (count > 0 && !table[count - 1]!.isSet(record)) count--;
  for (let row = 0; row < count; row++)
    for (const value of table[row]!.encode(record)) encoded.push(value);
  return encoded;
}
