/**
 * The virtual-time event loop. Everything in a simulation is an event in one heap, fired in (time,
 * sequence) order. The loop is synchronous and nothing else runs, so one seed gives one history.
 *
 * A `Process` is one incarnation of a node. Its events never fire after it has died. While it is
 * paused they are held, as with SIGSTOP, and all fire when it resumes. On a suspended machine its
 * timers stop instead. On a slow machine each turn takes time, and other events queue behind it.
 */
import type { Clock, Timer } from '../../src/ports/clock.ts';
import { EventHeap } from './event-heap.ts';
import { EXACT_CLOCK, MachineClock, type ClockShape } from './machine-clock.ts';
import { TraceHash } from './trace.ts';

export { WALL_EPOCH_MS } from './machine-clock.ts';

/** If one event causes more deferred calls than this, the kernel assumes an infinite loop. */
export const DEFERRED_PER_EVENT_MAX = 100_000;
/** If more events than this fire at the same virtual time, the kernel assumes an infinite loop. */
const EVENTS_PER_INSTANT_MAX = 100_000;

/**
 * Minimum delay of a non-zero timer. With clock drift, rounding can fire a timer slightly early,
 * and time must still advance when the caller then waits for the remainder.
 */
const TIMER_MIN_MS = 0.001;

/** A scheduled event. */
export interface Scheduled {
  /** Virtual time in ms. */
  time: number;
  sequence: number;
  /**
   * The callback, or undefined once the event is cancelled. Cancelled events stay in the heap and
   * are skipped.
   */
  fire: (() => void) | undefined;
  /** For a process's timer, the machine's total suspended time when the timer was set. */
  sleptMs: number | undefined;
  /** Whether this is a zero-delay timer, which continues work that was split into slices. */
  readonly isPiece: boolean;
}

interface KernelEvent extends Scheduled, Timer {
  readonly owner: Process | undefined;
}

export class Kernel {
  /** Hash of all events so far. The same seed gives the same hash. */
  readonly hash = new TraceHash();
  /** Called after each event and its deferred calls. */
  onStep: (() => void) | undefined;
  /**
   * Called when an event of a process throws. If unset, the error propagates to the caller of
   * `run`.
   */
  onCrash: ((owner: Process, error: Error) => void) | undefined;
  #now = 0;
  #sequence = 0;
  #turn = 0;
  #sameInstant = 0;
  #stopped = false;
  readonly #heap = new EventHeap<KernelEvent>();
  #deferred: { owner: Process | undefined; callback: () => void }[] = [];
  #settling: { owner: Process | undefined; callback: () => void }[] = [];

  /** Virtual ms since the start. */
  get now(): number {
    return this.#now;
  }

  /** Number of events fired so far, which also identifies the current event-loop turn. */
  get turn(): number {
    return this.#turn;
  }

  get queued(): number {
    return this.#heap.size;
  }

