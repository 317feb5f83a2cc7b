/**
 * Spreads the claims of large `foreach` items over several turns. The leader and the worker each
 * parse and hash the value of an item, which together takes up to 30 ms for 64 KiB.
 */
import type { Fence } from '../../../core/lib/ids.ts';
import type { NodeContext } from '../../context.ts';
import { inNextTurn } from '../../turns.ts';

/** A turn sends no further item once it has sent this many characters of large values. */
const ITEM_LENGTH_PER_TURN = 64 * 1024;

export class LargeItemPacer {
  readonly #context: NodeContext;
  readonly #postponed = new Map<Fence, () => void>();
  #sentLength = 0;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Whether further items have to be postponed. */
  get isFull(): boolean {
    return this.#sentLength >= ITEM_LENGTH_PER_TURN;
  }

  /** Counts the text of an item that is being sent. */
  count(length: number): void {
    if (length === 0) return;
    if (this.#sentLength === 0) inNextTurn(this.#context, () => this.#resume());
    this.#sentLength += length;
  }

  /** Calls `send` in a later turn. Call this only while `isFull`. */
  postpone(fence: Fence, send: () => void): void {
    this.#postponed.set(fence, send);
  }

  stop(): void {
    this.#postponed.clear();
  }

  #resume(): void {
    this.#sentLength = 0;
    for (const [fence, send] of this.#postponed) {
      if (this.isFull) return;
      this.#postponed.delete(fence);
      send();
    }
  }
}
