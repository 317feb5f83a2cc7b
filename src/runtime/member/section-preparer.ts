/**
 * Encodes changed runs in the background while entries go on being applied. No entry is applied
 * during a capture, and encoding 10,000 runs in one would hold up every job for a second.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import { inTurns } from '../turns.ts';
import type { SnapshotImage } from './snapshot-image.ts';

/** A live run is encoded once it has been unchanged for this long, and passes are this far apart. */
const REST_MS = 500;
/** After a pass that has encoded this many runs, the next one follows sooner. */
const MANY_RUNS = 100;
const BUSY_REST_MS = 50;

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

  /** @param state Returns undefined once the replica has stopped. */
  constructor(context: NodeContext, image: SnapshotImage, state: () => CellState | undefined) {
    this.#context = context;
    this.#image = image;
    this.#state = state;
  }

  /** Call this whenever the state has changed. An idle cell has no timer. */
  changed(): void {
    const index = this.#state()?.appliedIndex;
    if (this.#isBusy || index === undefined) return;
    this.#isBusy = true;
    this.#passAfter(REST_MS, { index, at: this.#context.now() }, 0);
  }

  /** @param restedAt The index of an earlier mark, which is older than `REST_MS`. */
  #passAfter(delayMs: number, mark: Mark, restedAt: LogIndex): void {
    this.#context.after(delayMs, () => {
      const now = this.#context.now();
      const index = this.#state()?.appliedIndex;
      if (index === undefined) return;
      const hasRested = delayMs === REST_MS || now - mark.at >= REST_MS;
      const rested = hasRested ? mark.index : restedAt;
      inTurns(
        this.#context,
        (slice) => this.#image.prepare(this.#state, rested, slice),
        (count) => {
          this.#isBusy = this.#state()?.appliedIndex !== rested;
          if (!this.#isBusy) return;
          const next = hasRested ? { index, at: now } : mark;
          this.#passAfter(count >= MANY_RUNS ? BUSY_REST_MS : REST_MS, next, rested);
        },
      );
    });
  }
}
