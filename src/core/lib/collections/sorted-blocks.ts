/** A sorted list for up to millions of items, in which a change moves only the items of one block. */
import { assert } from '../assert.ts';

/** The items of a block are in order. `versionOf` tells whether they have changed. */
export interface Block<T> {
  readonly items: T[];
  version: object | undefined;
}

export class SortedBlocks<T> {
  readonly #blocks: Block<T>[] = [];
  readonly #compare: (a: T, b: T) => number;
  readonly #blockItemsMax: number;
  #size = 0;

  /** @param compare No two items of the list may compare equal. */
  constructor(compare: (a: T, b: T) => number, blockItemsMax = 512) {
    this.#compare = compare;
    this.#blockItemsMax = blockItemsMax;
  }

  get size(): number {
    return this.#size;
  }

  /** The division into blocks depends only on the sequence of changes. No block is empty. */
  get blocks(): readonly Block<T>[] {
    return this.#blocks;
  }

  get first(): T | undefined {
    return this.#blocks[0]?.items[0];
  }

  get last(): T | undefined {
    return this.#blocks.at(-1)?.items.at(-1);
  }

  add(item: T): void {
    const { last } = this;
    this.#size++;
    // Most items arrive in order, and need no search.
    if (last === undefined || this.#compare(last, item) < 0) return this.#append(item);
    const blocks = this.#blocks;
    const [at, position] = this.#locate((other) => this.#compare(other, item) < 0);
    const block = blocks[at]!;
    block.version = undefined;
    block.items.splice(position, 0, item);
    if (block.items.length > this.#blockItemsMax)
      blocks.splice(at + 1, 0, {
        items: block.items.splice(block.items.length >> 1),
        version: undefined,
      });
  }

  #append(item: T): void {
    const block = this.#blocks.at(-1);
    if (block === undefined || block.items.length >= this.#blockItemsMax) {
      this.#blocks.push({ items: [item], version: undefined });
      return;
    }
    block.version = undefined;
    block.items.push(item);
  }

  /** Appends sorted items as one block, which restores the division of an earlier list. */
  appendBlock(items: T[]): void {
    assert(items.length > 0, 'a block must not be empty');
    this.#blocks.push({ items, version: undefined });
    this.#size += items.length;
  }

  /** Removes an item that is in the list. */
  delete(item: T): void {
    const [at, position] = this.#locate((other) => this.#compare(other, item) < 0);
    const block = this.#blocks[at];
    assert(block?.items[position] === item, 'a deleted item must be in the list');
    block.items.splice(position, 1);
    block.version = undefined;
    this.#size--;
    if (block.items.length === 0) this.#blocks.splice(at, 1);
    else if (!this.#joinIfSmall(at)) this.#joinIfSmall(at - 1);
  }

  /** Puts an item in the place of the one that compares equal to it. */
  replace(item: T): void {
    const [at, position] = this.#locate((other) => this.#compare(other, item) < 0);
    this.#blocks[at]!.items[position] = item;
    this.#blocks[at]!.version = undefined;
  }

  /** Returns the first item for which `isBefore` is false. It must be true for all earlier ones. */
  firstFrom(isBefore: (item: T) => boolean): T | undefined {
    const [at, position] = this.#locate(isBefore);
    return this.#blocks[at]?.items[position];
  }

  /** Counts the leading items for which `isBefore` is true. */
  countBefore(isBefore: (item: T) => boolean): number {
    const [at, position] = this.#locate(isBefore);
    let count = position;
    for (let earlier = 0; earlier < at; earlier++) count += this.#blocks[earlier]!.items.length;
    return count;
  }

  /** Yields the items from `firstFrom(isBefore)` on. The list must not change meanwhile. */
  *from(isBefore: (item: T) => boolean = () => false): Generator<T, void> {
    let [at, position] = this.#locate(isBefore);
    for (; at < this.#blocks.length; at++, position = 0) {
      const { items } = this.#blocks[at]!;
      while (position < items.length) yield items[position++]!;
    }
  }

  /** Yields the items, last first. The list must not change meanwhile. */
  *backwards(): Generator<T, void> {
    for (let at = this.#blocks.length - 1; at >= 0; at--) {
      const { items } = this.#blocks[at]!;
      for (let position = items.length - 1; position >= 0; position--) yield items[position]!;
    }
  }

  /** Returns the block and position of `firstFrom(isBefore)`, or the position after the last block. */
  #locate(isBefore: (item: T) => boolean): [block: number, position: number] {
    const at = partitionPoint(this.#blocks, ({ items }) => isBefore(items[items.length - 1]!));
    const block = this.#blocks[at];
    return [at, block === undefined ? 0 : partitionPoint(block.items, isBefore)];
  }

  /** Joins a block with the next one, so that deletions do not leave many small blocks. */
  #joinIfSmall(at: number): boolean {
    const [block, next] = [this.#blocks[at], this.#blocks[at + 1]];
    if (block === undefined || next === undefined) return false;
    if (2 * (block.items.length + next.items.length) > this.#blockItemsMax) return false;
    block.items.push(...next.items);
    block.version = undefined;
    this.#blocks.splice(at + 1, 1);
    return true;
  }
}

/** Returns an object that stays the same until the block changes, for use as the key of a cache. */
export function versionOf(block: Block<unknown>): object {
  return (block.version ??= {});
}

function partitionPoint<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
