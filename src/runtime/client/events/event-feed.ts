/**
 * The history that watchers follow. Sequences are made from the log index (`eventPosition`), so that every node that holds the log gives
 * the same event the same sequence and a watcher may go on at another node.
 */
import type { LogIndex, RunNumber } from '../../../core/lib/ids.ts';
import { Slice } from '../../../core/lib/slice.ts';
import { eventPosition } from '../../../core/cell/state/lineage.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import type { ClusterEvent, RunEvent } from '../../api.ts';
import { clusterEvent, isClusterNews, presentNews, type MemberEvent } from './cluster-events.ts';
import { eventsOf, isTold, runEvent, type ToldEvent } from './run-event.ts';

/** Events kept for those who come late or come back. */
const EVENTS_MAX = 50_000;
/** Events of one run that wait for whoever follows it; who is further behind is told the present state. */
const BEHIND_MAX = 1_000_000;
/** One entry never causes this many. */
const EVENTS_PER_ENTRY = 2 ** 20;
/** Events that are told at once. */
const BATCH_EVENTS = 256;
/** Batches that are remembered for others who follow the same. */
const BATCHES_REMEMBERED_MAX = 64;
/** Events that are kept at once, and steps (`Slice`) for each. */
const READ_EVENTS = 1000;
const KEPT_STEPS = 5;
/** Steps (`Slice`) to make an event, with what its readers make of it, and to hand over one that is made. */
const EVENT_STEPS = 100;
const GIVEN_STEPS = 4;

/** Stands for all runs and the cluster; 0 for all runs alone, whose numbers begin at 1. */
export const EVERYTHING = -1;

/** Events as they are told. */
type Told = readonly (RunEvent | ClusterEvent)[];

/**
 * @param events the same list for all who follow the same: what is made of it can be kept with it. Empty once: that
 * was all so far.
 */
export type FeedListener = (events: Told) => void;

interface Kept {
  readonly sequence: number;
  readonly event: ToldEvent | ClusterEvent;
}

interface Watcher {
  readonly topic: Topic;
  readonly listener: FeedListener;
  /** Sequence up to which it knows everything. */
  last: number;
  /** Position in the topic of the next event that it is told. */
  position: number;
  /** The present state, which it is told first, and the next batch of it. */
  present: { readonly of: Presentation; next: number } | undefined;
  /** It was told all that there was. */
  caughtUp: boolean;
}

/**
 * What those who follow one run (or 0, or `EVERYTHING`) are told: its events in order, by position. All of them hear the same batches, which
 * begin at the same positions, so that a batch is made once, however many there are.
 */
class Topic {
  readonly run: RunNumber;
  readonly watchers = new Set<Watcher>();
  /** Position of the first event in `events`; events that were found later are put before it. */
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

  /** Nobody needs what all have heard. */
  trim(): void {
    let lowest = this.end;
    for (const { position } of this.watchers) lowest = Math.min(lowest, position);
    // Half of them at a time, so that what stays is seldom copied.
    if (2 * (lowest - this.first) < this.events.length) return;
    this.events = this.events.slice(lowest - this.first);
    this.first = lowest;
  }
}

export interface FeedInit {
  /** Calls back in a later turn. */
  readonly later: (callback: () => void) => void;
  readonly stepsPerTurn: number;
}

