/**
 * Applies committed entries to the state, in order. A large submission is spread over many event
 * loop turns, so that heartbeats and replies continue; later entries wait for it. Between turns the
 * state is as it was before the entry, so readers, hashes and snapshots never see a partly applied
 * entry.
 */
import { assert } from '../../core/lib/assert.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import { Slice, TURN_MS_MAX } from '../../core/lib/slice.ts';
import {
  apply,
  applyInSlices,
  mayTakeLong,
  skip,
  type Applied,
  type CellState,
  type Long,
} from '../../core/cell/cell.ts';
import type { CellEvent, Command } from '../../core/cell/spec/types.ts';
import type { Entry } from '../../core/raft/types.ts';
import { completedBy } from '../../core/cell/packs/parts.ts';
import { prepareClaims } from '../../core/cell/lookups/prepare-claims.ts';
import type { NodeContext } from '../context.ts';
import { stepsPerTurn } from '../turns.ts';
import {
  allWithLongLists,
  digestSucceededItems,
  prepareLongLists,
  startedWithLongLists,
  type ModulePlace,
} from '../../core/cell/state/reading/long-lists.ts';

/**
 * Applying an entry costs 50 steps of the `Slice` work budget, plus one per BYTES_PER_STEP bytes.
 * One event loop turn has a budget of 20,000 steps.
 */
const ENTRY_STEPS = 50;
const BYTES_PER_STEP = 8;
/** If an entry has more than FEW_EVENTS events, each costs EVENT_STEPS steps. */
const FEW_EVENTS = 100;
const EVENT_STEPS = 20;
/** An entry that changes more items than this leaves their memos to later turns. */
const MANY_EVENTS = 2000;
/** Starting or ending a run, or storing a job, takes up to a millisecond, however short its entry is. */
const RUN_EVENTS: ReadonlySet<CellEvent['type']> = new Set([
  'runSubmitted',
  'runFinal',
  'runDemoted',
  'jobStored',
]);
const RUN_EVENTS_PER_TURN_MAX = 64;

export interface ApplierHooks {
  /** Returns a committed entry. */
  entry(index: LogIndex): Entry;
  /** Decodes an entry's command. Called once per entry. Undefined stops the applier. */
  command(entry: Entry): Command | undefined;
  /**
   * Returns the work of applying an entry that is too old for today's reducer, or else undefined.
   * The work ends with whether it has succeeded. If not, the applier stops.
   */
  applyIfOld?(entry: Entry, slice: Slice): Generator<undefined, boolean> | undefined;
  /** Whether `applied` needs a split command as a whole, which costs decoding it twice. */
  needsWholeCommands?(): boolean;
  /**
   * Called right after an entry is applied.
   * @param applied Undefined for an entry without a command, and for an old one.
   */
  applied(entry: Entry, command: Command | undefined, applied: Applied | undefined): void;
  /**
   * Called after a batch of entries that was deferred to a later event loop turn has been applied.
   */
  continued(): void;
  /** Whether this node is the leader. */
  leads(): boolean;
}

/**
 * Work that reads the state between two entries. It is restarted if the state is replaced while it
 * runs.
 */
export type BetweenEntriesTask = (
  state: CellState,
  index: LogIndex,
  slice: Slice,
) => Generator<undefined, void>;

export class Applier {
  readonly #context: NodeContext;
  readonly #hooks: ApplierHooks;
  readonly #slice = new Slice(0);
  readonly #stepsPerSlice: number;
  #state: CellState;
  #index: LogIndex;
  #upTo: LogIndex;
  /** The unfinished work: either applying the entry after `#index`, or a `BetweenEntriesTask`. */
  #work: Generator<undefined, void> | undefined;
  readonly #waiting: BetweenEntriesTask[] = [];
  /** The `BetweenEntriesTask` that `#work` is running, if any. */
  #current: BetweenEntriesTask | undefined;
  /** The number of unfinished tasks that fill memos. */
  #preparations = 0;
  /** The number of `RUN_EVENTS` in this turn. */
  #runEvents = 0;
  /** When the budget of this turn began; undefined between turns. */
  #turnBeganAt: number | undefined;
  #running = false;
  #isScheduled = false;
  #stopped = false;

  /** @param index The index of the last entry included in `state`. */
  constructor(context: NodeContext, state: CellState, index: LogIndex, hooks: ApplierHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#state = state;
    this.#index = index;
    this.#upTo = index;
    this.#stepsPerSlice = stepsPerTurn(context);
    this.#prepare(allWithLongLists(state));
  }

  get state(): CellState {
    return this.#state;
  }

  /** The index of the last fully applied entry. */
  get index(): LogIndex {
    return this.#index;
  }

  /** Whether memos of long lists are being filled. A reader would now compute them in one turn. */
  get isPreparing(): boolean {
    return this.#preparations > 0;
  }

