/**
 * Follows runs wherever they go. The number of a run means something in one cell only: when this node comes to work for another
 * one, the run is looked up again by its id (PROTOCOL §7).
 */
import type { CellId, RunId, RunNumber } from '../../../core/lib/ids.ts';
import type { RunEvent } from '../../api.ts';
import type { NodeContext } from '../../context.ts';
import type { Routine } from '../../routine.ts';
import type { WatchClient } from './watch.ts';

const LOOK_EVERY_MS = 250;

/** A run, and what it is called in one cell. */
export interface RunPlace {
  readonly runId: RunId;
  readonly cell: CellId | '';
  readonly number: RunNumber;
}

export interface RunFollowersParts {
  readonly watches: Pick<WatchClient, 'follow'>;
  cell(): CellId | '';
  /** @param done gets undefined when the leader does not know the run, or cannot be asked. */
  numberOf(runId: RunId, done: (number: RunNumber | undefined) => void): void;
}

interface Follower {
  readonly runId: RunId;
  readonly listener: (events: readonly RunEvent[]) => void;
  /** Sequences rise over all cells that a run comes through. */
  last: number | undefined;
  cell: CellId | '';
  /** Undefined while the run is looked for. */
  end: (() => void) | undefined;
}

export class RunFollowers {
  readonly #parts: RunFollowersParts;
  readonly #followers = new Set<Follower>();
  readonly #looks: Routine;

  constructor(context: NodeContext, parts: RunFollowersParts) {
    this.#parts = parts;
    this.#looks = context.routine(
      () => LOOK_EVERY_MS,
      () => this.#look(),
    );
  }

  /** @returns ends it. */
  follow(
    { runId, cell, number }: RunPlace,
    after: number | undefined,
    listener: Follower['listener'],
  ): () => void {
    const follower: Follower = { runId, listener, last: after, cell, end: undefined };
    this.#followers.add(follower);
    this.#looks.wake();
    this.#attach(follower, cell, number);
    return () => {
      follower.end?.();
      this.#followers.delete(follower);
    };
  }

  #attach(follower: Follower, cell: CellId | '', number: RunNumber): void {
    follower.cell = cell;
    follower.end = this.#parts.watches.follow(number, follower.last, (events) => {
      // In another cell the number may be that of another run.
      if (this.#parts.cell() !== cell) return;
      follower.last = events.at(-1)?.sequence ?? follower.last;
      follower.listener(events);
    });
  }

  /** @returns whether anybody follows anything. */
  #look(): boolean {
    const cell = this.#parts.cell();
    for (const follower of this.#followers)
      if (cell !== '' && follower.cell !== cell) this.#find(follower, cell);
    return this.#followers.size > 0;
  }

  #find(follower: Follower, cell: CellId): void {
    follower.end?.();
    follower.end = undefined;
    follower.cell = cell;
    // Whoever began at the present has missed what happened there before the run came.
    follower.last ??= 0;
    this.#parts.numberOf(follower.runId, (number) => {
      if (!this.#followers.has(follower) || follower.cell !== cell || follower.end !== undefined)
        return;
      // A node without a log may be there before the runs of its old cell are.
      if (number === undefined || this.#parts.cell() !== cell) follower.cell = '';
      else this.#attach(follower, cell, number);
    });
  }
}
