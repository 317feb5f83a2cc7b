/**
 * Encodes changed runs in the background while entries go on being applied. No entry is applied
 * during a capture, and encoding 10,000 runs in one would hold up every job for a second.
 *
 * It rests during a burst, because most of those runs leave the state before the next capture. A
 * capture then lets it catch up first.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import { inTurns } from '../turns.ts';
import type { SnapshotImage } from './snapshot-image.ts';
import type { CellEvent } from '../../core/cell/spec/types.ts';

/** A live run is encoded once it has been unchanged for this long, and passes are this far apart. */
const REST_MS = 500;
/** After a pass that has encoded this many runs, the next one follows sooner. */
const MANY_RUNS = 100;
const BUSY_REST_MS = 50;
/** So many runs that finish between two passes are a burst, which ends this long after the last. */
const BURST_RUNS_MIN = 50;
const BURST_END_MS = 10_000;
/** Runs go on finishing while it catches up, so it stops after this many passes. */
const CATCH_UP_PASSES_MAX = 4;

/** The applied index at a monotonic time. */
interface Mark {
  readonly index: LogIndex;
  readonly at: number;
}

export class SectionPreparer {
  readonly #context: NodeContext;
  readonly #image: SnapshotImage;
  readonly #state: () => CellState | undefined;
  #isBusy = false;
  /** The number of runs that have finished since the last pass was due. */
  #finished = 0;
  #burstEndsAt = -Infinity;
  /** Whether a burst has left runs that are not encoded. */
  #isBehind = false;
  /** The callbacks of `catchUp`. */
  readonly #waiting: (() => void)[] = [];

  /** @param state Returns undefined once the replica has stopped. */
  constructor(context: NodeContext, image: SnapshotImage, state: () => CellState | undefined) {
    this.#context = context;
    this.#image = image;
    this.#state = state;
  }

  /** Call this whenever the state has changed. An idle cell has no timer. */
  changed(events: readonly CellEvent[] = []): void {
    for (const { type } of events) if (type === 'runFinal') this.#finished++;
    const index = this.#state()?.appliedIndex;
    if (this.#isBusy || index === undefined) return;
    this.#isBusy = true;
    this.#passAfter(REST_MS, { index, at: this.#context.now() }, 0);
  }

  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Calls back once a capture has few runs left to encode. Outside a burst, that is at once. */
  catchUp(done: () => void): void {
    if (!this.#isBehind) return done();
    if (this.#waiting.push(done) === 1) this.#catchUp(1);
  }

  #catchUp(pass: number): void {
    const index = this.#state()?.appliedIndex ?? 0;
    inTurns(
      this.#context,
      (slice) => this.#image.prepare(this.#state, index, slice),
      (count) => {
        if (count >= MANY_RUNS && pass < CATCH_UP_PASSES_MAX) return this.#catchUp(pass + 1);
        for (const done of this.#waiting.splice(0)) done();
      },
    );
  }

  /** Returns whether the state is in a burst, and starts the count of finished runs again. */
  #noteBurst(now: number): boolean {
    if (this.#finished >= BURST_RUNS_MIN) this.#burstEndsAt = now + BURST_END_MS;
    this.#finished = 0;
    return now < this.#burstEndsAt;
  }

  /** @param restedAt The index of an earlier mark, which is older than `REST_MS`. */
  #passAfter(delayMs: number, mark: Mark, restedAt: LogIndex): void {
    this.#context.after(delayMs, () => {
      const now = this.#context.now();
      const index = this.#state()?.appliedIndex;
      if (index === undefined) return;
      if (this.#noteBurst(now)) {
        this.#isBehind = true;
        return this.#passAfter(REST_MS, { index, at: now }, restedAt);
      }
      const hasRested = delayMs === REST_MS || now - mark.at >= REST_MS;
      const rested = hasRested ? mark.index : restedAt;
      inTurns(
        this.#context,
        (slice) => this.#image.prepare(this.#state, rested, slice),
        (count) => {
          this.#isBehind = false;
          this.#isBusy = this.#state()?.appliedIndex !== rested;
          if (!this.#isBusy) return;
          const next = hasRested ? { index, at: now } : mark;
          this.#passAfter(count >= MANY_RUNS ? BUSY_REST_MS : REST_MS, next, rested);
        },
      );
    });
  }
}
