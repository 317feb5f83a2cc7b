/**
 * Which nodes a fetch may still ask. A node that says that it has a blob and does not give it is
 * asked no more after a while, or the fetch would never end.
 */
import type { NodeId } from '../../../core/lib/ids.ts';
import { DAMAGED_CHUNKS_MAX, FAULTS_MAX } from '../limits.ts';

export class Trust {
  /** How many answers each node has failed to give since its last good one. */
  readonly #faults = new Map<NodeId, number>();
  /** How many damaged chunks came from each node. */
  readonly #wrong = new Map<NodeId, number>();
  readonly #lost = new Set<NodeId>();

  has(node: NodeId): boolean {
    return !this.#lost.has(node);
  }

  /** Counts an answer that did not come. @returns false when the node is asked no more. */
  fault(node: NodeId): boolean {
    return this.#count(this.#faults, node, FAULTS_MAX);
  }

  /** Counts a damaged chunk. @returns false when the node is asked no more. */
  wrong(node: NodeId): boolean {
    return this.#count(this.#wrong, node, DAMAGED_CHUNKS_MAX);
  }

  good(node: NodeId): void {
    this.#faults.delete(node);
  }

  /** Forgets a node that is gone. If it comes back, it may have been repaired. */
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
