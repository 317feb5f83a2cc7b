/**
 * Encodes the optional fields at the end of a record that has a hand-written codec. They are
 * written up to the last one that is set, so a record without newer fields has the bytes of earlier
 * versions. `positional.ts` does the same for declared records.
 *
 * A record's table is a chain of `row` calls in the order of the encoding. A list of rows would be
 * slower, and the leader encodes such records for every claim.
 */
export class TrailingFields<V> {
  readonly #encoded: V[];
  /** The length of the list up to the last row that is set. */
  #length: number;

  /** @param encoded The record's other fields, to which the rows are appended. */
  constructor(encoded: V[]) {
    this.#encoded = encoded;
    this.#length = encoded.length;
  }

  /** Appends one or two values. A field that is not set gives placeholders. */
  row(isSet: boolean, value: V, second?: V): this {
    this.#encoded.push(value);
    if (second !== undefined) this.#encoded.push(second);
    if (isSet) this.#length = this.#encoded.length;
    return this;
  }

  /** Removes the rows after the last one that is set, and returns the whole record. */
  cut(): V[] {
    while (this.#encoded.length > this.#length) this.#encoded.pop();
    return this.#encoded;
  }
}
