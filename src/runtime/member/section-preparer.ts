/**
 * Encodes changed runs in the background while entries go on being applied. No entry is applied
 * during a capture, and encoding 10,000 runs in one would hold up every job for a second.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import type { NodeContext } from '../context.ts';
import { inTurns } from '../turns.ts';
import type { SnapshotImage } from './snapshot-image.ts';

/** A run is encoded once it has been unchanged for this long, and passes are this far apart. */
const REST_MS = 500;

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
    this.#context.after(REST_MS, () =>
      inTurns(
        this.#context,
        (slice) => this.#image.prepare(this.#state, index, slice),
        () => {
          this.#isBusy = false;
          if (this.#state()?.appliedIndex !== index) this.changed();
        },
      ),
    );
  }
}
