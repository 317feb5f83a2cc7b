/** Remembers the peers that have the cluster key, but a version that this node cannot work with. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { NodeConditions } from '../node-conditions.ts';

/** A peer counts for this long after it was last met. Such a peer is redialled every minute. */
const INCOMPATIBLE_PEER_MS = 3 * 60_000;

interface Context {
  readonly troubles: NodeConditions;
  now(): number;
}

export class IncompatiblePeers {
  readonly #context: Context;
  readonly #metAt = new Map<NodeId, number>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** @param why Says which node to upgrade. */
  met(peer: NodeId, why: string): void {
    this.#metAt.set(peer, this.#context.now());
    this.#context.troubles.report('version-mismatch', why, INCOMPATIBLE_PEER_MS);
  }

  /**
   * Forgets a peer once it connects. Either it was upgraded, or it had only just started listening
   * when the mismatch was reported.
   */
  peerUp(peer: NodeId): void {
    if (this.#metAt.delete(peer) && this.list().length === 0)
      this.#context.troubles.clear('version-mismatch');
  }

  list(): NodeId[] {
    const now = this.#context.now();
    for (const [peer, metAt] of this.#metAt)
      if (now - metAt >= INCOMPATIBLE_PEER_MS) this.#metAt.delete(peer);
    return [...this.#metAt.keys()];
  }
}
