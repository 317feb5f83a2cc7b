/**
 * The event history that watchers subscribe to. Sequence numbers derive from the log index
 * (`eventPosition`), so every node that stores the log numbers events identically and a watcher can
 * resume on another node.
 */
import type { LogIndex, RunNumber } from '../../../core/lib/ids.ts';
import { Slice } from '../../../core/lib/slice.ts';
import { eventPosition } from '../../../core/cell/state/lineage/lineage.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import type { ClusterEvent, RunEvent } from '../../api.ts';
import {
  clusterEvent,
  isClusterChange,
  currentClusterChanges,
  type MemberEvent,
} from './cluster-events.ts';
import {
  eventsOf,
  finalEventOf,
  isVisibleEvent,
  runEvent,
  type VisibleEvent,
} from './run-event.ts';
import { runOrJob } from '../../../core/cell/job-views/view.ts';
import { eventsOfStoredJobs, withStoredJobs } from './job-events.ts';
import { entryOfNumber, firstNumberAt } from '../../../core/cell/state/lineage/run-numbers.ts';

/** The number of events retained for watchers that subscribe late or reconnect. */
const EVENTS_MAX = 50_000;
/**
 * The maximum backlog of a topic. Watchers that fall further behind receive the current state
 * instead.
 */
const BEHIND_MAX = 1_000_000;
/** An upper bound on the number of events that one log entry causes. */
const EVENTS_PER_ENTRY = 2 ** 20;
/** Replaying the ends of runs in this many entries costs about as much as a request for one run. */
const REPLAYED_ENTRIES_PER_RUN = 50;
/** The number of events delivered per batch. */
const BATCH_EVENTS = 256;
/** The number of batches cached for other watchers of the same topic. */
const BATCHES_REMEMBERED_MAX = 64;
/**
 * Events are ingested in groups of READ_EVENTS. Each event counts as KEPT_STEPS steps of a `Slice`,
 * the work budget for one event loop turn.
 */
const READ_EVENTS = 1000;
const KEPT_STEPS = 5;
/**
 * Building an event, including the listeners' work, counts as EVENT_STEPS steps of a `Slice` (the
 * work budget for one event loop turn). Delivering an event that is already built counts as
 * GIVEN_STEPS.
 */
const EVENT_STEPS = 100;
const GIVEN_STEPS = 4;

/**
 * The topic ID for the events of all runs and of the cluster. Topic 0 has the events of all runs
 * but no cluster events, and a positive topic ID is a run number.
 */
export const EVERYTHING = -1;

/** Returns the ID of the topic that has only the final event of a run. */
export function endTopicOf(run: RunNumber): number {
  return EVERYTHING - run;
}

/** Returns the run that a topic is about, or 0 if it is about all runs. */
export function runOfTopic(topic: number): RunNumber {
  return topic < 0 ? EVERYTHING - topic : topic;
}

/** A batch of events as delivered to listeners. */
type Told = readonly (RunEvent | ClusterEvent)[];

/**
 * Receives batches of events.
 * @param events The next batch. All watchers of a topic get the same array, so it can be used as a
 * cache key. A single empty batch signals that the watcher has caught up.
 */
export type FeedListener = (events: Told) => void;

interface Kept {
  readonly sequence: number;
  readonly event: VisibleEvent | ClusterEvent;
}

interface Watcher {
  readonly topic: Topic;
  readonly listener: FeedListener;
  /** The sequence number up to which the watcher has received all events. */
  last: number;
  /** The position in the topic of the next event to deliver. */
  position: number;
  /** A snapshot of the current state to deliver first, and the number of its next batch. */
  present: { readonly of: Presentation; next: number } | undefined;
  /** Whether the watcher has received the empty batch that signals the end of the backlog. */
  caughtUp: boolean;
}

/**
 * The ordered events that one group of watchers subscribes to: those of one run, of all runs (topic
 * 0), of all runs and the cluster (`EVERYTHING`), or the end of one run (`endTopicOf`). All its
 * watchers get the same batches, so each batch is built only once.
 */
