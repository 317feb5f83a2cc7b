/**
 * Asks other nodes which blobs they have, or to fetch the ones they lack. A request is resent until
 * the final response arrives, and fails if the node is unresponsive or makes no progress.
 */
import type { BlobRef } from '../../core/cell/spec/files/files.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { BlobMessage } from '../../protocol/blobs/blob-codec.ts';
import { INVENTORY_BLOBS_MAX } from '../../protocol/limits.ts';
import type { NodeContext } from '../context.ts';
import { run, wait, type Flow } from '../flow.ts';
import { PendingRequests } from '../rpc/pending-requests.ts';
import { COPY_RESPONSE_MS, COPY_RESEND_MS, INVENTORY_STALL_MS } from './limits.ts';

export type InventoryRequest = Extract<BlobMessage, { type: 'inventory' }>;
export type InventoryReply = Extract<BlobMessage, { type: 'inventoryReply' }>;
export type InventoryBlob = InventoryRequest['blobs'][number];
type Question = Omit<InventoryRequest, 'type' | 'id'>;

/** What copies are counted of: a blob, a list with its files, or a list with one stripe of them. */
export interface CountedRef extends BlobRef {
  readonly stripe?: number | undefined;
}

/** A node's inventory: which of the queried blobs it has, and how much more it can store. */
export interface NodeInventory extends Pick<InventoryReply, 'spareBytes' | 'retentionMs'> {
  /** The blobs that are complete and durable on the node, keyed by `keyOf`. */
  readonly has: ReadonlySet<string>;
}

/**
 * Returns the key that identifies a blob in an inventory. The same CID gets different keys as a
 * plain file and as a file list, because a node has a list only if it also has all the listed
 * files.
 */
export function keyOf({ cid, tree, stripe }: CountedRef): string {
  return tree ? `${cid}/${stripe ?? ''}` : cid;
}

/** Returns a blob's entry in a request. */
export function inventoryBlob(
  { cid, tree, stripe }: CountedRef,
  size: number,
  ageMs: number,
): InventoryBlob {
  return { cid, tree, size, ageMs, ...(stripe !== undefined && { stripe }) };
}

export class InventoryRequests extends PendingRequests<InventoryReply> {
  constructor(context: NodeContext) {
    super(context, {
      resendMs: COPY_RESEND_MS,
      silenceMs: COPY_RESPONSE_MS,
      stallMs: INVENTORY_STALL_MS,
      sweepMs: COPY_RESEND_MS / 2,
    });
  }

  canAsk(node: NodeId): boolean {
    return this.context.isConnected(node);
  }

  /**
   * Queries a node's inventory.
   * @param source The preferred node to fetch missing blobs from; '' fetches nothing.
   * @returns Undefined if the node did not respond.
   */
  *ask(
    node: NodeId,
    blobs: readonly InventoryBlob[],
    source: NodeId | '' = '',
  ): Flow<NodeInventory | undefined> {
    const has = new Set<string>();
    for (let from = 0; ; from += INVENTORY_BLOBS_MAX) {
      const part = blobs.slice(from, from + INVENTORY_BLOBS_MAX);
      const reply = yield* wait<InventoryReply | undefined>((done) =>
        this.#begin(node, { blobs: part, source }, done),
      );
      if (reply === undefined) return undefined;
      for (const position of reply.has) if (position < part.length) has.add(keyOf(part[position]!));
      if (from + INVENTORY_BLOBS_MAX >= blobs.length)
        return { has, spareBytes: reply.spareBytes, retentionMs: reply.retentionMs };
    }
  }

  /** Makes a node store stripes of a live run's list, and returns whether it has synced them all. */
  *keepStripes(node: NodeId, cid: Cid, stripes: readonly number[], source: NodeId): Flow<boolean> {
    const blobs = stripes.map((stripe) => ({ cid, tree: true, size: 0, ageMs: 0, stripe }));
    const reply = yield* wait<InventoryReply | undefined>((done) =>
      this.#begin(node, { blobs, source, live: true }, done),
    );
    return reply?.has.length === blobs.length;
  }

  /** Returns the blobs that no reachable node reports having. */
  *unseen(cids: readonly Cid[]): Flow<readonly Cid[]> {
    const { mesh } = this.context;
    const { isSparse } = mesh;
    const left = yield* this.#unseenByPeers(cids);
    if (left.length === 0 || !isSparse) return left;
    yield* wait((done) => mesh.connectAll(done));
    return yield* this.#unseenByPeers(left);
  }

  *#unseenByPeers(cids: readonly Cid[]): Flow<readonly Cid[]> {
    const unseen = new Set(cids);
    const blobs = cids.map((cid) => ({ cid, tree: false, size: 0, ageMs: 0 }));
    const peers = cids.length === 0 ? [] : this.context.ports.transport.peers();
    let left = peers.length;
    // Stop waiting for slow nodes as soon as every blob has been found.
    if (left > 0)
      yield* wait((done) => {
        for (const peer of peers)
          run(this.ask(peer, blobs), {
            wanted: () => unseen.size > 0,
            done: (stock) => {
              for (const cid of stock?.has ?? []) unseen.delete(cid as Cid);
              if (--left === 0 || unseen.size === 0) done();
            },
          });
      });
    return [...unseen];
  }

  #begin(
    node: NodeId,
    question: Question,
    done: (reply: InventoryReply | undefined) => void,
  ): void {
    let progress = 0;
    this.start({
      to: [node],
      send: (id) =>
        this.canAsk(node) && this.context.sendBlob(node, { type: 'inventory', id, ...question }),
      onReply: (reply) => {
        if (reply.done) return 'final';
        if (reply.progress === progress) return 'alive';
        progress = reply.progress;
        return 'progress';
      },
      done,
    });
  }
}
