import type { Fence } from '../../core/lib/ids.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';

/**
 * Finished fences are remembered, so that a duplicate assignment never runs twice. The oldest are
 * dropped first, and at least the newest 21,000 are kept.
 */
const FENCES_REMEMBERED_MAX = 24_000;

export class FenceMemory {
  readonly #fences = new Set<Fence>();

  has(fence: Fence): boolean {
    return this.#fences.has(fence);
  }

  add(fence: Fence): void {
    this.#fences.add(fence);
    trimOldest(this.#fences, FENCES_REMEMBERED_MAX);
  }

  moveTo(other: FenceMemory): void {
    for (const fence of this.#fences) other.add(fence);
    this.clear();
  }

  clear(): void {
    this.#fences.clear();
  }
}
