import type { Fence } from '../../core/lib/ids.ts';

/**
 * The number of finished fences remembered, so that a duplicate assignment never runs twice. The
 * oldest are dropped first.
 */
const FENCES_REMEMBERED_MAX = 20_000;

export class FenceMemory {
  readonly #fences = new Set<Fence>();

  has(fence: Fence): boolean {
    return this.#fences.has(fence);
  }

  add(fence: Fence): void {
    this.#fences.add(fence);
    if (this.#fences.size <= FENCES_REMEMBERED_MAX) return;
    for (const oldest of this.#fences) {
      this.#fences.delete(oldest);
      return;
    }
  }

  clear(): void {
    this.#fences.clear();
  }
}
