/**
 * Shares connections between tabs. A browser allows six connections per host across all tabs, and
 * an event stream occupies one while it is open. Only the first few streams therefore stay
 * connected. The rest poll, so no tab has to wait for another to close. This file has no side
 * effects.
 */

/**
 * Maximum number of permanently connected streams. The remaining connections are left for ordinary
 * requests.
 */
const HELD_MAX = 4;
/**
 * A tab that is silent for this long is considered closed. Browsers can end a tab without notice.
 */
const GONE_MS = 7000;

/** The message that a tab broadcasts to the other tabs. */
export interface TabAnnouncement {
  /** The tab's ID. The IDs of older tabs sort first. */
  readonly tab: string;
  /** The number of streams that the tab wants to keep connected. */
  readonly wanted: number;
}

export class TabSlots {
  readonly #tab: string;
  readonly #others = new Map<string, { readonly wanted: number; readonly heardAt: number }>();
  wanted = 0;

  constructor(tab: string) {
    this.#tab = tab;
  }

  get announcement(): TabAnnouncement {
    return { tab: this.#tab, wanted: this.wanted };
  }

  /**
   * Records another tab's broadcast. Returns true if that tab is new, in which case this tab should
   * announce itself.
   */
  receive({ tab, wanted }: TabAnnouncement, now: number): boolean {
    const isNew = !this.#others.has(tab);
    this.#others.set(tab, { wanted, heardAt: now });
    return isNew;
  }

  /** Returns how many streams this tab may keep connected. */
  free(now: number): number {
    let taken = 0;
    for (const [tab, { wanted, heardAt }] of this.#others)
      if (now - heardAt > GONE_MS) this.#others.delete(tab);
      else if (tab < this.#tab) taken += wanted;
    return Math.max(0, HELD_MAX - taken);
  }
}
