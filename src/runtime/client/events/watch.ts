/**
 * Event subscriptions on any node. They are served from the local feed if the node stores the log,
 * and otherwise by a node that does.
 */
import type { CellId, NodeId, RunId, RunNumber } from '../../../core/lib/ids.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { runIdOf, runNumberOfId } from '../../../core/cell/spec/run-id.ts';
import type { Json } from '../../../core/cell/spec/types.ts';
import type { WorkMessage } from '../../../protocol/messages.ts';
import type { ClusterEvent, RunEvent } from '../../api.ts';
import type { NodeContext } from '../../context.ts';
import type { Transfer } from '../../paced-sender.ts';
import type { Routine } from '../../routine.ts';
import {
  EVERYTHING,
  newestSequence,
  runOfTopic,
  type EventFeed,
  type FeedListener,
} from './event-feed.ts';

type Told = Parameters<FeedListener>[0];

const RENEW_MS = 5000;
const EXPIRE_MS = 30_000;
/** The maximum number of remote subscriptions that a node serves. */
const SERVED_MAX = 1000;
const EVENTS_PER_MESSAGE = 200;
/**
 * The maximum number of messages to one subscriber per event loop turn, because encoding them is
 * expensive.
 */
const MESSAGES_PER_TURN = 4;
/**
 * The maximum number of messages queued for a slow subscriber. Beyond this its subscription ends,
 * and its next renewal starts a new one.
 */
const MESSAGES_WAITING_MAX = 10_000;

interface Served {
  end: () => void;
  renewedAt: number;
  /** Batches to send. An empty batch signals that the subscriber has caught up. */
  readonly queue: Told[];
  /** The transfer of the most recent message that could not be sent immediately. */
  transfer: Transfer | undefined;
  /**
   * Three sequence numbers: `began` is where the subscription started, `sent` is the last event
   * sent, and `renewed` is the value that `sent` had at the last renewal.
   */
  readonly began: number;
  sent: number;
  renewed: number;
}

/**
 * Serves event subscriptions to nodes that do not store the log. It runs on the nodes that store
 * it.
 */
export class WatchServer {
  readonly #context: NodeContext;
  readonly #feed: EventFeed;
  readonly #state: () => CellState | undefined;
  readonly #served = new Map<string, Served>();
  readonly #expiry: Routine;

  constructor(context: NodeContext, feed: EventFeed, state: () => CellState | undefined) {
    this.#context = context;
    this.#feed = feed;
    this.#state = state;
    this.#expiry = context.routine(
      () => RENEW_MS,
      () => this.#expire(),
    );
  }

  receive(from: NodeId, message: Extract<WorkMessage, { type: 'watch' }>): void {
    const key = `${from} ${message.id}`;
    const state = this.#state();
    const present = this.#served.get(key);
    const run = message.everything ? EVERYTHING : message.run;
    if (
      state === undefined ||
      state.cellId !== message.cell ||
      (present === undefined && this.#served.size >= SERVED_MAX)
    ) {
      this.#end(key);
      this.#context.sendWork(from, { type: 'watchEvents', id: message.id, events: [], gone: true });
      return;
    }
    if (present === undefined) {
      this.#serve(from, message.id, key, run, message.after, state);
      return;
    }
    const reached = message.after < 0 ? present.began : message.after;
    if (reached < present.renewed) {
      // Events sent a full renewal period ago have not arrived, so they were lost with a
      // connection. Resend them.
      this.#end(key);
      this.#serve(from, message.id, key, run, reached, state);
      return;
    }
    present.renewedAt = this.#context.now();
    present.renewed = present.sent;
  }

  #serve(
    from: NodeId,
    id: number,
    key: string,
    run: RunNumber,
    after: number,
    state: CellState,
  ): void {
    const began = after < 0 ? newestSequence(state) : after;
    const served: Served = {
      end: () => undefined,
      renewedAt: this.#context.now(),
      queue: [],
      transfer: undefined,
      began,
      sent: began,
      renewed: began,
    };
    this.#served.set(key, served);
    this.#expiry.wake();
    served.end = this.#feed.watch(run, began, state, (events) => {
      const parts = Math.max(1, Math.ceil(events.length / EVENTS_PER_MESSAGE));
      const wasEmpty = served.queue.length === 0;
      for (let part = 0; part < parts; part += 1)
        served.queue.push(events.slice(part * EVENTS_PER_MESSAGE, (part + 1) * EVENTS_PER_MESSAGE));
      if (wasEmpty) this.#context.defer(() => this.#flush(from, id, served, key));
      else if (served.queue.length > MESSAGES_WAITING_MAX) this.#end(key);
    });
  }

  #end(key: string): void {
    const served = this.#served.get(key);
    this.#served.delete(key);
    served?.end();
    served?.transfer?.cancel();
  }

  /** Ends a disconnected peer's subscriptions. The peer subscribes again when it reconnects. */
  peerDown(peer: NodeId): void {
    for (const key of this.#served.keys()) if (key.startsWith(`${peer} `)) this.#end(key);
  }

  /** Sends the queued messages in order. Each stays in the queue until the link has accepted it. */
  #flush(to: NodeId, id: number, served: Served, key: string, sentInTurn = 0): void {
    const events = served.queue[0];
    if (this.#served.get(key) !== served || events === undefined) return;
    const next = (count: number): void => {
      served.queue.shift();
      this.#flush(to, id, served, key, count);
    };
    const transfer = this.#context.paced.send(to, {
      parts: 1,
      message: () => ({
        type: 'watchEvents',
        id,
        events: events as unknown as Json[],
        gone: false,
      }),
      ended: (isSent) => {
        if (this.#served.get(key) !== served) return;
        if (!isSent) return this.#end(key);
        served.sent = events.at(-1)?.sequence ?? served.sent;
        if (served.queue.length > 1 && sentInTurn + 1 >= MESSAGES_PER_TURN)
          this.#context.after(0, () => next(0));
        else next(sentInTurn + 1);
      },
    });
    if (transfer.state === 'sending') served.transfer = transfer;
  }

  /** Ends subscriptions that were not renewed. Returns whether any remain. */
  #expire(): boolean {
    const before = this.#context.now() - EXPIRE_MS;
    for (const [key, served] of this.#served) {
      if (served.renewedAt < before) this.#end(key);
    }
    return this.#served.size > 0;
  }
}

