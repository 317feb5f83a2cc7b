/**
 * A browser keeps six connections to a host, for all of its tabs together, and a stream takes one for as long as it lasts. So
 * only the first few streams are held; who has no place reads in turns, and no tab waits for another one to be closed. Pure.
 */

/** The others are for everything that is asked once. */
const HELD_MAX = 4;
/** A tab that has not been heard of for so long is gone: browsers end them without a word. */
const GONE_MS = 7000;

/** What a tab tells the others. */
export interface TabNews {
  /** Of the first tab before that of the second one. */
  readonly tab: string;
  /** Streams that it would hold. */
  readonly wanted: number;
}

export class Places {
  readonly #tab: string;
  readonly #others = new Map<string, { readonly wanted: number; readonly heardAt: number }>();
  wanted = 0;

  constructor(tab: string) {
    this.#tab = tab;
  }

  get news(): TabNews {
    return { tab: this.#tab, wanted: this.wanted };
  }

  /** @returns whether the tab is new here, and has to be told of this one. */
  heard({ tab, wanted }: TabNews, now: number): boolean {
    const isNew = !this.#others.has(tab);
    this.#others.set(tab, { wanted, heardAt: now });
    return isNew;
  }

  /** How many streams this tab may hold. */
  free(now: number): number {
    let taken = 0;
    for (const [tab, { wanted, heardAt }] of this.#others)
      if (now - heardAt > GONE_MS) this.#others.delete(tab);
      else if (tab < this.#tab) taken += wanted;
    return Math.max(0, HELD_MAX - taken);
  }
}
