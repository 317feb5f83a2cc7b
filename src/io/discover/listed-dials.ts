/**
 * Dials the nodes that a registry lists. A registry may be full of nodes that are gone, so each is
 * dialled at most once per listing. One connection is enough, because beacons name the other nodes.
 */
import type { NodeId } from '../../core/lib/ids.ts';
import type { ListedNode, Listing } from './listing.ts';

export const DIALS_PER_BATCH = 16;
export const DIALS_PER_LISTING_MAX = 64;

export interface ListedDialsInit {
  readonly self: NodeId;
  readonly isConnected: (peer: NodeId) => boolean;
  /** @returns The node that answered, which may be this one. */
  readonly dial: (node: ListedNode) => Promise<NodeId | undefined>;
}

export class ListedDials {
  readonly #init: ListedDialsInit;
  /** The last dial of each node that is still listed. */
  readonly #last = new Map<string, { round: number; reached: NodeId | undefined }>();
  #round = 0;

  constructor(init: ListedDialsInit) {
    this.#init = init;
  }

  async dial(nodes: Listing['nodes'], signal: AbortSignal): Promise<void> {
    this.#round += 1;
    for (const key of this.#last.keys()) if (!nodes.has(key)) this.#last.delete(key);
    const queue = this.#choose(nodes);
    while (queue.length > 0 && !signal.aborted) {
      const batch = queue.splice(0, DIALS_PER_BATCH);
      const met = await Promise.all(batch.map((key) => this.#meet(key, nodes.get(key)!)));
      if (met.includes(true)) return;
    }
  }

  /**
   * Returns the keys of the unconnected nodes that were dialled least recently. Ties are broken at
   * random, so that nodes that start together do not all dial the same few.
   */
  #choose(nodes: Listing['nodes']): string[] {
    const { self, isConnected } = this.#init;
    return [...nodes]
      .filter(([key, node]) => {
        const peer = node.peer || this.#last.get(key)?.reached;
        return peer === undefined || (peer !== self && !isConnected(peer));
      })
      .map(([key]) => ({ key, round: this.#last.get(key)?.round ?? 0, lot: Math.random() }))
      .toSorted((a, b) => a.round - b.round || a.lot - b.lot)
      .slice(0, DIALS_PER_LISTING_MAX)
      .map(({ key }) => key);
  }

  /** @returns Whether another node answered. */
  async #meet(key: string, node: ListedNode): Promise<boolean> {
    const reached = await this.#init.dial(node);
    this.#last.set(key, { round: this.#round, reached });
    return reached !== undefined && reached !== this.#init.self;
  }
}
