/**
 * Tracks which nodes a fetch may still use. A node that advertises a blob but repeatedly fails to
 * deliver it is excluded; otherwise the fetch would never end.
 */
import type { NodeId } from '../../../core/lib/ids.ts';
import { DAMAGED_CHUNKS_MAX, FAULTS_MAX } from '../limits.ts';

export class HolderTrust {
  /** The number of consecutive failed requests to each node. */
  readonly #faults = new Map<NodeId, number>();
  /** The number of corrupt chunks received from each node. */
  readonly #wrong = new Map<NodeId, number>();
  readonly #lost = new Set<NodeId>();

  has(node: NodeId): boolean {
    return !this.#lost.has(node);
  }

  /** Whether any node has failed its latest request or sent a corrupt chunk. */
  get hasFailures(): boolean {
    return this.#faults.size > 0 || this.#wrong.size > 0;
  }

  /** Counts a failed request. Returns false if the node is now excluded. */
  fault(node: NodeId): boolean {
    return this.#count(this.#faults, node, FAULTS_MAX);
  }

  /** Counts a corrupt chunk. Returns false if the node is now excluded. */
  wrong(node: NodeId): boolean {
    return this.#count(this.#wrong, node, DAMAGED_CHUNKS_MAX);
  }

  good(node: NodeId): void {
    this.#faults.delete(node);
  }

  /**
   * Resets the record of a disconnected node, which may have been repaired by the time it returns.
   */
  forget(node: NodeId): void {
    this.#faults.delete(node);
    this.#wrong.delete(node);
    this.#lost.delete(node);
  }

  #count(counts: Map<NodeId, number>, node: NodeId, max: number): boolean {
    const count = (counts.get(node) ?? 0) + 1;
    counts.set(node, count);
    if (count >= max) this.#lost.add(node);
    return count < max;
  }
}