class Topic {
  readonly run: RunNumber;
  readonly watchers = new Set<Watcher>();
  /**
   * The position of the first element of `events`. It decreases when older events are prepended.
   */
  first = 0;
  events: Kept[] = [];
  readonly batches = new Map<number, Told>();
  presentation: Presentation | undefined;

  constructor(run: RunNumber) {
    this.run = run;
  }

  get end(): number {
    return this.first + this.events.length;
  }

  /** Drops the events that all watchers have received. */
  trim(): void {
    let lowest = this.end;
    for (const { position } of this.watchers) lowest = Math.min(lowest, position);
    // Trim only when at least half of the events can be dropped, so that the array is rarely
    // copied.
    if (2 * (lowest - this.first) < this.events.length) return;
    this.events = this.events.slice(lowest - this.first);
    this.first = lowest;
  }
}

export interface FeedInit {
  /** Runs the callback in a later event loop turn. */
  readonly later: (callback: () => void) => void;
  readonly stepsPerTurn: number;
}

/** The sequence number after which a run, and all later runs, have their events. */
export interface FeedStart {
  readonly run: RunNumber;
  readonly after: number;
}

export class EventFeed {
  readonly #init: FeedInit | undefined;
  /** Log entries whose events have not been ingested yet. `next` is the first remaining event. */
  #unread: {
    readonly index: LogIndex;
    readonly events: readonly (CellEvent | MemberEvent)[];
    readonly at: number;
    next: number;
  }[] = [];
  #kept: Kept[] = [];
  /** All events after this sequence number are retained. */
  #whole = 0;
  #state: CellState | undefined;
  #shift = 0;
  /** Topics by ID. */
  readonly #topics = new Map<RunNumber, Topic>();
  /** Topics with undelivered events. */
  readonly #behind = new Set<Topic>();
  #telling = false;
  #planned = false;

  /**
   * @param init Controls how delivery is spread over event loop turns. If undefined, all events are
   * delivered synchronously.
   */
  constructor(init?: FeedInit) {
    this.#init = init;
  }

  /**
   * Adds the events of a log entry. They are ingested in slices, because one entry can finish
   * 100,000 modules.
   */
  push(
    index: LogIndex,
    events: readonly (CellEvent | MemberEvent)[],
    state: CellState,
    at = state.now,
  ): void {
    this.#state = state;
    const position = index + state.lineage.eventShift;
    if (state.lineage.eventShift !== this.#shift) this.#leap(state, position);
    this.#unread.push({
      index: position,
      events: withAdopted(withStoredJobs(events, state), state),
      at,
      next: 0,
    });
    this.#tell();
  }

  /**
   * Handles the jump in sequence numbers caused by a merge. Watchers that resumed from a position
   * in the merge source lack this cell's history, so they receive the current state instead.
   */
  #leap(state: CellState, position: number): void {
    const all = new Slice(Infinity);
    while (this.#unread.length > 0) this.#read(all);
    const reached = (position - state.lineage.eventShift + this.#shift) * EVENTS_PER_ENTRY;
    this.#shift = state.lineage.eventShift;
    this.#whole = position * EVENTS_PER_ENTRY - 1;
    for (const topic of this.#topics.values())
      for (const watcher of topic.watchers)
        if (watcher.last >= reached && watcher.last < this.#whole) this.#present(watcher);
  }

  /** Ingests the next batch of unread events. */
  #read(slice: Slice): void {
    const entry = this.#unread[0]!;
    const { index, events, at, next } = entry;
    entry.next = Math.min(events.length, next + READ_EVENTS);
    if (entry.next === events.length) this.#unread.shift();
    slice.spent(KEPT_STEPS * (entry.next - next));
    const all = this.#topics.get(0);
    const everything = this.#topics.get(EVERYTHING);
    for (let position = next; position < entry.next; position += 1) {
      const event = events[position]!;
      const sequence = index * EVENTS_PER_ENTRY + position;
      if (isClusterChange(event)) {
        const news = { sequence, event: clusterEvent(sequence, at, event, this.#state!) };
        this.#kept.push(news);
        this.#add(everything, news);
        continue;
      }
      if (!isVisibleEvent(event)) continue;
      const kept = { sequence, event };
      this.#kept.push(kept);
      this.#add(everything, kept);
      this.#add(all, kept);
      this.#add(this.#topics.get(event.run), kept);
      if (event.type === 'runFinal') this.#add(this.#topics.get(endTopicOf(event.run)), kept);
    }
    if (this.#kept.length <= 2 * EVENTS_MAX) return;
    const dropped = this.#kept.length - EVENTS_MAX;
    this.#whole = this.#kept[dropped - 1]!.sequence;
    this.#kept = this.#kept.slice(dropped);
  }

  #add(topic: Topic | undefined, kept: Kept): void {
    if (topic === undefined) return;
    topic.events.push(kept);
    this.#behind.add(topic);
    if (topic.events.length <= BEHIND_MAX) return;
    topic.first = topic.end;
    topic.events = [];
    for (const watcher of topic.watchers) this.#present(watcher);
  }

  /**
   * Restarts the history after the state was replaced by a snapshot. Individual events are
   * available only from this point.
   */
  reset(state: CellState): void {
    this.#state = state;
    this.#shift = state.lineage.eventShift;
    this.#unread = [];
    this.#kept = [];
    this.#whole = newestSequence(state);
    for (const topic of this.#topics.values()) {
      topic.first = topic.end;
      topic.events = [];
      topic.batches.clear();
      topic.presentation = undefined;
      for (const watcher of topic.watchers) {
        watcher.position = topic.end;
        if (watcher.last < this.#whole || watcher.present !== undefined) this.#present(watcher);
      }
    }
    this.#tell();
  }

  /**
   * Returns the point from which a watcher receives every event of `wanted` and of all later runs.
   * It begins with a later run if the history is shorter, or too long for what it saves.
   * @param awaited The number of runs that the watcher would otherwise have to request.
   */
  startBefore(wanted: RunNumber, awaited: number, state: CellState): FeedStart {
    const { appliedIndex, lineage } = state;
    const next = appliedIndex + 1;
    const retained = Math.ceil((this.#whole + 1) / EVENTS_PER_ENTRY) - lineage.eventShift;
    const affordable = next - awaited * REPLAYED_ENTRIES_PER_RUN;
    const needed = entryOfNumber(state, wanted);
    const index = Math.min(next, Math.max(needed, retained, affordable));
    const run = index === needed ? wanted : firstNumberAt(state, index);
    return { run, after: (index + lineage.eventShift) * EVENTS_PER_ENTRY - 1 };
  }

  /**
   * Subscribes to events.
   * @param run A topic ID: a run number, 0, `EVERYTHING` or the result of `endTopicOf`.
   * @param after The sequence number to resume after; undefined for new events only.
   * @returns A function that unsubscribes.
   */
  watch(
    run: RunNumber,
    after: number | undefined,
    state: CellState,
    listener: (events: readonly RunEvent[]) => void,
  ): () => void {
    this.#state = state;
    const all = new Slice(Infinity);
    while (this.#unread.length > 0) this.#read(all);
    // A run has no events before the entry that has created it.
    const from =
      after === undefined
        ? newestSequence(state)
        : Math.max(after, entryOfNumber(state, runOfTopic(run)) * EVENTS_PER_ENTRY - 1, 0);
    const topic = this.#topics.get(run) ?? new Topic(run);
    this.#topics.set(run, topic);
    const watcher: Watcher = {
      topic,
      // The cast is safe, because run topics contain only run events.
      listener: listener as FeedListener,
      last: from,
      position: topic.end,
      present: undefined,
      caughtUp: false,
    };
    topic.watchers.add(watcher);
    if (from < this.#whole) this.#present(watcher);
    else watcher.position = this.#positionAfter(topic, from);
    this.#behind.add(topic);
    this.#tell();
    return () => {
      topic.watchers.delete(watcher);
      if (topic.watchers.size === 0 && this.#topics.get(run) === topic) this.#topics.delete(run);
    };
  }

  /**
   * Returns the position of the first event after `sequence`, backfilling the topic from the
   * retained history.
   */
  #positionAfter(topic: Topic, sequence: number): number {
    const known = topic.events[0]?.sequence ?? Infinity;
    if (sequence < known) {
      const earlier: Kept[] = [];
      for (let i = indexAfter(this.#kept, sequence); i < this.#kept.length; i++) {
        const kept = this.#kept[i]!;
        if (kept.sequence >= known) break;
        if (isOf(topic.run, kept.event)) earlier.push(kept);
      }
      topic.events = earlier.concat(topic.events);
      topic.first -= earlier.length;
    }
    return topic.first + indexAfter(topic.events, sequence);
  }

  /**
   * Sends the current state, as a series of events, to a watcher whose missed events are no longer
   * retained. Only the last event of the series has a new sequence number, so a watcher that
   * disconnects partway receives the whole series again.
   */
  #present(watcher: Watcher): void {
    const { topic } = watcher;
    const state = this.#state!;
    const before = watcher.last;
    const after = newestSequence(state);
    if (topic.presentation?.before !== before || topic.presentation.after !== after)
      topic.presentation = new Presentation(state, topic.run, before, after);
    watcher.position = topic.end;
    watcher.present = { of: topic.presentation, next: 0 };
    this.#behind.add(topic);
  }

  /**
   * Delivers as many events as fit in this turn, and schedules the rest. Watchers get batches
   * round-robin, so a slow one does not block the others.
   */
  #tell(): void {
    if (this.#telling || this.#planned) return;
    this.#telling = true;
    const slice = new Slice(this.#init?.stepsPerTurn ?? Infinity);
    while ((this.#unread.length > 0 || this.#behind.size > 0) && !slice.over) {
      if (this.#unread.length > 0) {
        this.#read(slice);
        continue;
      }
      for (const topic of this.#behind) {
        let behind = false;
        for (const watcher of topic.watchers) behind = this.#give(watcher, slice) || behind;
        if (!behind) {
          this.#behind.delete(topic);
          topic.presentation = undefined;
          topic.batches.clear();
        }
        topic.trim();
      }
    }
    this.#telling = false;
    if (this.#behind.size === 0 && this.#unread.length === 0) return;
    this.#planned = true;
    this.#init?.later(() => {
      this.#planned = false;
      this.#tell();
    });
  }

  /** Delivers one batch to a watcher. Returns whether more may be pending. */
  #give(watcher: Watcher, slice: Slice): boolean {
    const { topic, present } = watcher;
    if (present !== undefined) {
      const events = present.of.batch(present.next++, slice);
      if (events.length === 0) watcher.present = undefined;
      else this.#hand(watcher, events, slice);
      watcher.last = events.at(-1)?.sequence ?? present.of.after;
      return true;
    }
    if (watcher.position < topic.end) {
      const events = this.#batch(topic, watcher.position, slice);
      watcher.position += events.length;
      // Skip events that the watcher already has. It may have received them from another node that
      // is ahead of this one.
      const isNew = events[0]!.sequence > watcher.last;
      const news = isNew ? events : events.filter(({ sequence }) => sequence > watcher.last);
      if (news.length === 0) return true;
      watcher.last = news.at(-1)!.sequence;
      this.#hand(watcher, news, slice);
      return true;
    }
    if (!watcher.caughtUp) {
      watcher.caughtUp = true;
      watcher.listener([]);
    }
    return false;
  }

  #hand(watcher: Watcher, events: Told, slice: Slice): void {
    slice.spent(GIVEN_STEPS * events.length);
    watcher.listener(events);
  }

  /**
   * Returns the batch that starts at `position`. Batches end at fixed boundaries, so watchers can
   * share them.
   */
  #batch(topic: Topic, position: number, slice: Slice): Told {
    const end = Math.min(topic.end, (Math.floor(position / BATCH_EVENTS) + 1) * BATCH_EVENTS);
    const known = topic.batches.get(position);
    if (known !== undefined && known.length === end - position) return known;
    const events = topic.events
      .slice(position - topic.first, end - topic.first)
      .map((kept) => told(kept, this.#state!));
    slice.spent(EVENT_STEPS * events.length);
    topic.batches.set(position, events);
    if (topic.batches.size > BATCHES_REMEMBERED_MAX)
      for (const oldest of topic.batches.keys()) {
        topic.batches.delete(oldest);
        break;
      }
    return events;
  }
}

/**
 * The current state of one run or all runs, expressed as events. Batches are built on demand and
 * shared between watchers.
 */
class Presentation {
  readonly before: number;
  readonly after: number;
  readonly #state: CellState;
  readonly #events: Iterator<Kept['event']>;
  readonly #batches: Told[] = [];
  #next: IteratorResult<Kept['event']>;

  /**
   * @param before The sequence number given to all events except the last.
   * @param after The sequence number given to the last event.
   */
  constructor(state: CellState, run: RunNumber, before: number, after: number) {
    this.#state = state;
    this.before = before;
    this.after = after;
    this.#events = presentEvents(state, run);
    this.#next = this.#events.next();
  }

  /** Returns the given batch, or an empty one past the end. */
  batch(number: number, slice: Slice): Told {
    const known = this.#batches[number];
    if (known !== undefined) return known;
    const events: (RunEvent | ClusterEvent)[] = [];
    while (events.length < BATCH_EVENTS && this.#next.done !== true) {
      const event = this.#next.value;
      this.#next = this.#events.next();
      const sequence = this.#next.done === true ? this.after : this.before;
      events.push(told({ sequence, event }, this.#state));
    }
    slice.spent(EVENT_STEPS * events.length);
    this.#batches.push(events);
    return events;
  }
}

function* presentEvents(state: CellState, number: RunNumber): Generator<Kept['event']> {
  if (number === EVERYTHING)
    for (const news of currentClusterChanges(state)) yield clusterEvent(0, state.now, news, state);
  const runs: Iterable<RunRecord | undefined> =
    runOfTopic(number) === 0 ? state.runs.values() : [runOrJob(state, runOfTopic(number))];
  for (const run of runs)
    if (run !== undefined) yield* number < EVERYTHING ? finalEventOf(run) : eventsOf(run);
  if (number === 0 || number === EVERYTHING) yield* eventsOfStoredJobs(state);
}

/**
 * Replaces the events of each imported run with its current state, because most of its history
 * happened in the other cell.
 */
function withAdopted(
  events: readonly (CellEvent | MemberEvent)[],
  { runs }: CellState,
): readonly (CellEvent | MemberEvent)[] {
  if (events.every(({ type }) => type !== 'runAdopted')) return events;
  const numbers = new Set(
    events.flatMap((event) => (event.type === 'runAdopted' ? event.run : [])),
  );
  const adopted = [...numbers].flatMap((number) => runs.get(number) ?? []);
  const others = events.filter((event) => !('run' in event) || !numbers.has(event.run));
  return [...others, ...adopted.flatMap((run) => [...eventsOf(run)])];
}

function isOf(run: RunNumber, event: Kept['event']): boolean {
  if (run === EVERYTHING) return true;
  if (run < EVERYTHING) return event.type === 'runFinal' && event.run === runOfTopic(run);
  return 'run' in event && (run === 0 || event.run === run);
}

function told({ sequence, event }: Kept, state: CellState): RunEvent | ClusterEvent {
  return 'run' in event ? runEvent(sequence, event, state) : { ...event, sequence };
}

/** Returns the index of the first event after `sequence`. */
function indexAfter(events: readonly Kept[], sequence: number): number {
  let [low, high] = [0, events.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (events[middle]!.sequence > sequence) high = middle;
    else low = middle + 1;
  }
  return low;
}

/**
 * Returns the highest sequence number that the applied entries can have produced. All future events
 * are higher.
 */
export function newestSequence(state: CellState): number {
  return state.appliedIndex === 0 ? 0 : (eventPosition(state) + 1) * EVENTS_PER_ENTRY - 1;
}