export class EventFeed {
  readonly #init: FeedInit | undefined;
  /** Entries whose events are not kept yet, and the next of them. */
  #unread: {
    readonly index: LogIndex;
    readonly events: readonly (CellEvent | MemberEvent)[];
    readonly at: number;
    next: number;
  }[] = [];
  #kept: Kept[] = [];
  /** All that happened after this sequence is kept. */
  #whole = 0;
  #state: CellState | undefined;
  #shift = 0;
  /** By run, or 0, or `EVERYTHING`. */
  readonly #topics = new Map<RunNumber, Topic>();
  /** Topics with watchers who have not heard all. */
  readonly #behind = new Set<Topic>();
  #telling = false;
  #planned = false;

  /** @param init undefined: everybody is told at once, however much it is. */
  constructor(init?: FeedInit) {
    this.#init = init;
  }

  /** An entry may end 100,000 modules at once: it is gone through in slices, too. */
  push(
    index: LogIndex,
    events: readonly (CellEvent | MemberEvent)[],
    state: CellState,
    at = state.now,
  ): void {
    this.#state = state;
    const position = index + state.kin.eventShift;
    if (state.kin.eventShift !== this.#shift) this.#leap(state, position);
    this.#unread.push({ index: position, events: withAdopted(events, state), at, next: 0 });
    this.#tell();
  }

  /** Another cell comes in. Who has followed there knows nothing of what happened here before, and is told the present. */
  #leap(state: CellState, position: number): void {
    const all = new Slice(Infinity);
    while (this.#unread.length > 0) this.#read(all);
    const reached = (position - state.kin.eventShift + this.#shift) * EVENTS_PER_ENTRY;
    this.#shift = state.kin.eventShift;
    this.#whole = position * EVENTS_PER_ENTRY - 1;
    for (const topic of this.#topics.values())
      for (const watcher of topic.watchers)
        if (watcher.last >= reached && watcher.last < this.#whole) this.#present(watcher);
  }

  /** Keeps the next of what happened. */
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
      if (isClusterNews(event)) {
        const news = { sequence, event: clusterEvent(sequence, at, event, this.#state!) };
        this.#kept.push(news);
        this.#add(everything, news);
        continue;
      }
      if (!isTold(event)) continue;
      const kept = { sequence, event };
      this.#kept.push(kept);
      this.#add(everything, kept);
      this.#add(all, kept);
      this.#add(this.#topics.get(event.run), kept);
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

  /** The state came as a whole, from the disk or from a leader: single events are known from here on only. */
  reset(state: CellState): void {
    this.#state = state;
    this.#shift = state.kin.eventShift;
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
   * @param run or 0, or `EVERYTHING`.
   * @param after sequence; undefined = from now on.
   * @returns ends the subscription.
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
    // A run's number is the index of its Submit: nothing about it came before.
    const from =
      after === undefined ? newestSequence(state) : Math.max(after, run * EVENTS_PER_ENTRY - 1, 0);
    const topic = this.#topics.get(run) ?? new Topic(run);
    this.#topics.set(run, topic);
    const watcher: Watcher = {
      topic,
      // Who follows runs is told of nothing else.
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

  /** Where the events after a sequence begin; those that are kept and not in the topic come into it. */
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
   * Some of what it should hear is gone: the present state takes its place. Only the last of these events moves the
   * watcher on, so that one who loses the connection half-way is told all of it again.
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
   * As much as goes into a turn; the rest in later ones. Each watcher gets a batch in turn, so that nobody waits for
   * a slow one.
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

  /** @returns whether there is more for it. */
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
      // A node that is behind tells nobody again what another node told.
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

  /** Batches end at the same positions for all, wherever they began. */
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

/** What a run, or all of them, look like now, as events; made when they are asked for, and once for all who ask. */
class Presentation {
  readonly before: number;
  readonly after: number;
  readonly #state: CellState;
  readonly #events: Iterator<Kept['event']>;
  readonly #batches: Told[] = [];
  #next: IteratorResult<Kept['event']>;

  /** @param before sequence of all events but the last, whose sequence is `after`. */
  constructor(state: CellState, run: RunNumber, before: number, after: number) {
    this.#state = state;
    this.before = before;
    this.after = after;
    this.#events = presentEvents(state, run);
    this.#next = this.#events.next();
  }

  /** Empty after the last one. */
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
    for (const news of presentNews(state)) yield clusterEvent(0, state.now, news, state);
  const runs: Iterable<RunRecord | undefined> =
    number <= 0 ? state.runs.values() : [state.runs.get(number)];
  for (const run of runs) if (run !== undefined) yield* eventsOf(run);
}

/** Of a run that another cell has told of, all is told as it is now: most of it happened there. */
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
  return 'run' in event && (run === 0 || event.run === run);
}

function told({ sequence, event }: Kept, state: CellState): RunEvent | ClusterEvent {
  return 'run' in event ? runEvent(sequence, event, state) : { ...event, sequence };
}

/** Position of the first event after a sequence. */
function indexAfter(events: readonly Kept[], sequence: number): number {
  let [low, high] = [0, events.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (events[middle]!.sequence > sequence) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The last sequence that the entries applied so far can have given: all further events come after it. */
export function newestSequence(state: CellState): number {
  return state.appliedIndex === 0 ? 0 : (eventPosition(state) + 1) * EVENTS_PER_ENTRY - 1;
}
