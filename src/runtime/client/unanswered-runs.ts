/**
 * Remembers the submissions that were sent to a leader and never answered. The other side of a
 * partition may have accepted them, so this side must not run their effects as well. They are kept
 * by request key, because clients retry.
 */
import type { CellId } from '../../core/lib/ids.ts';
import { isSkeinError } from '../../errors.ts';
import { decodeSpec } from '../../protocol/spec-codec.ts';

/** Beyond this number, the oldest request is forgotten. */
const KEYS_MAX = 10_000;

export class UnansweredRuns {
  readonly #cells = new Map<string, CellId>();

  sent(key: string, cell: CellId): void {
    this.#cells.set(key, cell);
    if (this.#cells.size > KEYS_MAX) this.#cells.delete(this.#cells.keys().next().value!);
  }

  answered(key: string): void {
    this.#cells.delete(key);
  }

  /** Returns the cell that may have accepted a request. */
  cellOf(key: string): CellId | undefined {
    return this.#cells.get(key);
  }
}

/** @param spec The encoded run. A run that this node does not know is assumed to have effects. */
export function mayHaveEffects(spec: Uint8Array | undefined): boolean {
  try {
    return spec === undefined || decodeSpec(spec).modules.some((one) => one.effectful);
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    // No leader accepts a run that cannot be decoded.
    return false;
  }
}