/**
 * Adapts a batch subscription to a listener for single events. Returns a function that
 * unsubscribes, even in the middle of a batch.
 */
export function oneByOne(
  follow: (listener: (events: readonly RunEvent[]) => void) => () => void,
  listener: (event: RunEvent) => void,
): () => void {
  let ended = false;
  const end = follow((events) => {
    for (const event of events) if (!ended) listener(event);
  });
  return () => {
    ended = true;
    end();
  };
}

export interface WatchClientParts {
  target(): { readonly cell: CellId | ''; readonly node: NodeId | '' };
  /** Returns the local feed, if it is up to date. */
  local(): { readonly feed: EventFeed; readonly state: CellState } | undefined;
}

interface Subscription {
  id: number;
  readonly run: RunNumber;
  readonly listener: FeedListener;
  last: number | undefined;
  /** Unsubscribes from the local feed, if that is the source. */
  endLocal: (() => void) | undefined;
  source: NodeId | '' | 'local';
  sentAt: number;
}

export class WatchClient {
  readonly #context: NodeContext;
  readonly #parts: WatchClientParts;
  readonly #subscriptions = new Map<number, Subscription>();
  readonly #renewals: Routine;
  #id: number;
  /**
   * Batches to deliver at the end of the turn, so that listeners never run while a log entry is
   * being applied.
   */
  #due: { readonly subscription: Subscription; readonly events: Told }[] = [];