  /**
   * Schedules an event.
   * @param owner The process whose death or pause affects the event, or undefined for the
   * environment.
   */
  after(delayMs: number, owner: Process | undefined, fire: () => void): Timer {
    return this.at(this.#now + Math.max(0, delayMs), owner, fire);
  }

  at(
    time: number,
    owner: Process | undefined,
    fire: () => void,
    sleptMs?: number,
    isPiece = false,
  ): Timer {
    const event = new Event(
      Math.max(time, this.#now),
      (this.#sequence += 1),
      owner,
      fire,
      sleptMs,
      isPiece,
    );
    this.#heap.push(event);
    return event;
  }

  /**
   * Reschedules an event that was held while its process was paused. A timer is postponed by the
   * time that the machine was suspended. Any other event fires now.
   */
  release(event: Scheduled, sleptMs: number): void {
    event.time =
      event.sleptMs === undefined
        ? this.#now
        : Math.max(this.#now, event.time + sleptMs - event.sleptMs);
    if (event.sleptMs !== undefined) event.sleptMs = sleptMs;
    event.sequence = this.#sequence += 1;
    this.#heap.push(event as KernelEvent);
  }

  /** Runs `callback` after the current event and before the next one. */
  defer(owner: Process | undefined, callback: () => void): void {
    this.#deferred.push({ owner, callback });
  }

  /** Runs `callback` after the current event and all its deferred calls, before the next event. */
  settle(owner: Process | undefined, callback: () => void): void {
    this.#settling.push({ owner, callback });
  }

  /** Makes `run` return after the current event. */
  stop(): void {
    this.#stopped = true;
  }

  /** Fires events up to and including `untilMs` of virtual time. @returns false if `stop` was called. */
  run(untilMs: number): boolean {
    this.#stopped = false;
    this.#drain();
    for (;;) {
      const next = this.#heap.peek();
      if (next === undefined || next.time > untilMs) break;
      this.#heap.pop();
      this.#step(next);
      if (this.#stopped) return false;
    }
    this.#now = Math.max(this.#now, untilMs);
    return true;
  }

  #step(event: KernelEvent): void {
    const { owner, fire } = event;
    if (fire === undefined || owner?.alive === false) return;
    if (owner?.paused === true) {
      owner.hold(event);
      return;
    }
    if (event.sleptMs !== undefined && event.sleptMs !== owner?.slept()) {
      this.release(event, owner?.slept() ?? 0);
      return;
    }
    this.#sameInstant = event.time === this.#now ? this.#sameInstant + 1 : 0;
    this.#now = event.time;
    if (this.#sameInstant > EVENTS_PER_INSTANT_MAX) {
      this.#call(owner, () => {
        throw new Error(`more than ${EVENTS_PER_INSTANT_MAX} events at one instant`);
      });
    }
    if (owner?.busy === true) {
      owner.queue(event);
      return;
    }
    this.#turn += 1;
    this.hash.number(event.time);
    this.hash.number(event.sequence);
    event.fire = undefined;
    if (event.isPiece) owner?.beginPiece();
    this.#call(owner, fire);
    this.#drain();
    this.onStep?.();
  }

  #drain(): void {
    let count = 0;
    while (this.#deferred.length > 0 || this.#settling.length > 0) {
      const batch = this.#deferred.length > 0 ? this.#deferred : this.#settling;
      if (batch === this.#deferred) this.#deferred = [];
      else this.#settling = [];
      for (const { owner, callback } of batch)
        if (owner?.alive !== false) this.#call(owner, callback);
      count += batch.length;
      if (count <= DEFERRED_PER_EVENT_MAX) continue;
      this.#call(batch[0]?.owner, () => {
        throw new Error(`more than ${DEFERRED_PER_EVENT_MAX} deferred calls in one turn`);
      });
      this.#deferred.length = 0;
      this.#settling.length = 0;
    }
  }

  /**
   * Runs `fire` now within `owner`. It is dropped if the process is dead, and delayed if it is
   * paused or busy.
   */
  runAs(owner: Process, fire: () => void): void {
    if (!owner.alive) return;
    const event =
      owner.paused || owner.busy
        ? new Event(this.#now, 0, owner, fire, undefined, false)
        : undefined;
    if (event === undefined) this.#call(owner, fire);
    else if (owner.paused) owner.hold(event);
    else owner.queue(event);
  }

  /** Runs an event that was queued in a busy `Process`. */
  takeTurn(owner: Process, event: Scheduled): void {
    const { fire } = event;
    event.fire = undefined;
    if (event.isPiece) owner.beginPiece();
    if (fire !== undefined) this.#call(owner, fire);
  }

  #call(owner: Process | undefined, fire: () => void): void {
    owner?.tookTurn();
    if (owner === undefined || this.onCrash === undefined) {
      fire();
      return;
    }
    try {
      fire();
    } catch (error) {
      this.onCrash(owner, error as Error);
    }
  }
}

class Event implements KernelEvent {
  time: number;
  sequence: number;
  readonly owner: Process | undefined;
  fire: (() => void) | undefined;
  sleptMs: number | undefined;
  readonly isPiece: boolean;

  constructor(
    time: number,
    sequence: number,
    owner: Process | undefined,
    fire: () => void,
    sleptMs: number | undefined,
    isPiece: boolean,
  ) {
    this.sleptMs = sleptMs;
    this.isPiece = isPiece;
    this.time = time;
    this.sequence = sequence;
    this.owner = owner;
    this.fire = fire;
  }

  cancel(): void {
    this.fire = undefined;
  }
}

/** A simulated node process, from one start until it dies. It also provides the node's clock. */
export class Process implements Clock {
  readonly name: string;
  /** The virtual times at which the process was last paused and resumed. */
  pausedAt = -Infinity;
  resumedAt = -Infinity;
  readonly #kernel: Kernel;
  /** Each process has its own origin for monotonic time. */
  readonly #originMs: number;
  readonly #machine: MachineClock;
  #alive = true;
  #paused = false;
  readonly #held: Scheduled[] = [];
  #turnCostMs = 0;
  #pieceCostMs = 0;
  #pieceTurn = -1;
  #busyUntil = 0;
  readonly #queue: Scheduled[] = [];
  #nextDue = false;

