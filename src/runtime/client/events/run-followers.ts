/**
 * Keeps run subscriptions working across merges. A run's number is valid in one cell only, so the
 * run is looked up again by its ID when this node changes cells. See src/core/cell/merge/DESIGN.md.
 */
import type { RunId, RunNumber } from '../../../core/lib/ids.ts';
import type { RunEvent } from '../../api.ts';
import type { NodeContext } from '../../context.ts';
import type { Routine } from '../../routine.ts';
import { endTopicOf } from './event-feed.ts';
import { SEEN_RUNS_PER_QUERY_MAX, type SeenRun } from './removed-runs.ts';
import type { WatchClient } from './watch.ts';

const LOOK_EVERY_MS = 250;
/** The interval between two checks of whether a followed run has been removed. */
const REMOVAL_CHECK_MS = 5000;

/** A run, and its number in one cell. */
export interface RunPlace {
  readonly runId: RunId;
  /** Where the number is valid (`NodeRuntime.numbering`). */
  readonly cell: string;
  readonly number: RunNumber;
  /** Identifies the run's tombstone. */
  readonly requestKey?: string;
}

export interface RunFollowersParts {
  readonly watches: Pick<WatchClient, 'follow'>;
  cell(): string;
  /**
   * Looks up a run's number.
   * @param done Receives undefined if the leader does not have the run or is unreachable.
   */
  numberOf(runId: RunId, done: (number: RunNumber | undefined) => void): void;
  /** @param done Receives whether each run has been removed, or nothing if that is unknown. */
  areRemoved(runs: readonly SeenRun[], done: (flags: readonly unknown[]) => void): void;
}

interface Follower {
  readonly runId: RunId;
  readonly listener: (events: readonly RunEvent[]) => void;
  readonly requestKey: string;
  readonly onRemoved: (() => void) | undefined;
  /** The run's place at the last subscription. */
  seen: SeenRun;
  checkedAt: number;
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
  readonly #context: NodeContext;
  readonly #parts: RunFollowersParts;
  readonly #followers = new Set<Follower>();
  readonly #looks: Routine;
  #isChecking = false;

  constructor(context: NodeContext, parts: RunFollowersParts) {
    this.#context = context;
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
   * @param onRemoved Called if the run has been removed. Its final event may then never arrive,
   * because this node can learn of the removal from a snapshot or a merge.
   */
  follow(
    { runId, cell, number, requestKey = '' }: RunPlace,
    after: number | undefined,
    listener: Follower['listener'],
    scope: Follower['scope'] = 'all',
    onRemoved?: () => void,
  ): () => void {
    const follower: Follower = {
      runId,
      requestKey,
      listener,
      onRemoved,
      seen: [runId, requestKey, cell, number],
      checkedAt: this.#context.now(),
      scope,
      last: after,
      cell,
      end: undefined,
    };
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
    follower.seen = [follower.runId, follower.requestKey, cell, number];
    const topic = follower.scope === 'end' ? endTopicOf(number) : number;
    follower.end = this.#parts.watches.follow(topic, follower.last, (events) => {
      // Ignore events once this node has changed cells, because the run number may belong to a
      // different run there. Subscribe again even if the node is back by the next look.
      if (this.#parts.cell() !== cell && follower.cell === cell) follower.cell = '';
      if (follower.cell !== cell) return;
      follower.last = events.at(-1)?.sequence ?? follower.last;
      follower.listener(events);
    });
  }

  /** Moves subscriptions to the node's current cell. Returns whether any subscription remains. */
  #look(): boolean {
    const cell = this.#parts.cell();
    for (const follower of this.#followers)
      if (cell !== '' && follower.cell !== cell) this.#find(follower, cell);
    if (!this.#isChecking) this.#checkRemovals();
    return this.#followers.size > 0;
  }

  #checkRemovals(): void {
    const now = this.#context.now();
    const due = [...this.#followers]
      .filter(
        ({ onRemoved, checkedAt }) =>
          onRemoved !== undefined && now - checkedAt >= REMOVAL_CHECK_MS,
      )
      .sort((a, b) => a.checkedAt - b.checkedAt)
      .slice(0, SEEN_RUNS_PER_QUERY_MAX);
    if (due.length === 0) return;
    this.#isChecking = true;
    this.#parts.areRemoved(
      due.map(({ seen }) => seen),
      (flags) => {
        this.#isChecking = false;
        for (const [at, follower] of due.entries()) {
          follower.checkedAt = now;
          if (flags[at] === true && this.#followers.has(follower)) follower.onRemoved?.();
        }
      },
    );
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
