/** Repeatedly queries peers for a blob until the fetch has found enough sources. */
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import type { BlobMessage } from '../../../protocol/blobs/blob-codec.ts';
import type { NodeContext } from '../../context.ts';
import { FIND_AGAIN_MS, FIND_EVERYWHERE_MS, HINT_DIAL_MS, HINT_MS } from '../limits.ts';

export interface HolderSearchInit {
  readonly context: NodeContext;
  readonly cid: Cid;
  /** Nodes that are expected to have the blob and are queried first. The set may grow. */
  readonly holders: ReadonlySet<NodeId>;
  readonly send: (to: NodeId, message: BlobMessage) => boolean;
}

export class HolderSearch {
  readonly #init: HolderSearchInit;
  readonly #startedAt: number;
  /** When each peer was last queried. */
  readonly #askedAt = new Map<NodeId, number>();
  #everyone: 'dialling' | 'dialled' | undefined;

  constructor(init: HolderSearchInit) {
    this.#init = init;
    this.#startedAt = init.context.now();
  }

  /** Whether nodes that may have the blob are still being dialled. */
  get isDialling(): boolean {
    return this.#everyone === 'dialling';
  }

  /**
   * Dials the nodes that a sparse mesh is not connected to: the expected holders, and all nodes once
   * the search has been fruitless for a while.
   */
  widen(fruitlessMs: number): void {
    const { context, holders } = this.#init;
    const { mesh } = context;
    if (!mesh.isSparse) return;
    for (const holder of holders) mesh.connect([holder]);
    if (fruitlessMs < FIND_EVERYWHERE_MS || this.#everyone !== undefined) return;
    this.#everyone = 'dialling';
    mesh.connectAll(() => (this.#everyone = 'dialled'));
  }

  /**
   * Sends a `find` query to each peer that is due for one.
   * @param isWanted Whether a response from this peer would be useful.
   */
  ask(now: number, isWanted: (peer: NodeId) => boolean): void {
    const { cid, send } = this.#init;
    for (const peer of this.#peers()) {
      if (!isWanted(peer) || now - (this.#askedAt.get(peer) ?? -Infinity) < FIND_AGAIN_MS) continue;
      if (send(peer, { type: 'find', cid })) this.#askedAt.set(peer, now);
    }
  }

  /** Forgets when this peer was last queried, so that the next call to `ask` can query it again. */
  forget(peer: NodeId): void {
    this.#askedAt.delete(peer);
  }

  /**
   * Returns the peers to query. At first only the expected holders are queried, to avoid
   * broadcasting a query for each of many small files.
   */
  #peers(): readonly NodeId[] {
    const { context, holders } = this.#init;
    const peers = context.ports.transport.peers();
    const searchedMs = context.now() - this.#startedAt;
    const isAwaited =
      searchedMs < HINT_DIAL_MS && [...holders].some((holder) => context.mesh.isDormant(holder));
    const named =
      searchedMs < HINT_MS || isAwaited ? peers.filter((peer) => holders.has(peer)) : [];
    return named.length > 0 || isAwaited ? named : peers;
  }
}
