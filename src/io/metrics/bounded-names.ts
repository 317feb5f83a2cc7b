/**
 * Limits the cardinality of user-defined label values, because each one uses memory until the node
 * stops.
 */
export class BoundedNames {
  readonly #known = new Set<string>();
  readonly #countMax: number;
  readonly #onNew: (label: string) => void;

  /** @param onNew Called once for each value that `of` returns, before it is first returned. */
  constructor(countMax: number, onNew: (label: string) => void) {
    this.#countMax = countMax;
    this.#onNew = onNew;
  }

  /** Returns `name`, or `other` if it is new and the limit has been reached. */
  of(name: string): string {
    const label = this.#known.size < this.#countMax || this.#known.has(name) ? name : 'other';
    if (!this.#known.has(label)) {
      this.#known.add(label);
      this.#onNew(label);
    }
    return label;
  }
}
