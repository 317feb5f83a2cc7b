import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';

interface Lane {
  /** The functions that wait, by their number in order of arrival. */
  readonly waiting: Map<number, () => void>;
  first: number;
  running: number;
}

/**
 * Runs a bounded number of functions at a time, those of one lane in order of arrival. Lanes take
 * turns, and each may run one function beyond the bound, so that none waits for another's burst.
 */
export class Semaphore {
  #free: number;
  readonly #lanes = new Map<unknown, Lane>();
  /** The lanes in which a function waits. The one whose turn is next comes first. */
  readonly #turns = new Set<Lane>();

  constructor(permits: number) {
    this.#free = permits;
  }

  async run<T>(work: () => Promise<T>, key?: unknown): Promise<T> {
    const lane = getOrCreate(this.#lanes, key, (): Lane => ({
      waiting: new Map(),
      first: 0,
      running: 0,
    }));
    if (this.#free > 0 || lane.running === 0) this.#acquire(lane);
    else {
      this.#turns.add(lane);
      await new Promise<void>((start) => lane.waiting.set(lane.first + lane.waiting.size, start));
    }
    try {
      return await work();
    } finally {
      this.#release(lane);
      if (lane.running === 0) this.#lanes.delete(key);
    }
  }

  #acquire(lane: Lane): void {
    this.#free--;
    lane.running++;
  }

  #release(lane: Lane): void {
    this.#free++;
    lane.running--;
    const [next] = this.#turns;
    if (lane.running === 0 && lane.waiting.size > 0) this.#startNext(lane);
    else if (next !== undefined && this.#free > 0) this.#startNext(next);
  }

  #startNext(lane: Lane): void {
    const start = lane.waiting.get(lane.first)!;
    lane.waiting.delete(lane.first++);
    this.#turns.delete(lane);
    if (lane.waiting.size > 0) this.#turns.add(lane);
    this.#acquire(lane);
    start();
  }
}
