/**
 * Keeps run subscriptions working across merges. A run's number is valid in one cell only, so the
 * run is looked up again by its ID when this node changes cells. See docs/internals/merges.md.
 */
import type { RunId, RunNumber } from '../../../core/lib/ids.ts';
import type { RunEvent } from '../../api.ts';
import type { NodeContext } from '../../context.ts';
import type { Routine } from '../../routine.ts';
import { endTopicOf } from './event-feed.ts';
import type { WatchClient } from './watch.ts';

const LOOK_EVERY_MS = 250;

/** A run, and its number in one cell. */
export interface RunPlace {
  readonly runId: RunId;
  /** Where the number is valid (`NodeRuntime.numbering`). */
  readonly cell: string;
  readonly number: RunNumber;
}

export interface RunFollowersParts {
  readonly watches: Pick<WatchClient, 'follow'>;
  cell(): string;
  /**
   * Looks up a run's number.
   * @param done Receives undefined if the leader does not have the run or is unreachable.
   */
  numberOf(runId: RunId, done: (number: RunNumber | undefined) => void): void;
}

interface Follower {
  readonly runId: RunId;
  readonly listener: (events: readonly RunEvent[]) => void;
  readonly scope: 'all' | 'end';
  /**
   * The last sequence number delivered. Sequence numbers keep increasing when a run moves between
   * cells.
   */
  last: number | undefined;
  cell: string;
  /** Ends the current subscription; undefined while the run is being looked up. */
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

  /**
   * Follows a run. Returns a function that unsubscribes.
   * @param scope With `end`, the local feed delivers only the final event. A remote feed still
   * sends all events.
   */
  follow(
    { runId, cell, number }: RunPlace,
    after: number | undefined,
    listener: Follower['listener'],
    scope: Follower['scope'] = 'all',
  ): () => void {
    const follower: Follower = { runId, listener, scope, last: after, cell, end: undefined };
    this.#followers.add(follower);
    this.#looks.wake();
    this.#attach(follower, cell, number);
    return () => {
      follower.end?.();
      this.#followers.delete(follower);
    };
  }

  #attach(follower: Follower, cell: string, number: RunNumber): void {
    follower.cell = cell;
    const topic = follower.scope === 'end' ? endTopicOf(number) : number;
    follower.end = this.#parts.watches.follow(topic, follower.last, (events) => {
      // Ignore events once this node has changed cells, because the run number may belong to a
      // different run there.
      if (this.#parts.cell() !== cell) return;
      follower.last = events.at(-1)?.sequence ?? follower.last;
      follower.listener(events);
    });
  }

  /** Moves subscriptions to the node's current cell. Returns whether any subscription remains. */
  #look(): boolean {
    const cell = this.#parts.cell();
    for (const follower of this.#followers)
      if (cell !== '' && follower.cell !== cell) this.#find(follower, cell);
    return this.#followers.size > 0;
  }

  #find(follower: Follower, cell: string): void {
    follower.end?.();
    follower.end = undefined;
    follower.cell = cell;
    // If the subscriber has no sequence number yet, it may have missed events in the new cell, so
    // replay them from the start.
    follower.last ??= 0;
    this.#parts.numberOf(follower.runId, (number) => {
      if (!this.#followers.has(follower) || follower.cell !== cell || follower.end !== undefined)
        return;
      // The run was not found, so retry later. A node that stores no log can join the new cell
      // before the runs of its old cell have been imported.
      if (number === undefined || this.#parts.cell() !== cell) follower.cell = '';
      else this.#attach(follower, cell, number);
    });
  }
}
