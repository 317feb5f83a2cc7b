/** Keeps a `Follower` for each repository that this leader has to poll and build. */
import { followedRepositories } from '../core/build-queue.ts';
import { isTriggerPaused } from '../../../core/cell/occasions/rows.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Duty, Holds } from '../../../runtime/leader/duties/duty.ts';
import { Follower, type FollowerInit } from './follower.ts';

/** Listings and fetches of followed repositories that run at one time. */
export const REPOSITORY_CALLS_MAX = 16;

export class Followers implements Duty {
  readonly holds: Holds = {
    rehearsal: 'The repositories and their commits belong to the real cluster.',
    restart: 'The cell that took over may have built the commits that look new here.',
    yielding: 'The other side of the partition builds the commits.',
    merge: 'The cell refuses new runs, and the merge target gets the queue of commits.',
  };
  readonly #init: FollowerInit;
  readonly #followers = new Map<string, Follower>();
  #revision = -1;

  constructor(init: FollowerInit) {
    this.#init = init;
  }

  tick(): void {
    const state = this.#init.state();
    if (state.sharedRevision !== this.#revision) this.#refresh(state);
    const all = [...this.#followers];
    let free = all.reduce((rest, [, { calls }]) => rest - calls, REPOSITORY_CALLS_MAX);
    for (const [key, follower] of all) {
      const { calls } = follower;
      follower.tick(free);
      free -= follower.calls - calls;
      // One that has had its turn moves to the end.
      if (follower.calls > calls && this.#followers.delete(key)) this.#followers.set(key, follower);
    }
  }

  held(): void {
    this.stop();
  }

  stop(): void {
    for (const follower of this.#followers.values()) follower.stop();
    this.#followers.clear();
    this.#revision = -1;
  }

  #refresh(state: CellState): void {
    this.#revision = state.sharedRevision;
    const obsolete = new Map(this.#followers);
    for (const { name, row } of followedRepositories(state)) {
      const key = `${row.id} ${row.versions[0].id}`;
      if (!isTriggerPaused(state, row.id) && !obsolete.delete(key))
        this.#followers.set(key, new Follower(this.#init, name, row));
    }
    for (const [key, follower] of obsolete) {
      follower.stop();
      this.#followers.delete(key);
    }
  }
}
