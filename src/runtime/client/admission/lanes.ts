/** The requests that wait for a place in the window, in the order in which they get one. */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';

export interface Queued {
  /** The task or pipeline. */
  readonly lane: string;
  /** It is the same for all requests that one HTTP request has caused. */
  readonly batch: object;
  /** The number of runs that the request starts. */
  readonly size: number;
}

interface Lane<Item> {
  /** The batches in order of arrival. None is empty. */
  readonly batches: Map<object, Set<Item>>;
  size: number;
}

/** Lanes take turns. Within a lane, one batch is finished before the next begins. */
export class Lanes<Item extends Queued> {
  /** The lane whose turn is next comes first. None is empty. */
  readonly #lanes = new Map<string, Lane<Item>>();
  #size = 0;

  /** The number of runs that wait. */
  get size(): number {
    return this.#size;
  }

  sizeOf(lane: string): number {
    return this.#lanes.get(lane)?.size ?? 0;
  }

  firstOf(lane: string, batch: object): Item | undefined {
    return this.#lanes.get(lane)?.batches.get(batch)?.values().next().value;
  }

  add(item: Item): void {
    const lane = getOrCreate(this.#lanes, item.lane, () => ({ batches: new Map(), size: 0 }));
    getOrCreate(lane.batches, item.batch, () => new Set()).add(item);
    lane.size += item.size;
    this.#size += item.size;
  }

  delete(item: Item): void {
    const lane = this.#lanes.get(item.lane);
    const batch = lane?.batches.get(item.batch);
    if (lane === undefined || batch?.delete(item) !== true) return;
    this.#size -= item.size;
    if (batch.size === 0) lane.batches.delete(item.batch);
    lane.size -= item.size;
    if (lane.size === 0) this.#lanes.delete(item.lane);
  }

  /** Removes and returns the next item. Its lane goes to the back. */
  take(): Item | undefined {
    const [lane] = this.#lanes.values();
    if (lane === undefined) return undefined;
    const [batch] = lane.batches.values();
    const item = batch!.values().next().value!;
    this.#lanes.delete(item.lane);
    this.#lanes.set(item.lane, lane);
    this.delete(item);
    return item;
  }

  /** Yields the items of each batch, oldest first. */
  *batches(): Generator<ReadonlySet<Item>, void, void> {
    for (const lane of this.#lanes.values()) yield* lane.batches.values();
  }
}
