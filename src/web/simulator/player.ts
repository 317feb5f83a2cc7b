/**
 * Controls playback of a simulation: changing speed, rewinding, and branching from an earlier time.
 * The view calls `tick` on each frame. Requests go to the simulator one at a time.
 */
import { signal } from '@preact/signals';
import type { Action } from '../../../sim/browser/story.ts';
import type { SimEventView, SessionView } from '../../../sim/browser/view.ts';
import type { SimPipelines } from '../../../sim/browser/pipelines.ts';
import type { Simulator } from './engine.ts';
import { Recording } from './recording.ts';

/** Playback speeds, as multiples of real time. */
export const speeds = [0.05, 0.1, 0.25, 0.5, 1, 2, 5, 10, 20, 100, 500] as const;
/**
 * One tick advances playback by at most this much real time, so that the simulation does not jump
 * ahead after the browser was paused.
 */
const STEP_REAL_MS_MAX = 100;
const HAPPENED_MAX = 2000;
/**
 * The simulator's real-time budget per frame. On a slow computer, playback slows down instead of
 * dropping frames.
 */
const PICTURE_MS_MAX = 40;

/** The starting point of a simulation. */
export interface StartingPoint {
  /** The scenario, encoded as a URL fragment. */
  readonly story: string;
  /** Workloads that can be submitted in addition to the built-in examples, by name. */
  readonly works?: SimPipelines;
  /**
   * `works` encoded for a URL, or undefined if it is too large.
   * @default ''
   */
  readonly packed?: string | undefined;
  /** Notes for the user on how the simulation differs from the real cluster. */
  readonly remarks?: readonly string[];
}

export class Player {
  /** The view of the cluster at the current playback time. */
  readonly view = signal<SessionView | undefined>(undefined);
  readonly isPlaying = signal(false);
  readonly speed = signal(1);
  /** The events up to the latest simulated time, oldest first. */
  readonly happened = signal<readonly SimEventView[]>([]);
  readonly opening = signal<StartingPoint>({ story: '' });
  /** The error message of the last failed request, or '' if there is none. */
  readonly errorMessage = signal('');
  readonly #simulator: Simulator;
  #film = new Recording();
  #atMs = 0;
  #tickedAt = 0;
  #asked = 0;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(simulator: Simulator) {
    this.#simulator = simulator;
  }

  /** The latest simulated time reached so far. */
  get endMs(): number {
    return this.#film.endMs;
  }

  async open(opening: StartingPoint): Promise<void> {
    this.errorMessage.value = '';
    await this.#inTurn(async () => {
      const { story, works = {} } = opening;
      const view = await this.#simulator.ask({ type: 'open', story, works });
      this.#film = new Recording();
      this.happened.value = [];
      this.opening.value = opening;
      this.#played(view);
    });
  }

  /**
   * Advances playback. Call it once per frame.
   * @param nowMs The real time.
   */
  tick(nowMs: number): void {
    if (this.#asked > 0) return;
    const passedMs = Math.min(STEP_REAL_MS_MAX, nowMs - this.#tickedAt);
    this.#tickedAt = nowMs;
    if (!this.isPlaying.value) return;
    this.#atMs += passedMs * this.speed.value;
    const missingMs = Math.floor(this.#atMs) - this.endMs;
    if (missingMs < 0) this.view.value = this.#film.at(this.#atMs);
    else if (missingMs > 0) void this.#inTurn(() => this.#advance(missingMs, PICTURE_MS_MAX));
  }

  /** Seeks to a time, by rewinding the recording or by simulating ahead. */
  async goTo(atMs: number): Promise<void> {
    await this.#inTurn(async () => {
      if (atMs > this.endMs) return this.#advance(Math.round(atMs) - this.endMs);
      this.#atMs = Math.max(0, atMs);
      this.view.value = this.#film.at(atMs);
    });
  }

  /**
   * Applies an action at the current playback time and discards everything recorded after that
   * time.
   */
  async act(action: Action): Promise<void> {
    this.errorMessage.value = '';
    await this.#inTurn(async () => {
      const atMs = Math.floor(this.#atMs);
      if (atMs < this.endMs) {
        await this.#simulator.ask({ type: 'wind', toMs: atMs });
        this.#film.cut(atMs);
        this.happened.value = this.happened.value.filter((one) => one.atMs <= atMs);
      }
      this.#played(await this.#simulator.ask({ type: 'act', action }));
    });
  }

  end(): void {
    this.#simulator.end();
  }

  async #advance(virtualMs: number, withinMs = 0): Promise<void> {
    this.#played(
      await this.#simulator.ask({ type: 'advance', virtualMs, ...(withinMs && { withinMs }) }),
    );
  }

  #played(view: SessionView): void {
    this.#film.add(view);
    // `#atMs` has a fractional part, while simulated time is in whole milliseconds. Keep the
    // fraction for the next tick, unless the simulator stopped at a different millisecond than
    // requested.
    if (Math.floor(this.#atMs) !== view.nowMs) this.#atMs = view.nowMs;
    this.view.value = view;
    if (view.happened.length > 0)
      this.happened.value = [...this.happened.value, ...view.happened].slice(-HAPPENED_MAX);
    if (view.violation !== undefined) this.isPlaying.value = false;
  }

  /**
   * Runs jobs one at a time, so that the requests of one job are not interleaved with those of
   * another.
   */
  #inTurn(job: () => Promise<void>): Promise<void> {
    this.#asked += 1;
    const done = this.#queue.then(async () => {
      try {
        await job();
      } catch (error) {
        this.errorMessage.value = error instanceof Error ? error.message : String(error);
        this.isPlaying.value = false;
      } finally {
        this.#asked -= 1;
      }
    });
    this.#queue = done;
    return done;
  }
}
