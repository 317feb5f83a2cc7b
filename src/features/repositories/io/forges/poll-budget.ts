/**
 * Divides GitHub's hourly limit of anonymous requests among the triggers that poll it. The limit
 * applies to the node's address, and without a token even an unchanged page counts.
 */
import type { FollowedRepository } from '../../../../ports/repositories.ts';
import type { Forge, Revision } from '../../../../records/automation/repository.ts';
import { listPullRequests } from './pull-requests.ts';

const HOUR_MS = 3_600_000;
/** The rest is left to deliveries, manual runs and other programs at the same address. */
const SHARE_OF_POLLS = 0.5;

interface LastListing {
  readonly api: string;
  /** The version of the trigger. */
  readonly version: string;
  /** The time in which the budget regains the requests of this listing. */
  readonly costMs: number;
  readonly listedAt: number;
  polledAt: number;
}

export class PollBudget {
  /** The last successful listing of each trigger, by the trigger's ID. */
  readonly #listings = new Map<string, LastListing>();

  /**
   * Lists the pull requests without a token, or returns undefined if this poll must leave them out.
   * @param now The monotonic time in ms.
   * @throws Error as `listPullRequests` does. The next poll then tries again.
   */
  async list(
    { id, version }: FollowedRepository['trigger'],
    forge: Forge,
    signal: AbortSignal,
    now: number,
  ): Promise<Revision[] | undefined> {
    this.#forgetIdle(now);
    const last = this.#listings.get(id);
    if (last?.version === version && now < last.listedAt + this.#intervalMs(forge.api)) {
      last.polledAt = now;
      return undefined;
    }
    let costMs = 0;
    const open = await listPullRequests(forge, '', signal, ({ headers }) => {
      // An Enterprise Server may have no limit.
      const limit = Number(headers['x-ratelimit-limit']);
      if (limit > 0) costMs += HOUR_MS / (limit * SHARE_OF_POLLS);
    });
    this.#listings.set(id, { api: forge.api, version, costMs, listedAt: now, polledAt: now });
    return open;
  }

  /** Returns the time in which the budget allows one listing for every trigger of a forge. */
  #intervalMs(api: string): number {
    const sharing = [...this.#listings.values()].filter((listing) => listing.api === api);
    return sharing.reduce((sum, { costMs }) => sum + costMs, 0);
  }

  /** Frees the shares of triggers that were removed or paused. */
  #forgetIdle(now: number): void {
    for (const [id, { polledAt }] of this.#listings)
      if (now - polledAt > HOUR_MS) this.#listings.delete(id);
  }
}
