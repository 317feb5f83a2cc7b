/** The subset of `Blobs` that its helper classes, such as `Inventory` and `CopyReceiver`, use. */
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { StoredBlob } from '../../ports/blobs.ts';
import type { BlobSpace } from './quota.ts';
import type { RateLimit } from './transfer/rate-limit.ts';
import type { FetchDone } from './transfer/fetch-queue.ts';
import type { Urgency } from './transfer/urgency.ts';
import type { VerifyDone } from './verifier.ts';

export interface FetchOptions {
  /**
   * How urgent the fetch is. 'waited' means that other work is blocked on it.
   * @default waited
   */
  readonly urgency?: Urgency;
  /** Whether the blob must survive a power failure once `done` is called. @default true */
  readonly durable?: boolean;
  /** Nodes that are expected to have the blob. They are queried first. */
  readonly holders?: readonly NodeId[];
  /**
   * Whether the blob is expected to fit into a pack. It is then requested from a likely holder
   * without a search. @default false
   */
  readonly isSmall?: boolean;
  /**
   * Whether an intact seal is enough, however long ago the file was hashed. Only a caller that does
   * not read the file may set this. @default false
   */
  readonly trustsSeal?: boolean;
}

export interface BlobProgress {
  readonly size: number;
  readonly bytesHere: number;
  readonly whole: boolean;
}

/** Implemented by `Blobs`, where each member is documented. */
export interface LocalBlobs {
  readonly room: BlobSpace;
  readonly repairRate: RateLimit;
  readonly removals: number;
  readonly verifiedBytes: number;
  readonly receivedBytes: number;
  get(cid: Cid): StoredBlob | undefined;
  progress(cid: Cid): BlobProgress | undefined;
  fetch(cid: Cid, done: FetchDone, options?: FetchOptions): () => void;
  fetchForRepair(
    cid: Cid,
    ageMs: number,
    source: NodeId,
    done: (error: Error | undefined) => void,
  ): () => void;
  readWhole(cid: Cid, done: (error: Error | undefined, bytes?: Uint8Array) => void): void;
  confirm(cid: Cid, done: (intact: boolean) => void): void;
  verify(cid: Cid, done: VerifyDone): void;
}