  constructor(context: NodeContext, parts: WatchClientParts) {
    this.#context = context;
    this.#parts = parts;
    this.#id = context.firstId();
    this.#renewals = context.routine(
      () => 250,
      () => this.#renew(),
    );
  }

  /**
   * Subscribes to single events.
   * @param run A run number, or 0 for all runs.
   * @returns A function that unsubscribes.
   */
  watch(
    run: RunNumber,
    after: number | undefined,
    listener: (event: RunEvent) => void,
  ): () => void {
    return oneByOne((told) => this.follow(run, after, told), listener);
  }

  /**
   * Subscribes to batches of a run's events. An empty batch signals that the listener has caught
   * up.
   * @param run A run number, or a topic ID from `endTopicOf`.
   */
  follow(
    run: RunNumber,
    after: number | undefined,
    listener: (events: readonly RunEvent[]) => void,
  ): () => void {
    return this.#follow(run, after, listener);
  }

  /** Subscribes to the events of all runs and of the cluster. */
  followAll(
    after: number | undefined,
    listener: (events: readonly (RunEvent | ClusterEvent)[]) => void,
  ): () => void {
    return this.#follow(EVERYTHING, after, listener);
  }

  /**
   * Is like `EventFeed.startBefore`, for the ID of a run.
   * @returns Undefined if this node has no feed of its own.
   */
  startBefore(
    runId: string,
    awaited: number,
  ): { readonly runId: RunId; readonly after: number } | undefined {
    const local = this.#parts.local();
    if (local === undefined || local.state.cellId === '') return undefined;
    const { cellId } = local.state;
    const wanted = runNumberOfId(cellId, runId) ?? Infinity;
    const { run, after } = local.feed.startBefore(wanted, awaited, local.state);
    return { runId: runIdOf(cellId, run), after };
  }

  #follow(
    run: RunNumber,
    after: number | undefined,
    listener: (events: readonly RunEvent[]) => void,
  ): () => void {
    const subscription: Subscription = {
      id: ++this.#id,
      run,
      listener: listener as FeedListener,
      last: after,
      endLocal: undefined,
      source: '',
      sentAt: -Infinity,
    };
    this.#subscriptions.set(subscription.id, subscription);
    this.#renewals.wake();
    this.#attach(subscription);
    return () => {
      subscription.endLocal?.();
      this.#subscriptions.delete(subscription.id);
    };
  }

  #attach(subscription: Subscription): void {
    const local = this.#parts.local();
    if (local !== undefined && local.state.cellId !== '') {
      if (subscription.source === 'local') return;
      subscription.source = 'local';
      // Fix the starting point now, so that no events are skipped if the source changes later.
      subscription.last ??= newestSequence(local.state);
      subscription.endLocal = local.feed.watch(
        subscription.run,
        subscription.last,
        local.state,
        (events) => this.#give(subscription, events),
      );
      return;
    }
    if (subscription.source === 'local') {
      subscription.endLocal?.();
      subscription.endLocal = undefined;
      subscription.source = '';
    }
    const { cell, node } = this.#parts.target();
    if (cell === '' || node === '' || node === this.#context.self) return;
    const now = this.#context.now();
    if (subscription.source === node && now - subscription.sentAt < RENEW_MS) return;
    if (subscription.source !== node) this.#renumber(subscription);
    subscription.source = node;
    subscription.sentAt = now;
    this.#context.sendWork(node, {
      type: 'watch',
      id: subscription.id,
      cell,
      run: runOfTopic(subscription.run),
      after: subscription.last ?? -1,
      everything: subscription.run === EVERYTHING,
    });
  }

  /**
   * Assigns a new ID when the source changes, so that late messages from the old source are
   * ignored.
   */
  #renumber(subscription: Subscription): void {
    this.#subscriptions.delete(subscription.id);
    subscription.id = ++this.#id;
    this.#subscriptions.set(subscription.id, subscription);
  }

  /**
   * Queues a batch for delivery. If all its events are new, the same array is passed on, because
   * listeners cache results by its identity.
   */
  #give(subscription: Subscription, events: Told): void {
    const last = subscription.last ?? 0;
    const isNew = events[0] === undefined || events[0].sequence >= last;
    const news = isNew ? events : events.filter(({ sequence }) => sequence >= last);
    if (news.length === 0 && events.length > 0) return;
    subscription.last = news.at(-1)?.sequence ?? subscription.last;
    if (this.#due.push({ subscription, events: news }) === 1)
      this.#context.defer(() => this.#tell());
  }

  #tell(): void {
    const due = this.#due;
    this.#due = [];
    for (const { subscription, events } of due)
      if (this.#subscriptions.get(subscription.id) === subscription) subscription.listener(events);
  }

  /**
   * Handles a lost connection. Events in transit from the peer are lost, so its subscriptions are
   * restarted from the last event received.
   */
  peerDown(peer: NodeId): void {
    for (const subscription of this.#subscriptions.values())
      if (subscription.source === peer) subscription.source = '';
  }

  /** Renews or reattaches all subscriptions. Returns whether any remain. */
  #renew(): boolean {
    for (const subscription of Array.from(this.#subscriptions.values())) this.#attach(subscription);
    return this.#subscriptions.size > 0;
  }

  receive(from: NodeId, message: Extract<WorkMessage, { type: 'watchEvents' }>): void {
    const subscription = this.#subscriptions.get(message.id);
    if (subscription === undefined || subscription.source !== from) return;
    if (message.gone) subscription.source = '';
    else this.#give(subscription, message.events as unknown as Told);
  }
}
