/** Limits the slots that a node offers to those that it has space for, once it has declined an item. */
import { backoffMs } from '../../core/lib/backoff.ts';
import type { NodeContext } from '../context.ts';
import { run, type Flow } from '../flow.ts';

/** The time between two checks for more space. */
const RECHECK_MS = 500;
/** Such a check evicts this rarely, because that asks the leader about every blob. */
const RECHECK_EVICTION_MS = 10_000;
/**
 * Other modules may need no space, so one more slot is on offer from this time after a decline. The
 * time doubles whenever that slot only attracts another such item.
 */
const SPARE_SLOT_FIRST_MS = 3000;
const SPARE_SLOT_MS_MAX = 120_000;

/** The item that the node has last declined, which stands for those that will follow. */
export interface DeclinedItem {
  readonly cpu: number;
  /** Returns the space that it needs, which changes as other items finish. */
  readonly bytes: () => number;
}

export interface ItemSlotsInit {
  readonly context: NodeContext;
  readonly isIdle: () => boolean;
  /** Returns the space for further items, as last measured. */
  readonly freeBytes: () => number;
  /** Measures that space again, and may evict to make it reach `bytes`. */
  readonly measure: (bytes: () => number, mayEvict: boolean) => Flow<unknown>;
  /** Called when `count` has changed. */
  readonly changed: () => void;
}

export class ItemSlots {
  readonly #init: ItemSlotsInit;
  #item: DeclinedItem | undefined;
  /** How many such items fit beside the running ones. */
  #fitting = 0;
  #declinedAt = -Infinity;
  #evictedAt = -Infinity;
  #spareSlotMs = SPARE_SLOT_FIRST_MS;
  #isRechecking = false;

  constructor(init: ItemSlotsInit) {
    this.#init = init;
  }

  /** How many slots the node can offer beside those in use. An idle node always offers one. */
  get count(): number {
    if (this.#item === undefined) return Infinity;
    const hasSpare = this.#init.isIdle() || this.#hasSpareSlot;
    return Math.max(this.#fitting, hasSpare ? 1 : 0) * this.#item.cpu;
  }

  get #hasSpareSlot(): boolean {
    return this.#init.context.now() - this.#declinedAt >= this.#spareSlotMs;
  }

  declined(item: DeclinedItem): void {
    if (this.#item === undefined) {
      this.#spareSlotMs = SPARE_SLOT_FIRST_MS;
      this.#recheckLater();
    } else if (this.#hasSpareSlot)
      this.#spareSlotMs = backoffMs(this.#spareSlotMs, SPARE_SLOT_MS_MAX, 1);
    this.#item = item;
    this.#fitting = 0;
    this.#declinedAt = this.#evictedAt = this.#init.context.now();
  }

  /** Counts again, after an item has taken some of the space. */
  recount(): void {
    if (this.#item === undefined) return;
    const fitting = this.#init.freeBytes() / Math.max(1, this.#item.bytes());
    this.#fitting = Math.max(0, Math.floor(fitting));
  }

  /** Offers more slots if more items fit now. */
  recheck(): void {
    if (this.#item !== undefined && !this.#isRechecking) run(this.#recheck(this.#item));
  }

  *#recheck({ bytes }: DeclinedItem): Flow {
    const { context, measure, changed } = this.#init;
    const mayEvict = context.now() - this.#evictedAt >= RECHECK_EVICTION_MS;
    if (mayEvict) this.#evictedAt = context.now();
    this.#isRechecking = true;
    yield* measure(bytes, mayEvict);
    this.#isRechecking = false;
    const before = this.#fitting;
    this.recount();
    if (this.#fitting !== before) changed();
  }

  #recheckLater(): void {
    const { context, isIdle, changed } = this.#init;
    context.after(RECHECK_MS, () => {
      if (!isIdle() && this.count < context.capabilities.slots) {
        this.recheck();
        return this.#recheckLater();
      }
      this.#item = undefined;
      changed();
    });
  }
}
