/** Checks local blobs against their digests. */
import { equalBytes } from '../../core/lib/bytes.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { isSkeinError } from '../../errors.ts';
import {
  isTransientError,
  type BlobDone,
  type BlobStore,
  type StoredBlob,
} from '../../ports/blobs.ts';
import {
  chunkDigest,
  chunkLength,
  layoutOfManifest,
  layoutOfRaw,
  needsManifest,
  type BlobLayout,
} from '../../protocol/blobs/blob-manifest.ts';
import { readCid } from '../../protocol/blobs/cid.ts';
import { BLOB_CHUNK_BYTES } from '../../protocol/limits.ts';
import { Lanes } from './lanes.ts';
import { PACK_FILE_BYTES_MAX, VERIFY_CHUNKS_MAX, VERIFY_SMALL_FILES_MAX } from './limits.ts';

/**
 * Receives the result of verifying a blob.
 * @param fits Whether the content matches its digests.
 * @param error Set if the blob could not be read, which does not imply that it is corrupt.
 */
export type VerifyDone = (fits: boolean, error?: Error) => void;

/** The result of a check, passed to the code that acts on it. */
export interface Verdict {
  readonly fits: boolean;
  readonly error: Error | undefined;
  /** Reports the result to all waiting callers. */
  readonly report: VerifyDone;
  /** Repeats the check before any caller is notified. */
  readonly again: (blob: StoredBlob) => void;
}

export class Verifier {
  readonly #store: BlobStore;
  /** Blobs being checked, with the callbacks waiting for each result. */
  readonly #waiting = new Map<Cid, VerifyDone[]>();
  /** Large files take turns chunk by chunk, and small ones do not wait for them. */
  readonly #chunkLanes = new Lanes(VERIFY_CHUNKS_MAX);
  readonly #smallLanes = new Lanes(VERIFY_SMALL_FILES_MAX);
  /** The total number of bytes that `verify` has checked. */
  checkedBytes = 0;

  constructor(store: BlobStore) {
    this.#store = store;
  }

  isVerifying(cid: Cid): boolean {
    return this.#waiting.has(cid);
  }

  /**
   * Checks a blob against its digests. Concurrent calls for the same blob share one check.
   * @param settle Receives the result before `done` does. It must call the verdict's `report` or
   * `again`.
   */
  verify(blob: StoredBlob, done: VerifyDone, settle: (verdict: Verdict) => void): void {
    const { cid } = blob;
    const waiting = this.#waiting.get(cid);
    if (waiting !== undefined) return void waiting.push(done);
    this.#waiting.set(cid, [done]);
    const tell: VerifyDone = (fits, error) => {
      const told = this.#waiting.get(cid) ?? [];
      this.#waiting.delete(cid);
      for (const each of told) each(fits, error);
    };
    const look = (looked: StoredBlob): void => {
      const end: VerifyDone = (fits, error) => settle({ fits, error, report: tell, again: look });
      this.#layoutOf(looked, (layout, error) =>
        layout === undefined ? end(false, error) : this.#checkFrom(layout, 0, end),
      );
    };
    look(blob);
  }

  /**
   * Reads and verifies a whole blob.
   * @param done Receives neither an error nor bytes if the blob is corrupt.
   */
  read(blob: StoredBlob, done: (error: Error | undefined, bytes?: Uint8Array) => void): void {
    this.#layoutOf(blob, (layout, unknown) => {
      if (layout === undefined) return done(unknown);
      this.#store.read(blob.cid, 0, blob.size + 1, (error, bytes) => {
        if (error !== undefined && isTransientError(error)) done(error);
        else if (error !== undefined || bytes?.byteLength !== blob.size) done(undefined);
        else this.#fit(layout, bytes, 0, (fits) => done(undefined, fits ? bytes : undefined));
      });
    });
  }

  #fit(layout: BlobLayout, bytes: Uint8Array, chunk: number, done: (fits: boolean) => void): void {
    if (chunk === layout.chunkCount) return done(true);
    const start = chunk * BLOB_CHUNK_BYTES;
    const expected = chunkDigest(layout, chunk);
    this.#store.digest(bytes.subarray(start, start + chunkLength(layout, chunk)), (digest) =>
      equalBytes(digest, expected) ? this.#fit(layout, bytes, chunk + 1, done) : done(false),
    );
  }

  #layoutOf(
    { cid, size }: StoredBlob,
    done: (layout: BlobLayout | undefined, error?: Error) => void,
  ): void {
    if (!needsManifest(size))
      return done(readCid(cid)?.kind === 'raw' ? layoutOfRaw(cid, size) : undefined);
    this.#readManifest(cid, (error, bytes) => {
      if (error !== undefined || bytes === undefined) return done(undefined, unlessAbsent(error));
      this.#store.digest(bytes, (digest) =>
        done(equalBytes(digest, readCid(cid)!.digest) ? layoutOfSize(cid, bytes, size) : undefined),
      );
    });
  }

  #readManifest(cid: Cid, done: BlobDone<Uint8Array>): void {
    this.#smallLanes.enter((leave) =>
      this.#store.manifest(cid, (error, bytes) => {
        leave();
        done(error, bytes);
      }),
    );
  }

  #checkFrom(layout: BlobLayout, chunk: number, done: VerifyDone): void {
    if (chunk === layout.chunkCount) return done(true);
    const lanes = layout.size > PACK_FILE_BYTES_MAX ? this.#chunkLanes : this.#smallLanes;
    lanes.enter((leave) =>
      this.#checkChunk(layout, chunk, (fits, error) => {
        this.checkedBytes += chunkLength(layout, chunk);
        leave();
        if (fits) this.#checkFrom(layout, chunk + 1, done);
        else done(false, error);
      }),
    );
  }

  #checkChunk(layout: BlobLayout, chunk: number, done: VerifyDone): void {
    // Read one extra byte at the end, because a file that has grown is corrupt too.
    const more = chunk === layout.chunkCount - 1 ? 1 : 0;
    this.#store.read(
      layout.cid,
      chunk * BLOB_CHUNK_BYTES,
      chunkLength(layout, chunk) + more,
      (error, bytes) => {
        if (error !== undefined) return done(false, unlessAbsent(error));
        if (bytes?.byteLength !== chunkLength(layout, chunk)) return done(false);
        const expected = chunkDigest(layout, chunk);
        this.#store.digest(bytes, (digest) => done(equalBytes(digest, expected)));
      },
    );
  }
}

/** An absent file fails its check. Any other read error says nothing about the content. */
function unlessAbsent(error: (Error & { readonly code?: unknown }) | undefined): Error | undefined {
  return error?.code === 'ENOENT' ? undefined : error;
}

/**
 * Decodes a manifest. Returns undefined if it is invalid or describes a blob of another size.
 * @param bytes Data that matches the CID's digest. It may still be invalid, because a CID can be
 * computed for any bytes.
 */
function layoutOfSize(cid: Cid, bytes: Uint8Array, size: number): BlobLayout | undefined {
  try {
    const layout = layoutOfManifest(cid, bytes);
    return layout.size === size ? layout : undefined;
  } catch (error) {
    if (isSkeinError(error, 'BLOB_INVALID')) return undefined;
    throw error;
  }
}
