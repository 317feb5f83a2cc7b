/**
 * Decides which items of a streaming run have their files in the cluster. It does no I/O, so the
 * simulator's client uses it too. See src/core/cell/streams/DESIGN.md.
 */
import type { UploadWindow } from '../../records/upload.ts';

/** Each slot has an item that runs, one that waits for it, and one that is being delivered. */
const ITEMS_PER_SLOT = 3;
/** Small items may exceed that number up to this size and this count, because they finish quickly. */
const SMALL_WINDOW_BYTES = 64 * 1024 * 1024;
const SMALL_WINDOW_ITEMS = 1024;

export interface WindowItem {
  /** The position of the item's `foreach` module in the run. */
  readonly module: number;
  /** The position among that module's items. */
  readonly position: number;
  readonly bytes: number;
}

export interface WindowLimits {
  readonly slots: number;
  /** What the client's node can store. The window takes at most half of it. */
  readonly capacityBytes: number;
}

/** Items are numbered from 0 in the order in which they run, across all modules. */
export class ItemWindow {
  readonly #items: readonly WindowItem[];
  /** The numbers of each module's items, in ascending order. */
  readonly #byModule: ReadonlyMap<number, readonly number[]>;
  /** The items in the window that are not delivered. */
  readonly #held = new Set<number>();
  /** Those of them whose files are not known to be on the node. */
  readonly #unsent = new Set<number>();
  readonly #delivered = new Set<number>();
  readonly #failed = new Set<number>();
  #stuck: ReadonlySet<number> = new Set();
  #heldBytes = 0;
  #end = 0;

  constructor(items: readonly WindowItem[]) {
    this.#items = items;
    this.#byModule = Map.groupBy(items.keys(), (at) => items[at]!.module);
  }

  /** Extends the window as far as the limits allow. */
  admit({ slots, capacityBytes }: WindowLimits): void {
    for (; this.#end < this.#items.length; this.#end++) {
      if (this.#delivered.has(this.#end)) continue;
      const bytes = this.#heldBytes + this.#items[this.#end]!.bytes;
      const count = this.#held.size + 1;
      const isSmall = bytes <= SMALL_WINDOW_BYTES && count <= SMALL_WINDOW_ITEMS;
      const fits = bytes <= capacityBytes / 2 && (isSmall || count <= ITEMS_PER_SLOT * slots);
      if (!fits && ![...this.#held].every((at) => this.#stuck.has(at))) return;
      this.#held.add(this.#end);
      this.#unsent.add(this.#end);
      this.#heldBytes = bytes;
    }
  }

  /** Gives up the last items, as far as they exceed the limits. Their files are then spent. */
  shrink({ capacityBytes }: WindowLimits): void {
    for (const at of [...this.#held].sort((a, b) => b - a).slice(0, -1)) {
      if (this.#heldBytes <= capacityBytes / 2 || this.#stuck.has(at)) return;
      this.#held.delete(at);
      this.#unsent.delete(at);
      this.#heldBytes -= this.#items[at]!.bytes;
      this.#end = at;
    }
  }

  /** The size of the files that should be on the node. */
  get sentBytes(): number {
    return this.sent.reduce((sum, at) => sum + this.#items[at]!.bytes, 0);
  }

  /** The items whose files must be uploaded, in order. */
  get unsent(): number[] {
    return [...this.#unsent].sort((a, b) => a - b);
  }

  /** The items whose files should be on the node. */
  get sent(): number[] {
    return [...this.#held].filter((at) => !this.#unsent.has(at) && !this.#failed.has(at));
  }

  /** Whether an item that has its files can still free their space by itself. */
  get hasWorkInProgress(): boolean {
    return this.sent.some((at) => !this.#stuck.has(at));
  }

  get awaitsItems(): boolean {
    return this.#stuck.size > 0;
  }

  get failures(): number {
    return this.#failed.size;
  }

  isUnsent(at: number): boolean {
    return this.#unsent.has(at);
  }

  arrive(at: number): void {
    this.#unsent.delete(at);
  }

  /** Notes that the node no longer has an item's files. */
  lose(at: number): void {
    if (this.#held.has(at)) this.#unsent.add(at);
  }

  /** Notes that an item's files will not arrive. */
  fail(at: number): void {
    this.#unsent.delete(at);
    this.#failed.add(at);
  }

  deliver(at: number): void {
    this.#delivered.add(at);
    this.#unsent.delete(at);
    if (this.#held.delete(at)) this.#heldBytes -= this.#items[at]!.bytes;
  }

  /** Sets the items that have ended, but cannot be delivered before other items have ended. */
  setStuck(stuck: ReadonlySet<number>): void {
    this.#stuck = stuck;
  }

  report(): UploadWindow[] {
    const arrived = Math.min(this.#end, ...this.#unsent);
    const failed = Map.groupBy(this.#failed, (at) => this.#items[at]!.module);
    return Array.from(this.#byModule, ([module, numbers]) => ({
      module,
      end: countBelow(numbers, this.#end),
      arrived: countBelow(numbers, arrived),
      failed: (failed.get(module) ?? []).map((at) => this.#items[at]!.position),
    }));
  }
}

function countBelow(ascending: readonly number[], limit: number): number {
  let [low, high] = [0, ascending.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ascending[middle]! < limit) low = middle + 1;
    else high = middle;
  }
  return low;
}
