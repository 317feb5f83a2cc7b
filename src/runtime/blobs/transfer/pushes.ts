/**
 * Sends the small blobs of a result along with the request to copy them. Otherwise the recipient
 * would have to look for each file list, request it, and then do the same for its files.
 */
import type { BlobRef } from '../../../core/cell/spec/files/files.ts';
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import { tryOr } from '../../../errors.ts';
import type { BlobStore } from '../../../ports/blobs.ts';
import { PUSH_BLOBS_MAX } from '../../../protocol/limits.ts';
import { decodeTree } from '../../../protocol/blobs/tree-codec.ts';
import type { NodeContext } from '../../context.ts';
import { all, attempt, run, type Flow } from '../../flow.ts';
import { PACK_FILE_BYTES_MAX, PUSH_BYTES_MAX, PUSH_QUEUED_BYTES_MAX } from '../limits.ts';
import type { BlobContent } from './packs.ts';
import type { RateLimit } from './rate-limit.ts';

export interface PushesInit {
  readonly context: NodeContext;
  readonly store: Pick<BlobStore, 'read'>;
  readonly rate: RateLimit;
  /** Returns the size of a local blob. */
  readonly sizeOf: (cid: Cid) => number | undefined;
}

/** What is left of a message's limits, and the blobs that it has considered. */
interface Budget {
  bytes: number;
  blobs: number;
  readonly seen: Set<Cid>;
}

export class Pushes {
  readonly #init: PushesInit;
  sentBytes = 0;

  constructor(init: PushesInit) {
    this.#init = init;
  }

  /**
   * Whether blobs may be pushed to the node now. On a limited or busy link they are fetched
   * instead, because only those transfers are paced and compressed.
   */
  canPush(node: NodeId, refs: readonly BlobRef[]): boolean {
    const { context, rate } = this.#init;
    const { transport } = context.ports;
    if (refs.length > PUSH_BLOBS_MAX) return false;
    if (node === context.self) return true;
    return (
      rate.bytesPerMs === Infinity &&
      transport.isConnected(node) &&
      transport.queued(node, 'blob') < PUSH_QUEUED_BYTES_MAX
    );
  }

  /** Sends a `push` message. If it is lost, the caller's next `keep` requests replace it. */
  push(node: NodeId, refs: readonly BlobRef[], holders: readonly NodeId[]): void {
    const { context } = this.#init;
    // This node has the blobs, but one request lets it sync them together.
    if (node === context.self)
      return void context.sendBlob(node, { type: 'push', refs, holders, blobs: [] });
    run(this.#collect(refs), {
      wanted: () => !context.stopped,
      done: (blobs) => {
        if (context.sendBlob(node, { type: 'push', refs, holders, blobs }))
          for (const { bytes } of blobs) this.sentBytes += bytes.byteLength;
      },
    });
  }

  /** Reads as many of the blobs, and then of the files that they list, as fit into a message. */
  *#collect(refs: readonly BlobRef[]): Flow<BlobContent[]> {
    const budget: Budget = { bytes: PUSH_BYTES_MAX, blobs: PUSH_BLOBS_MAX, seen: new Set() };
    const roots = yield* this.#readAll(refs, budget);
    const files = roots
      .filter(({ cid }) => refs.some((ref) => ref.tree && ref.cid === cid))
      .flatMap(({ bytes }) => tryOr(() => decodeTree(bytes), []));
    return [...roots, ...(yield* this.#readAll(files, budget))];
  }

  /** The recipient verifies the blobs, and fetches those that could not be read. */
  *#readAll(blobs: readonly { readonly cid: Cid }[], budget: Budget): Flow<BlobContent[]> {
    const reads: Flow<BlobContent[]>[] = [];
    for (const { cid } of blobs) {
      const size = this.#init.sizeOf(cid) ?? Infinity;
      if (budget.blobs === 0) break;
      if (budget.seen.has(cid) || size > Math.min(budget.bytes, PACK_FILE_BYTES_MAX)) continue;
      budget.seen.add(cid);
      budget.bytes -= size;
      budget.blobs--;
      reads.push(this.#read(cid, size));
    }
    return (yield* all(reads)).flat();
  }

  *#read(cid: Cid, size: number): Flow<BlobContent[]> {
    const bytes = yield* attempt<Uint8Array>((done) => this.#init.store.read(cid, 0, size, done));
    return bytes instanceof Error ? [] : [{ cid, bytes }];
  }
}
