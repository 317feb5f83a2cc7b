/** Processes entries in groups as they arrive, so that one request can serve many. */
import { setTimeout as pause } from 'node:timers/promises';

/** How long the first entry of a group waits for others. */
const GATHER_MS = 100;
/** Groups that are not full start this far apart, because a request costs more than a small file. */
const GROUP_EVERY_MS = 400;
const GROUP_MAX = 500;
/** The number of groups in progress, so that one large file does not delay all later ones. */
const LANES = 4;

export class GroupQueue<T> {
  readonly #work: (group: T[]) => Promise<void>;
  readonly #waiting: T[] = [];
  readonly #working = new Set<Promise<void>>();
  readonly #hurry = new AbortController();
  #isGathering = false;
  #groupAt = -Infinity;

  /** @param work It must not reject. */
  constructor(work: (group: T[]) => Promise<void>) {
    this.#work = work;
  }

  add(entry: T): void {
    this.#waiting.push(entry);
    this.#fill();
  }

  /** Stops waiting for groups to fill, and resolves when all entries have been processed. */
  async drain(): Promise<void> {
    this.#hurry.abort();
    while (this.#working.size > 0) await Promise.all(this.#working);
  }

  /** Drops the entries that are still waiting. */
  clear(): void {
    this.#waiting.length = 0;
  }

  #fill(): void {
    if (this.#isGathering || this.#waiting.length === 0 || this.#working.size >= LANES) return;
    const working = this.#next().finally(() => {
      this.#working.delete(working);
      this.#fill();
    });
    this.#working.add(working);
  }

  async #next(): Promise<void> {
    this.#isGathering = true;
    const restMs = this.#groupAt + GROUP_EVERY_MS - performance.now();
    const gatherMs = this.#waiting.length < GROUP_MAX ? Math.max(GATHER_MS, restMs) : 0;
    await pause(gatherMs, undefined, { signal: this.#hurry.signal }).catch(() => undefined);
    this.#isGathering = false;
    this.#groupAt = performance.now();
    const group = this.#waiting.splice(0, GROUP_MAX);
    this.#fill();
    if (group.length > 0) await this.#work(group);
  }
}
