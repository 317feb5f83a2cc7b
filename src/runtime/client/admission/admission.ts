/** Admits new runs only as fast as the cluster commits them. See DESIGN.md. */
import { mutant } from '../../../core/lib/mutants.ts';
import { SkeinError } from '../../../errors.ts';
import type { NodeContext } from '../../context.ts';
import { Lanes, type Queued } from './lanes.ts';
import { AdmissionWindow } from './window.ts';
import { JOBS_PER_BATCH_MAX } from '../../../core/cell/spec/limits.ts';

/** Time that a new run waits for a busy cluster before it is refused with 429. @limit http */
export const ADMISSION_WAIT_MS = 15_000;
/** The rest of a batch that has begun waits this long, and so do requests after an outage. */
export const LONG_WAIT_MS = 20_000;
/** With the 10 s that reading a trigger may take, this is less than a client's timeout of 35 s. */
export const ANSWER_MS_MAX = 24_000;
export const WAITING_PER_LANE_MAX = 10_000;
/** This leaves space for other lanes beside a full one. */
const WAITING_MAX = 2 * WAITING_PER_LANE_MAX;
/** These places beyond the window are for lanes that have nothing in flight or waiting. */
export const SPARE_PLACES = 16;
/** The jobs of a burst become overdue together, and refusing one costs as much as preparing it. */
const REFUSALS_PER_TURN_MAX = 32;
/** After this long without a reply, the cluster has been idle or unavailable. */
const SILENCE_MS = 5000;
/** A cluster that has become available again counts as recovering for this long. */
const RECOVERY_MS = 3000;

/** A request that starts runs. */
export interface Start extends Queued {
  /** Sends the request. `Admission.ended` must follow. */
  send(): void;
  /** Fails the request, which has not been sent. */
  refuse(error: SkeinError): void;
  /** Fails the request, whose outcome is unknown. */
  timeOut(): void;
}

interface Waiting extends Queued {
  readonly start: Start;
  /** When the request's batch began to wait. */
  readonly since: number;
}

interface Flight {
  /** When the request began to wait, if it had to. */
  readonly since: number | undefined;
  readonly sentAt: number;
  readonly sizeAtStart: number;
}

export class Admission {
  readonly #context: NodeContext;
  readonly #lanes = new Lanes<Waiting>();
  readonly #waiting = new Map<Start, Waiting>();
  /** The requests that have left their lanes, and are about to be refused. */
  readonly #overdue = new Set<Start>();
  readonly #flights = new Map<Start, Flight>();
  readonly #flightsOfLane = new Map<string, number>();
  readonly #begun = new WeakSet<object>();
  /** The number of runs in all flights. */
  #flying = 0;
  #window = new AdmissionWindow();
  #repliedAt = -Infinity;
  /** The time of the first reply after the last silence. */
  #repliesSince = -Infinity;
  /** When a request was last seen waiting. */
  #queuedAt = -Infinity;
  #isFillDue = false;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** The number of requests that have not been sent yet. */
  get waiting(): number {
    return this.#waiting.size + this.#overdue.size;
  }

  /** Whether requests have had to wait lately, in a cluster that still commits. */
  get isOverloaded(): boolean {
    return this.#context.now() - Math.min(this.#queuedAt, this.#repliedAt) < ANSWER_MS_MAX;
  }

