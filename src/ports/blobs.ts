/**
 * Where the blobs of a node lie: whole files by name, and parts of those that are being fetched. Listing is synchronous
 * since it happens before a node joins; everything else answers by callback, later, as `Disk` does. Nothing is checked
 * here: what is read may be damaged, and whoever reads compares digests.
 */
import type { Cid } from '../core/lib/ids.ts';
import type { DiskRoom } from './disk.ts';

export interface StoredBlob {
  readonly cid: Cid;
  /** Bytes of the file. */
  readonly size: number;
  /** When the blob was last used, wall ms. What was unused for longest is removed first. */
  readonly usedAt: number;
  /** A user wants it kept: it is never removed to make room. */
  readonly pinned: boolean;
}

/** A blob of which only a part is here; `size` is that of the part. */
export type StoredPart = Pick<StoredBlob, 'cid' | 'size' | 'usedAt'>;

export interface BlobStore {
  /** All whole blobs. Called once, before the node joins. */
  list(): StoredBlob[];
  /**
   * Reads `length` bytes from `offset` on, fewer at the end of the file. Of a blob that is not whole it reads the part that
   * is here.
   */
  read(cid: Cid, offset: number, length: number, done: BlobDone<Uint8Array>): void;
  /**
   * Reads from the part alone. A whole file that is just being removed must not be taken for a part of the next one.
   */
  readPart(cid: Cid, offset: number, length: number, done: BlobDone<Uint8Array>): void;
  /** Reads the digests of the chunks of a blob that has more than one. */
  manifest(cid: Cid, done: BlobDone<Uint8Array>): void;
  /** Writes a piece of a blob that is being fetched. It need not survive a power cut. */
  writePart(cid: Cid, offset: number, bytes: Uint8Array, done: BlobDone): void;
  /**
   * Writes a blob of one chunk as a whole. It can be read when `done` is called, and is durable when `sync` says so.
   */
  write(cid: Cid, bytes: Uint8Array, done: BlobDone): void;
  /** Calls `done` when this blob would survive a power cut. */
  sync(cid: Cid, done: BlobDone): void;
  /**
   * Makes the part the whole file. The file and its manifest are durable when `done` is called, and appear together or not
   * at all.
   * @param manifest undefined for a blob of one chunk.
   */
  finish(cid: Cid, size: number, manifest: Uint8Array | undefined, done: BlobDone): void;
  /** Removes the part of a blob that is not fetched any more. */
  dropPart(cid: Cid, done: BlobDone): void;
  /** Lists the blobs of which a part is here. */
  parts(done: BlobDone<readonly StoredPart[]>): void;
  /** Pins a blob, or unpins it. Durable when `done` is called. */
  pin(cid: Cid, on: boolean, done: BlobDone): void;
  /** Tells how much room the disk has that the blobs lie on. */
  room(done: BlobDone<DiskRoom>): void;
  /**
   * Notes that the blob is used now, so that it is removed later than others.
   * @param usedAt another time of use, wall ms.
   */
  touch(cid: Cid, usedAt?: number): void;
  /** Tells whether anybody wrote to the file since it was stored. That is cheap, since the file itself is not read. */
  sealed(cid: Cid, done: (seal: SealState) => void): void;
  /**
   * Breaks the seal before the file is compared with its digests. Until `seal` the blob counts as `missing`, also for the
   * next process, should this one end meanwhile.
   */
  unseal(cid: Cid, done: BlobDone): void;
  /**
   * Says that the file fits its digests. It is synced and counts as `whole` from now on, unless somebody wrote to it since
   * `unseal`.
   */
  seal(cid: Cid, done: BlobDone): void;
  remove(cid: Cid, done: BlobDone): void;
  /** Computes the sha2-256 of these bytes, off the event loop where that is possible. */
  digest(bytes: Uint8Array, done: (digest: Uint8Array) => void): void;
  /** Computes the sha2-256 of bytes that come in pieces. */
  hasher(): BlobHasher;
}

/**
 * `whole`: the file is as it was stored. `broken`: somebody wrote to it. `missing`: there is no file, or none that can be
 * trusted: it was not compared since `unseal`, or the process that wrote it ended before the file was synced.
 */
export type SealState = 'whole' | 'missing' | 'broken';

export interface BlobHasher {
  update(bytes: Uint8Array): void;
  /** The digest of everything so far. Nothing can be added after it. */
  digest(): Uint8Array;
}

export type BlobDone<T = void> = (error?: Error, value?: T) => void;

/**
 * Whether the machine only lacked something for the moment, such as open files or memory. Such an error says nothing
 * about the file.
 */
export function isPassing(error: Error): boolean {
  const { code } = error as Error & { readonly code?: unknown };
  return (
    code === 'EMFILE' ||
    code === 'ENFILE' ||
    code === 'ENOMEM' ||
    code === 'EAGAIN' ||
    code === 'EBUSY'
  );
}
