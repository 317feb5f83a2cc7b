/**
 * Encodes the changed runs before a capture, while entries go on being applied. No entry is applied
 * during a capture, and encoding 10,000 runs in one would hold up every job for a second. A run that
 * leaves the state between two captures is never encoded.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import type { NodeContext } from '../context.ts';
import { inTurns } from '../turns.ts';
import type { SnapshotImage } from './snapshot-image.ts';

/** A pass that has encoded this many runs took so long that further ones may have changed. */
const MANY_RUNS = 100;
/** Runs go on changing during a burst, so the passes are bounded. */
const PASSES_MAX = 4;

export class SectionPreparer {
  readonly #context: NodeContext;
  readonly #image: SnapshotImage;
  readonly #state: () => CellState | undefined;
  /** The callbacks of `catchUp`. Passes are in progress while there are any. */
  readonly #waiting: (() => void)[] = [];

  /** @param state Returns undefined once the replica has stopped. */
  constructor(context: NodeContext, image: SnapshotImage, state: () => CellState | undefined) {
    this.#context = context;
    this.#image = image;
    this.#state = state;
  }

  get isCatchingUp(): boolean {
    return this.#waiting.length > 0;
  }

  /** Calls back once a capture has few runs left to encode. That may be before this returns. */
  catchUp(done: () => void): void {
    if (this.#waiting.push(done) === 1) this.#pass(1);
  }

  #pass(number: number): void {
    inTurns(
      this.#context,
      (slice) => this.#image.prepare(this.#state, slice),
      (count) => {
        if (count >= MANY_RUNS && number < PASSES_MAX) return this.#pass(number + 1);
        for (const done of this.#waiting.splice(0)) done();
      },
    );
  }
}
