/**
 * Limits the cardinality of user-defined label values, because each one uses memory until the node
 * stops.
 */
export class BoundedNames {
  readonly #known = new Set<string>();
  readonly #countMax: number;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** Returns `name`, or `other` if it is new and the limit has been reached. */
  of(name: string): string {
    if (this.#known.size < this.#countMax) this.#known.add(name);
    return this.#known.has(name) ? name : 'other';
  }
}