  /** Returns the size of a batch of which two fit in the window, so that their commits overlap. */
  batchSize(): number {
    this.#forgetOldWindow();
    return Math.min(Math.floor(this.#window.size / 2), JOBS_PER_BATCH_MAX);
  }

  /** The cluster may have become slower since the last burst. */
  #forgetOldWindow(): void {
    const isIdle = this.#flights.size + this.waiting === 0;
    const isSilent = this.#context.now() - this.#repliedAt > SILENCE_MS;
    if (isIdle && isSilent) this.#window = new AdmissionWindow();
  }

  /** Sends, queues or refuses a request. */
  add(start: Start): void {
    const { lane, batch, size } = start;
    const now = this.#context.now();
    this.#forgetOldWindow();
    if (this.#hasPlaceFor(lane)) return this.#send(start);
    if (this.#lanes.sizeOf(lane) >= WAITING_PER_LANE_MAX || this.#lanes.size >= WAITING_MAX)
      return start.refuse(busy());
    const queue = mutant(this.#context.init, 'tasks-share-a-lane') ? '' : lane;
    const since = this.#lanes.firstOf(queue, batch)?.since ?? now;
    const waiting: Waiting = { lane: queue, batch, size, start, since };
    this.#waiting.set(start, waiting);
    this.#lanes.add(waiting);
  }

  /**
   * Forgets a request, whether or not it has been sent.
   * @param wasCommitted Whether the reply shows that the request went through the log.
   */
  ended(start: Start, wasCommitted: boolean): void {
    this.#overdue.delete(start);
    const waiting = this.#waiting.get(start);
    if (waiting !== undefined) {
      this.#waiting.delete(start);
      this.#lanes.delete(waiting);
    }
    const flight = this.#flights.get(start);
    if (flight === undefined) return;
    this.#flights.delete(start);
    this.#countFlight(start.lane, -start.size);
    if (wasCommitted) this.#timeCommit(flight, start.size);
    this.#fillSoon();
  }

  /**
   * Fails the requests that have waited too long. If nothing has committed meanwhile, they stay
   * until their own timeout, because a client would wait for a busy node instead of trying another.
   */
  failOverdue(): void {
    const now = this.#context.now();
    if (this.waiting > 0) this.#queuedAt = now;
    for (const [start, { since = now }] of this.#flights)
      if (now - since >= ANSWER_MS_MAX && this.isOverloaded) start.timeOut();
    const isRecovering = now - this.#repliesSince < RECOVERY_MS;
    const isRefusing = this.#overdue.size > 0;
    for (const batch of this.#lanes.batches()) {
      const { since, start } = batch.values().next().value!;
      const waitMs =
        isRecovering || this.#begun.has(start.batch) ? LONG_WAIT_MS : ADMISSION_WAIT_MS;
      if (now - since < waitMs || this.#repliedAt < since) continue;
      for (const waiting of batch) {
        this.ended(waiting.start, false);
        this.#overdue.add(waiting.start);
      }
    }
    if (!isRefusing && this.#overdue.size > 0) this.#refuseOverdue(busy());
  }

  #refuseOverdue(error: SkeinError): void {
    let refused = 0;
    for (const start of this.#overdue) {
      if (refused++ === REFUSALS_PER_TURN_MAX)
        return void this.#context.after(0, () => this.#refuseOverdue(error));
      this.#overdue.delete(start);
      start.refuse(error);
    }
  }

  #hasPlaceFor(lane: string): boolean {
    if (mutant(this.#context.init, 'starts-unlimited')) return true;
    const free = this.#window.size - this.#flying;
    if (free > 0 && this.#lanes.size === 0) return true;
    if (mutant(this.#context.init, 'tasks-share-a-lane')) return false;
    const isQuiet = !this.#flightsOfLane.has(lane) && this.#lanes.sizeOf(lane) === 0;
    return isQuiet && free + SPARE_PLACES > 0;
  }

  #send(start: Start, since?: number): void {
    this.#flights.set(start, {
      since,
      sentAt: this.#context.now(),
      sizeAtStart: this.#window.size,
    });
    this.#countFlight(start.lane, start.size);
    this.#begun.add(start.batch);
    start.send();
  }

  #countFlight(lane: string, change: number): void {
    this.#flying += change;
    const count = (this.#flightsOfLane.get(lane) ?? 0) + change;
    if (count === 0) this.#flightsOfLane.delete(lane);
    else this.#flightsOfLane.set(lane, count);
  }

  #timeCommit({ sentAt, sizeAtStart }: Flight, runs: number): void {
    const now = this.#context.now();
    if (now - this.#repliedAt > SILENCE_MS) this.#repliesSince = now;
    this.#repliedAt = now;
    this.#window.committed({ tookMs: now - sentAt, sizeAtStart, isFull: this.waiting > 0, runs });
  }

  /** The places that one commit frees are filled together, so that they share the next. */
  #fillSoon(): void {
    if (this.#isFillDue || this.waiting === 0) return;
    this.#isFillDue = true;
    this.#context.defer(() => {
      this.#isFillDue = false;
      while (this.#flying < this.#window.size && this.#lanes.size > 0) {
        const { start, since } = this.#lanes.take()!;
        this.#waiting.delete(start);
        this.#send(start, since);
      }
    });
  }
}

function busy(): SkeinError {
  return new SkeinError(
    'LIMIT_EXCEEDED',
    'The run was not accepted yet: runs arrive faster than the cluster can record them',
    { hint: 'Send it again in a moment.', retryable: true },
  );
}
