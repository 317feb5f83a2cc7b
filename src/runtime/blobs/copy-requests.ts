/**
 * Asks other nodes to store copies of blobs and reports the outcome. A request is resent until it
 * is answered, and abandoned if the node disconnects or makes no progress.
 */
import type { BlobRef } from '../../core/cell/spec/files.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { BlobMessage } from '../../protocol/blob-codec.ts';
import type { NodeContext } from '../context.ts';
import type { Routine } from '../routine.ts';
import { COPY_RESPONSE_MS, COPY_RESEND_MS, COPY_STALL_MS } from './limits.ts';

/**
 * The outcome of a copy request. `whole`: the node has synced everything to disk. `full`: it has no
 * space. `missing`: it found no source. `silent`: it is disconnected or makes no progress.
 */
export type CopyOutcome = 'whole' | 'full' | 'missing' | 'silent';

export interface CopyRequest {
  readonly node: NodeId;
  readonly refs: readonly BlobRef[];
  /** Nodes that are expected to have the files. */
  readonly holders: readonly NodeId[];
  /** Whether the node must verify the digests of files that it already has. */
  readonly check: boolean;
  /** Whether other work is blocked on the copy. */
  readonly urgent: boolean;
  readonly done: (end: CopyOutcome) => void;
}

interface Open {
  readonly request: CopyRequest;
  /**
   * Blobs that the node has not confirmed yet. The value is true for a file list, whose files must
   * be copied too.
   */
  readonly waiting: Map<Cid, boolean>;
  readonly bytes: Map<Cid, number>;
  askedAt: number;
  heardAt: number;
  movedAt: number;
}

export class CopyRequests {
  readonly #context: NodeContext;
  readonly #open = new Set<Open>();
  readonly #repeats: Routine;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#repeats = context.routine(
      () => COPY_RESEND_MS / 4,
      () => this.#repeat(),
    );
  }

  /**
   * Sends a copy request.
   * @returns A function that cancels the request. Data already copied stays on the node.
   */
  ask(request: CopyRequest): () => void {
    const now = this.#context.now();
    const open: Open = {
      request,
      waiting: new Map(request.refs.map(({ cid, tree }) => [cid, tree])),
      bytes: new Map(),
      askedAt: now,
      heardAt: now,
      movedAt: now,
    };
    this.#open.add(open);
    this.#repeats.wake();
    if (!this.#send(open)) this.#context.defer(() => this.#end(open, 'silent'));
    else if (open.waiting.size === 0) this.#context.defer(() => this.#end(open, 'whole'));
    return () => void this.#open.delete(open);
  }

  kept(
    from: NodeId,
    { cid, tree, check, state, bytesHere }: Extract<BlobMessage, { type: 'kept' }>,
  ): void {
    for (const open of this.#open) {
      // A response applies only to a request with the same `check` and `tree` flags.
      if (
        open.request.node !== from ||
        open.request.check !== check ||
        open.waiting.get(cid) !== tree
      )
        continue;
      open.heardAt = this.#context.now();
      if (state === 'coming') {
        if (bytesHere <= (open.bytes.get(cid) ?? 0)) continue;
        open.bytes.set(cid, bytesHere);
        open.movedAt = open.heardAt;
      } else if (state === 'whole') {
        open.movedAt = open.heardAt;
        open.waiting.delete(cid);
        if (open.waiting.size === 0) this.#end(open, 'whole');
      } else this.#end(open, state);
    }
  }

  peerDown(peer: NodeId): void {
    for (const open of this.#open) if (open.request.node === peer) this.#end(open, 'silent');
  }

  #send({ request, waiting }: Open): boolean {
    const { node, check, urgent } = request;
    const holders = request.holders.filter((holder) => holder !== node);
    for (const [cid, tree] of waiting)
      if (!this.#context.sendBlob(node, { type: 'keep', cid, tree, check, urgent, holders }))
        return false;
    return true;
  }

  #end(open: Open, end: CopyOutcome): void {
    if (this.#open.delete(open)) open.request.done(end);
  }

  /**
   * Resends each unfinished request, or fails it if it has timed out.
   * @returns Whether any request is still unfinished.
   */
  #repeat(): boolean {
    const now = this.#context.now();
    for (const open of this.#open) {
      if (now - open.movedAt >= COPY_STALL_MS || now - open.heardAt >= COPY_RESPONSE_MS)
        this.#end(open, 'silent');
      else if (now - open.askedAt >= COPY_RESEND_MS) {
        open.askedAt = now;
        if (!this.#send(open)) this.#end(open, 'silent');
      }
    }
    return this.#open.size > 0;
  }
}
