/** An index in which almost every key has one item, which then needs no array. */
export class MultiIndex<Key, Item extends object> {
  readonly #items = new Map<Key, Item | Item[]>();

  /** Returns the items of a key in no particular order. A later change leaves the result alone. */
  get(key: Key): readonly Item[] {
    const found = this.#items.get(key);
    return found === undefined ? [] : Array.isArray(found) ? found : [found];
  }

  add(key: Key, item: Item): void {
    this.#items.set(key, this.#items.has(key) ? [...this.get(key), item] : item);
  }

  delete(key: Key, item: Item): void {
    const rest = this.get(key).filter((other) => other !== item);
    if (rest.length === 0) this.#items.delete(key);
    else this.#items.set(key, rest.length === 1 ? rest[0]! : rest);
  }
}
