/**
 * Asks other nodes to store copies of blobs and reports the outcome. A request is resent until it
 * is answered, and abandoned if the node disconnects or makes no progress.
 */
import type { BlobRef } from '../../core/cell/spec/files/files.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { BlobMessage } from '../../protocol/blobs/blob-codec.ts';
import type { NodeContext } from '../context.ts';
import { PendingRequests } from '../rpc/pending-requests.ts';
import { COPY_RESPONSE_MS, COPY_RESEND_MS, COPY_STALL_MS, FULL_NODE_BACKOFF_MS } from './limits.ts';
import { OutputReaders } from './output-readers.ts';
import type { Pushes } from './transfer/pushes.ts';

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
  /** Whether to send small blobs along, because this node has just made them. It implies `urgent`. */
  readonly push?: boolean;
  readonly done: (end: CopyOutcome) => void;
}

const POLICY = {
  resendMs: COPY_RESEND_MS,
  silenceMs: COPY_RESPONSE_MS,
  stallMs: COPY_STALL_MS,
  sweepMs: COPY_RESEND_MS / 4,
};

/** How long a node's confirmation of a file also counts for later runs, and how many are kept. */
export const COPY_TRUSTED_MS = 5000;
const TRUSTED_COPIES_MAX = 1024;

export class CopyRequests extends PendingRequests<Extract<BlobMessage, { type: 'kept' }>> {
  readonly readers = new OutputReaders();
  readonly #pushes: Pushes;
  /** The nodes that have answered `full`, and until when that counts, in monotonic ms. */
  readonly #fullUntil = new Map<NodeId, number>();
  /** When each node last confirmed a blob, in monotonic ms. */
  readonly #confirmedAt = new Map<Cid, Map<NodeId, number>>();

  constructor(context: NodeContext, pushes: Pushes) {
    // These messages carry no request ID, so the first one need not be random.
    super(context, POLICY, 0);
    this.#pushes = pushes;
  }

  /** Whether a node has recently had no disk space for a copy that this node requested. */
  isFull(node: NodeId): boolean {
    return (this.#fullUntil.get(node) ?? -Infinity) > this.context.now();
  }

  /** Returns the nodes that confirmed a single file a moment ago, and have stayed connected. */
  recentKeepers({ cid, tree }: BlobRef): NodeId[] {
    const since = this.context.now() - COPY_TRUSTED_MS;
    const confirmed = tree ? [] : [...(this.#confirmedAt.get(cid) ?? [])];
    return confirmed.filter(([, at]) => at > since).map(([node]) => node);
  }

  override peerDown(peer: NodeId): void {
    for (const nodes of this.#confirmedAt.values()) nodes.delete(peer);
    super.peerDown(peer);
  }

  #markConfirmed(node: NodeId, cid: Cid): void {
    getOrCreate(this.#confirmedAt, cid, () => new Map()).set(node, this.context.now());
    trimOldest(this.#confirmedAt, TRUSTED_COPIES_MAX);
  }

  #markFull(node: NodeId): void {
    for (const other of this.#fullUntil.keys())
      if (!this.isFull(other)) this.#fullUntil.delete(other);
    this.#fullUntil.set(node, this.context.now() + FULL_NODE_BACKOFF_MS);
  }

  /**
   * Sends a copy request.
   * @returns A function that cancels the request. Data already copied stays on the node.
   */
  ask(request: CopyRequest): () => void {
    const { node, refs, check, urgent } = request;
    // These blobs are not confirmed yet. The value is true for a file list, whose files must be
    // copied too.
    const waiting = new Map(refs.map(({ cid, tree }) => [cid, tree]));
    const bytes = new Map<Cid, number>();
    const holders = request.holders.filter((holder) => holder !== node);
    let failure: CopyOutcome = 'silent';
    let isPushDue = request.push === true && this.#pushes.canPush(node, refs);
    return this.start({
      to: waiting.size === 0 ? [] : [node],
      send: () => {
        if (!isPushDue)
          return [...waiting].every(([cid, tree]) =>
            this.context.sendBlob(node, { type: 'keep', cid, tree, check, urgent, holders }),
          );
        isPushDue = false;
        const roots = Array.from(waiting, ([cid, tree]) => ({ cid, tree }));
        this.#pushes.push(node, roots, holders);
        return true;
      },
      onReply: ({ cid, tree, check: wasChecked, state, bytesHere }) => {
        // A response applies only to a request with the same `check` and `tree` flags.
        if (wasChecked !== check || waiting.get(cid) !== tree) return 'unrelated';
        if (state === 'coming') {
          if (bytesHere <= (bytes.get(cid) ?? 0)) return 'alive';
          bytes.set(cid, bytesHere);
          return 'progress';
        }
        if (state === 'whole') {
          waiting.delete(cid);
          this.#markConfirmed(node, cid);
          return waiting.size === 0 ? 'final' : 'progress';
        }
        this.#confirmedAt.get(cid)?.delete(node);
        if (state === 'full') this.#markFull(node);
        failure = state;
        return 'final';
      },
      done: () => request.done(waiting.size === 0 ? 'whole' : failure),
    });
  }
}