  /**
   * Applies all entries up to `index`. Work that exceeds the budget of one event loop turn
   * continues in later turns.
   */
  commit(index: LogIndex): void {
    this.#upTo = Math.max(this.#upTo, index);
    if (!this.#isScheduled) this.#run();
  }

  /**
   * Runs a task on the state between two entries. No entry is applied until it finishes, however
   * many turns that takes.
   */
  between(work: BetweenEntriesTask): void {
    this.#waiting.push(work);
    if (!this.#isScheduled) this.#run();
  }

  /**
   * Replaces the state with a snapshot. A partly applied entry is discarded, and a running
   * `BetweenEntriesTask` restarts.
   */
  replace(state: CellState, index: LogIndex): void {
    assert(index > this.#index, 'a snapshot must be newer than the applied state');
    this.#state = state;
    this.#index = index;
    this.#upTo = Math.max(this.#upTo, index);
    this.#work = undefined;
    if (this.#current !== undefined) this.#waiting.unshift(this.#current);
    this.#current = undefined;
    this.#prepare(allWithLongLists(state));
  }

  /** Exchanges the state for another form of it. Call this only from work that the applier runs. */
  exchange(state: CellState): void {
    this.#state = state;
    this.#prepare(allWithLongLists(state));
  }

  stop(): void {
    this.#stopped = true;
    this.#work = undefined;
  }

  /**
   * Runs the pending work. Applying an entry may commit more entries and call this method again.
   * The nested call returns immediately, and the outer loop applies them.
   */
  #run(): void {
    if (this.#running || this.#stopped) return;
    this.#running = true;
    const endsAt = (this.#turnBeganAt ?? this.#beginTurn()) + TURN_MS_MAX;
    while (this.#busy && !this.#stopped) {
      if (this.#slice.over || this.#context.now() > endsAt) {
        this.#continueLater();
        break;
      }
      this.#advance();
    }
    this.#running = false;
  }

  /** One read from the leader's socket can bring dozens of commits, which share this budget. */
  #beginTurn(): number {
    this.#slice.refill(this.#stepsPerSlice);
    this.#runEvents = 0;
    this.#context.settle(() => (this.#turnBeganAt = undefined));
    return (this.#turnBeganAt = this.#context.now());
  }

  get #busy(): boolean {
    return this.#work !== undefined || this.#waiting.length > 0 || this.#index < this.#upTo;
  }

  #continueLater(): void {
    this.#isScheduled = true;
    this.#context.after(0, () => {
      this.#isScheduled = false;
      this.#turnBeganAt = undefined;
      this.#run();
      if (!this.#stopped) this.#hooks.continued();
    });
  }

  #advance(): void {
    if (this.#work !== undefined) {
      const work = this.#work;
      // Clear `#work` only if it is unchanged, because its last step may have installed a snapshot
      // and reset it.
      if (work.next().done === true && this.#work === work) this.#work = this.#current = undefined;
      return;
    }
    this.#current = this.#waiting.shift();
    if (this.#current === undefined) this.#begin(this.#hooks.entry(this.#index + 1));
    else this.#work = this.#current(this.#state, this.#index, this.#slice);
  }

  #begin(entry: Entry): void {
    this.#slice.spent(ENTRY_STEPS + entry.data.length / BYTES_PER_STEP);
    const oldWork = this.#hooks.applyIfOld?.(entry, this.#slice);
    if (oldWork !== undefined) {
      this.#work = this.#asOld(entry, oldWork);
      return;
    }
    if (entry.kind === 'noop' || entry.kind === 'config') {
      skip(this.#state, entry.index);
      this.#ended(entry, undefined, undefined);
      return;
    }
    const command = this.#hooks.command(entry);
    if (command === undefined || this.#stopped) return this.stop();
    if (mayTakeLong(command)) this.#work = this.#inSlices(entry, command);
    else this.#ended(entry, this.#reported(command), apply(this.#state, entry.index, command));
  }

  /** Replaces the last part of a split command with the whole, if needed. Call before `apply`. */
  #reported(command: Command): Command {
    if (command.type !== 'commandPart' || this.#hooks.needsWholeCommands?.() !== true)
      return command;
    return completedBy(this.#state, command) ?? command;
  }

  *#inSlices(entry: Entry, command: Long): Generator<undefined, void> {
    const applied = yield* applyInSlices(this.#state, entry.index, command, this.#slice);
    this.#ended(entry, command, applied);
  }

  *#asOld(entry: Entry, work: Generator<undefined, boolean>): Generator<undefined, void> {
    if (yield* work) this.#ended(entry, undefined, undefined);
    else this.stop();
  }

  #ended(entry: Entry, command: Command | undefined, applied: Applied | undefined): void {
    this.#index = entry.index;
    const events = applied?.events ?? [];
    // A short entry can change many modules.
    if (events.length > FEW_EVENTS) this.#slice.spent(events.length * EVENT_STEPS);
    for (const { type } of events) if (RUN_EVENTS.has(type)) this.#runEvents++;
    if (this.#runEvents >= RUN_EVENTS_PER_TURN_MAX || events.some(isLongExpansion))
      this.#slice.refill(0);
    if (events.length <= MANY_EVENTS) digestSucceededItems(this.#state, events);
    this.#prepare(startedWithLongLists(this.#state, events));
    this.#hooks.applied(entry, command, applied);
  }

  /** Fills the memos of these modules before the next entry is applied. */
  #prepare(places: readonly ModulePlace[]): void {
    if (places.length === 0) return;
    this.#preparations++;
    this.#waiting.push(() => this.#fillMemos(places));
  }

  *#fillMemos(places: readonly ModulePlace[]): Generator<undefined, void> {
    yield* prepareLongLists(this.#state, places, this.#slice);
    if (this.#hooks.leads()) yield* prepareClaims(this.#state, places, this.#slice);
    this.#preparations--;
  }
}

function isLongExpansion(event: CellEvent): boolean {
  return event.type === 'expanded' && event.count > MANY_EVENTS;
}