  /**
   * @param machine The clock of the machine that the process runs on. By default it gets a new one.
   */
  constructor(
    kernel: Kernel,
    name: string,
    shape: ClockShape = EXACT_CLOCK,
    machine: MachineClock = new MachineClock({ ...shape, monotonicOffsetMs: 0 }),
  ) {
    this.name = name;
    this.#kernel = kernel;
    this.#originMs = shape.monotonicOffsetMs;
    this.#machine = machine;
  }

  get alive(): boolean {
    return this.#alive;
  }

  get paused(): boolean {
    return this.#paused;
  }

  now(): number {
    return this.#machine.monotonic(this.#kernel.now) + this.#originMs;
  }

  wall(): number {
    return this.#machine.wall(this.#kernel.now);
  }

  slept(): number {
    return this.#machine.sleptMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (!Number.isFinite(delayMs)) throw new RangeError(`invalid timer delay: ${delayMs} ms`);
    const virtualMs = delayMs <= 0 ? 0 : Math.max(TIMER_MIN_MS, delayMs / this.#machine.rate);
    return this.#kernel.at(
      this.#kernel.now + virtualMs,
      this,
      callback,
      this.#machine.sleptMs,
      virtualMs === 0,
    );
  }

  defer(callback: () => void): void {
    this.#kernel.defer(this, callback);
  }

  settle(callback: () => void): void {
    this.#kernel.settle(this, callback);
  }

  /**
   * Runs a callback from the environment (disk, network, supervisor) within this process. The
   * callback runs immediately unless the process is paused or busy.
   */
  run(callback: () => void): void {
    this.#kernel.runAs(this, callback);
  }

  /** Kills the process. None of its events will fire. */
  kill(): void {
    this.#alive = false;
    this.#held.length = 0;
    this.#queue.length = 0;
  }

  pause(): void {
    if (!this.#paused) this.pausedAt = this.#kernel.now;
    this.#paused = true;
  }

  /**
   * Fires all held events in their original order. Timers are postponed by the time that the
   * machine was suspended.
   */
  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.resumedAt = this.#kernel.now;
    for (const event of this.#held.splice(0)) this.#kernel.release(event, this.#machine.sleptMs);
    if (this.#queue.length > 0) this.#next();
  }

  // ── Slow machines ──────────────────────────────────────────────────────────────────────────────

  /**
   * Makes each event-loop turn take `turnCostMs`, during which other events queue. The normal value
   * is 0.
   * @param pieceCostMs Cost of a turn that runs one slice of a longer task. Callers lower it when
   * slices are much smaller than in production, so that the extra turns do not slow the node down
   * further.
   */
  slowDown(turnCostMs: number, pieceCostMs = turnCostMs): void {
    this.#turnCostMs = turnCostMs;
    this.#pieceCostMs = pieceCostMs;
  }

  /** Makes the current turn take `ms` longer, for work that it has done on a slow CPU. */
  spend(ms: number): void {
    this.#busyUntil = Math.max(this.#busyUntil, this.#kernel.now) + ms;
  }

  get busy(): boolean {
    return this.#queue.length > 0 || this.#busyUntil > this.#kernel.now;
  }

  #next(): void {
    if (this.#nextDue) return;
    this.#nextDue = true;
    this.#kernel.at(this.#busyUntil, undefined, () => {
      this.#nextDue = false;
      if (this.#paused || !this.#alive) return;
      let event = this.#queue.shift();
      while (event !== undefined && event.fire === undefined) event = this.#queue.shift();
      if (event === undefined) return;
      this.#kernel.takeTurn(this, event);
      if (this.#queue.length > 0) this.#next();
    });
  }

  // ── Kernel only ────────────────────────────────────────────────────────────────────────────────

  hold(event: Scheduled): void {
    this.#held.push(event);
  }

  queue(event: Scheduled): void {
    this.#queue.push(event);
    this.#next();
  }

  beginPiece(): void {
    this.#pieceTurn = this.#kernel.turn;
  }

  /**
   * Marks the process busy for the cost of one turn. Several calls within one turn are charged
   * once.
   */
  tookTurn(): void {
    if (this.#turnCostMs === 0) return;
    const costMs = this.#pieceTurn === this.#kernel.turn ? this.#pieceCostMs : this.#turnCostMs;
    this.#busyUntil = Math.max(this.#busyUntil, this.#kernel.now + costMs);
  }
}
