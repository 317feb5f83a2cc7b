/**
 * The port for a node's blob storage: complete files by CID, and partial files that are being
 * fetched. Listing is synchronous because it happens before the node joins. Other operations call
 * back asynchronously, like `Disk`. The store does not verify contents: data may be corrupt, and
 * readers must check digests.
 */
import type { Cid } from '../core/lib/ids.ts';
import type { DiskSpace } from './disk.ts';

/** A file is trusted for this long after it was hashed. After that, it is hashed before its next use. */
export const VERIFIED_MS = 60 * 60_000;

export interface StoredBlob {
  readonly cid: Cid;
  /** File size in bytes. */
  readonly size: number;
  /** When the blob was last used, in wall-clock ms. Least recently used blobs are evicted first. */
  readonly usedAt: number;
  /** Whether a user has pinned the blob. Pinned blobs are never evicted. */
  readonly pinned: boolean;
}

/** The number and total size of interrupted uploads. */
export interface RemovedUploads {
  readonly count: number;
  readonly bytes: number;
}

/** A partially fetched blob. `size` is the size of the partial file. */
export type StoredPart = Pick<StoredBlob, 'cid' | 'size' | 'usedAt'>;

export interface BlobStore {
  /** Lists all complete blobs. Called once, before the node joins. */
  list(): StoredBlob[];
  /**
   * Reads `length` bytes at `offset`, or fewer at the end of the file. If the blob is incomplete,
   * it reads from the partial file.
   */
  read(cid: Cid, offset: number, length: number, done: BlobDone<Uint8Array>): void;
  /**
   * Reads from the blob's partial file only. Unlike `read`, it cannot mistake a complete file that
   * is being removed for newly fetched data.
   */
  readPart(cid: Cid, offset: number, length: number, done: BlobDone<Uint8Array>): void;
  /** Reads the manifest, which lists the chunk digests of a blob with more than one chunk. */
  manifest(cid: Cid, done: BlobDone<Uint8Array>): void;
  /**
   * Writes a piece of a blob that is being fetched. The write does not have to survive a power
   * failure.
   */
  writePart(cid: Cid, offset: number, bytes: Uint8Array, done: BlobDone): void;
  /**
   * Writes a complete single-chunk blob. It is readable when `done` is called, and durable after
   * `sync`. A stored copy that differs is replaced.
   */
  write(cid: Cid, bytes: Uint8Array, done: BlobDone): void;
  /** Calls `done` once this blob is durable. */
  sync(cid: Cid, done: BlobDone): void;
  /**
   * Promotes the partial file to a complete blob. The file and its manifest appear atomically and
   * are durable when `done` is called.
   * @param manifest Undefined for a single-chunk blob.
   */
  finish(cid: Cid, size: number, manifest: Uint8Array | undefined, done: BlobDone): void;
  /** Removes the partial file of a blob that is no longer being fetched. */
  dropPart(cid: Cid, done: BlobDone): void;
  /** Lists the partially fetched blobs. */
  parts(done: BlobDone<readonly StoredPart[]>): void;
  /** Removes the uploads that no client is continuing. A store that takes no uploads lacks it. */
  removeInterruptedUploads?(dryRun: boolean): RemovedUploads;
  /** Pins or unpins a blob. The change is durable when `done` is called. */
  pin(cid: Cid, on: boolean, done: BlobDone): void;
  /** Reports the free and total space of the disk that stores the blobs. */
  diskSpace(done: BlobDone<DiskSpace>): void;
  /**
   * Marks the blob as recently used, which delays its eviction.
   * @param usedAt The time of use in wall-clock ms, if it is not now.
   */
  touch(cid: Cid, usedAt?: number): void;
  /**
   * Reports whether the file has been modified since it was stored. This is cheap because it does
   * not read the contents.
   */
  sealed(cid: Cid, done: (seal: SealState) => void): void;
  /**
   * Marks the file as unverified before its digests are checked. Until `seal` is called the blob
   * counts as `missing`, even after a restart.
   */
  unseal(cid: Cid, done: BlobDone): void;
  /**
   * Marks the file as verified against its digests, and syncs it. The blob then counts as `whole`,
   * unless the file was modified after `unseal`.
   */
  seal(cid: Cid, done: BlobDone): void;
  remove(cid: Cid, done: BlobDone): void;
  /** Computes the sha2-256 digest of the bytes, off the event loop if possible. */
  digest(bytes: Uint8Array, done: (digest: Uint8Array) => void): void;
  /** Creates an incremental sha2-256 hasher. */
  hasher(): BlobHasher;
}

/**
 * The integrity of a stored file. `whole`: unchanged since it was stored. `broken`: modified since
 * then. `missing`: absent, or untrusted between `unseal` and `seal`. `unsynced`: the process that
 * wrote it exited before syncing it, so a power cut may have destroyed its content.
 */
export type SealState = 'whole' | 'missing' | 'broken' | 'unsynced';

/**
 * When small files that are imported become durable. `now`: before the import ends. `later`: when
 * `sync` is called for them.
 */
export type SyncTime = 'now' | 'later';

export interface BlobHasher {
  update(bytes: Uint8Array): void;
  /** Returns the digest of all input. The hasher cannot be updated afterwards. */
  digest(): Uint8Array;
}

export type BlobDone<T = void> = (error?: Error, value?: T) => void;

/**
 * Whether an error is a transient resource shortage, such as too many open files or too little
 * memory. Such an error does not mean that the file is damaged.
 */
export function isTransientError(error: Error): boolean {
  const { code } = error as Error & { readonly code?: unknown };
  return (
    code === 'EMFILE' ||
    code === 'ENFILE' ||
    code === 'ENOMEM' ||
    code === 'EAGAIN' ||
    code === 'EBUSY'
  );
}

/** A `result` is the finished work of an item. It is stored even if that exceeds the quota. */
export type BlobKind = 'ordinary' | 'result';
