/**
 * The blob interface for the library, the HTTP API and the CLI. It imports and exports files, and
 * fetches missing blobs from other nodes.
 */
import { withoutLinked } from '../../core/cell/spec/files/files.ts';
import type { BlobFile, FileTree, TreeDetails } from '../../core/cell/spec/types.ts';
import { createReadStream } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { Cid } from '../../core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { LocalFile } from '../../pipeline/files/source/find-source.ts';
import type { BlobPlace, NamedBlob, ShareAccess } from '../../pipeline/files/params/param-files.ts';
import type { StoredBlob } from '../../ports/blobs.ts';
import { checkedCid } from '../../protocol/blobs/cid.ts';
import {
  decodeDetailsInSlices,
  encodeDetailsInSlices,
} from '../../protocol/blobs/details-codec.ts';
import { encodePack, packedBytes } from '../../protocol/blobs/pack-codec.ts';
import { decodeTreeInSlices, encodeTreeInSlices } from '../../protocol/blobs/tree-codec.ts';
import type { Blobs } from '../../runtime/blobs/blobs.ts';
import { fetchAll } from '../../runtime/blobs/transfer/fetch-all.ts';
import { run } from '../../runtime/flow.ts';
import { inParallel } from '../in-parallel.ts';
import { inSlices } from '../in-slices.ts';
import { cacheRoot } from '../paths.ts';
import type { Housekeeper } from '../../runtime/blobs/housekeeper.ts';
import type { RetentionStatus, SweepReport } from '../../runtime/blobs/sweeper.ts';
import { FirstChunks } from './by-path/first-chunks.ts';
import { takeRequest } from './by-path/import-request.ts';
import { PathImport } from './by-path/path-import.ts';
import type { DirectoryBlobStore } from './directory-store.ts';
import { promised } from './file-operations.ts';
import { importFile } from './import-file.ts';
import { FileHashCache } from './file-hash-cache.ts';
import { putKnown, type UploadTarget } from './incremental-upload.ts';
import { remoteBlob, remoteBytes, type ReadableBlob } from './readable-blob.ts';
import { UploadSessions } from './upload-sessions.ts';
import { importPack, PACK_BYTES_MAX, PACKED_BYTES_MAX, SmallFiles } from './pack.ts';

/** A fetch continues for this long after the last caller has stopped waiting for it. */
const FETCH_LINGER_MS = 60_000;

/** How long a blob listing waits for the cell to report why each blob is retained. */
const STANDINGS_WAIT_MS = 2000;

/** The size of each read of a streamed blob. Every read is a round trip to the thread pool. */
const STREAM_READ_BYTES = 512 * 1024;

/** The transfer progress of a blob. */
export interface BlobProgress {
  readonly cid: Cid;
  /** Total size in bytes, or 0 while unknown. */
  readonly size: number;
  readonly bytesHere: number;
  readonly whole: boolean;
}

interface PutOptions {
  /** Set for a module's output. Unlike an upload, it expires early if its run is deleted. */
  readonly isOutput?: boolean;
}

export class NodeBlobs implements BlobPlace {
  readonly #blobs: Blobs;
  readonly #store: DirectoryBlobStore;
  readonly #housekeeper: Housekeeper;
  /** Resumable uploads. */
  readonly uploads: UploadSessions;
  /** Set after construction, because listings are themselves stored here. */
  shares?: ShareAccess;
  readonly #firstChunks: FirstChunks;

  constructor(blobs: Blobs, store: DirectoryBlobStore, housekeeper: Housekeeper) {
    this.#blobs = blobs;
    this.#store = store;
    this.#housekeeper = housekeeper;
    this.uploads = new UploadSessions(store);
    this.#firstChunks = new FirstChunks(store, (cid) => blobs.get(cid)?.size);
    store.onAdded = (cid, size) => blobs.added(cid, size);
    store.onReused = (cid) => blobs.touch(cid);
    store.isVerified = (cid) => blobs.isVerified(cid);
    store.isDoubted = (cid) => blobs.isVerifying(cid);
    store.onFull = () => housekeeper.writeFailed();
    store.makeRoom = (bytes, written, resultBytes) =>
      new Promise((resolve, reject) =>
        housekeeper.makeRoom(bytes, written, (error) => {
          const isKept = (): boolean =>
            resultBytes !== undefined && housekeeper.keepResult(bytes + written, resultBytes);
          return error === undefined || isKept() ? resolve() : reject(error);
        }),
      );
  }

  /** Blob bytes sent to other nodes since this node started. */
  get sentBytes(): number {
    return this.#blobs.sentBytes;
  }

  /** Returns the stored blobs, least recently used first. */
  list(): StoredBlob[] {
    return this.#blobs.list();
  }

  /** Returns why each blob is retained, or an empty map if the cell does not respond in time. */
  standings(): Promise<ReadonlyMap<Cid, RetentionStatus>> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(new Map()), STANDINGS_WAIT_MS);
      this.#housekeeper.sweeper.usages((_error, standings = []) => {
        clearTimeout(timer);
        resolve(
          new Map(
            standings.map((standing) => [
              standing.blob.cid,
              this.#housekeeper.sweeper.retentionStatusOf(standing),
            ]),
          ),
        );
      });
    });
  }

  /**
   * Deletes unneeded blobs whose retention period has expired, and interrupted uploads.
   * @throws SkeinError NO_LEADER, BLOB_STORE_FAILED
   */
  async gc(dryRun: boolean): Promise<SweepReport> {
    const uploads = this.#store.removeInterruptedUploads(dryRun);
    const swept = await new Promise<SweepReport>((resolve, reject) =>
      this.#housekeeper.sweeper.sweep({ dryRun, bytes: 0 }, (error, report) =>
        report === undefined
          ? reject(error ?? new Error('garbage collection returned no report'))
          : resolve(report),
      ),
    );
    return { ...swept, bytes: swept.bytes + uploads.bytes, parts: swept.parts + uploads.count };
  }

  /**
   * Pins or unpins a blob. A pinned blob is never evicted, but can be deleted explicitly.
   * @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND, BLOB_STORE_FAILED
   */
  pin(text: string, on: boolean): Promise<StoredBlob> {
    const { cid } = this.#here(text);
    return new Promise((resolve, reject) =>
      this.#blobs.pin(cid, on, (error) =>
        error === undefined
          ? resolve(this.#here(text))
          : reject(new SkeinError('BLOB_STORE_FAILED', error.message, { cid }, { cause: error })),
      ),
    );
  }

  /**
   * Stores the content of `source`.
   * @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED
   */
  async put(source: AsyncIterable<Uint8Array>, options?: PutOptions): Promise<NamedBlob> {
    const blob = await importFile(this.#store, source);
    if (options?.isOutput !== true) this.#blobs.offer([blob.cid]);
    return blob;
  }

  /**
   * Copies local files into the store.
   * @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED
   */
  async putFiles(files: readonly string[]): Promise<NamedBlob[]> {
    const imported: NamedBlob[] = [];
    const small = new SmallFiles(this.#store);
    await inParallel([...files.entries()], async ([at, file]) => {
      const { size } = await stat(file);
      imported[at] =
        size > PACKED_BYTES_MAX || files.length === 1
          ? await this.put(createReadStream(file))
          : await small.add(await readFile(file));
    });
    await small.end();
    this.#blobs.offer(imported.map(({ cid }) => cid));
    return imported;
  }

  /** @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED */
  async putKnown(
    folder: string,
    files: readonly LocalFile[],
    tell: (done: number) => void,
  ): Promise<readonly (NamedBlob | undefined)[]> {
    const place: UploadTarget = {
      missing: async (cids) => {
        this.offer(cids);
        await this.verifyDue(cids);
        return this.missing(cids);
      },
      putSmall: async (small) => {
        const writer = new SmallFiles(this.#store);
        const imported: NamedBlob[] = [];
        for (const bytes of small) imported.push(await writer.add(bytes));
        await writer.end();
        return imported;
      },
      putLarge: (file) => this.put(createReadStream(file)),
    };
    return putKnown(files, await this.knownMentions(folder), place, tell);
  }

  knownMentions(folder: string): Promise<FileHashCache> {
    return FileHashCache.of(join(cacheRoot(), 'files'), folder);
  }

  /**
   * Returns the CIDs that this node does not have.
   * @throws SkeinError BLOB_INVALID
   */
  missing(cids: readonly string[]): Cid[] {
    return cids
      .map((text) => checkedCid(text).cid)
      .filter((cid) => this.#blobs.get(cid) === undefined);
  }

  /**
   * Takes up a request to copy local files (by-path/DESIGN.md).
   * @throws SkeinError UNAUTHORISED, REQUEST_INVALID
   */
  async pathImport(id: string, signal: AbortSignal): Promise<PathImport> {
    const request = await takeRequest(this.#store.path, id);
    return new PathImport(this.#store, this.#firstChunks, request, signal);
  }

  /**
   * Protects blobs that a client is about to submit from the deletion of a run with the same
   * content.
   * @throws SkeinError BLOB_INVALID
   */
  offer(cids: readonly string[]): void {
    this.#blobs.offer(cids.map((text) => checkedCid(text).cid));
  }

  /**
   * Verifies the stored copies that were not hashed recently, so that the damaged ones count as
   * missing.
   * @returns False if the checks continue after `waitMs`.
   * @throws SkeinError BLOB_INVALID
   */
  async verifyDue(cids: readonly string[], waitMs?: number): Promise<boolean> {
    const checks = cids
      .map((text) => checkedCid(text).cid)
      .filter((cid) => this.#blobs.get(cid) !== undefined && !this.#blobs.isVerified(cid))
      .map((cid) => new Promise((done) => this.#blobs.verifyIfDue(cid, done)));
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const timer = waitMs === undefined ? undefined : setTimeout(resolve, waitMs, false);
    const allChecked = Promise.all(checks).then(() => true);
    return Promise.race([allChecked, promise]).finally(() => clearTimeout(timer));
  }

  /**
   * Stores the files of a pack (see pack.ts) and returns their blobs in order.
   * @throws SkeinError REQUEST_INVALID, REQUEST_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED
   */
  async putPack(source: AsyncIterable<Uint8Array>): Promise<NamedBlob[]> {
    const imported = await importPack(this.#store, source);
    this.#blobs.offer(imported.map(({ cid }) => cid));
    return imported;
  }

  /**
   * Returns small blobs as one pack (see pack.ts), in order. Missing blobs are fetched from other
   * nodes first.
   * @throws SkeinError as `fetch` does; REQUEST_TOO_LARGE if one blob or the total is too large for
   * a pack.
   */
  async readPack(cids: readonly string[], signal: AbortSignal): Promise<Uint8Array> {
    const names = cids.map((text) => checkedCid(text).cid);
    const sizes = await this.#bring(names, signal, true).catch(unlessDiskFull);
    if (sizes === undefined) return this.#readPackWithoutStoring(names, signal);
    const count = packCounter();
    for (const cid of names) count(cid, sizes.get(cid)!);
    const read = (cid: Cid): Promise<Uint8Array> =>
      promised((done) => this.#store.read(cid, 0, sizes.get(cid)!, done));
    const files: Uint8Array[] = [];
    await inParallel([...names.entries()], async ([at, cid]) => void (files[at] = await read(cid)));
    return encodePack(files);
  }

  async #readPackWithoutStoring(names: readonly Cid[], signal: AbortSignal): Promise<Uint8Array> {
    const count = packCounter();
    const files: Uint8Array[] = [];
    await inParallel([...names.entries()], async ([at, cid]) => {
      const { size, read } = await this.readable(cid, signal);
      count(cid, size);
      files[at] = await buffer(read(0, size));
    });
    return encodePack(files);
  }

  /** Fetches blobs to this node and returns their sizes. */
  #bring(
    cids: readonly Cid[],
    signal: AbortSignal,
    isSmall = false,
  ): Promise<ReadonlyMap<Cid, number>> {
    signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      const sizes = new Map<Cid, number>();
      const giveUp = fetchAll(
        this.#blobs,
        cids,
        { durable: false, isSmall },
        (error) => (error === undefined ? end() : this.#blobs.explain(error, end)),
        (cid, size) => sizes.set(cid, size),
      );
      const aborted = (): void => {
        giveUp();
        end(signal.reason instanceof Error ? signal.reason : new Error('aborted'));
      };
      const end = (error?: Error): void => {
        signal.removeEventListener('abort', aborted);
        if (error === undefined) resolve(sizes);
        else reject(error);
      };
      signal.addEventListener('abort', aborted, { once: true });
    });
  }

  /**
   * Stores a file list (the paths and CIDs of a directory's files) as a blob.
   * @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED
   */
  putTree(files: readonly BlobFile[]): Promise<NamedBlob> {
    return inSlices((slice) => encodeTreeInSlices(files, slice)).then((bytes) =>
      this.putBytes(bytes),
    );
  }

  /**
   * Stores a list of files whose blobs are already on this node.
   * @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND, and the errors of `putTree`.
   */
  async putList(
    files: readonly { readonly path: string; readonly cid: string; readonly executable: boolean }[],
    options?: PutOptions,
  ): Promise<NamedBlob> {
    const named = files.map(({ path, cid: text, executable }): BlobFile => {
      const { cid, size } = this.#here(text);
      return { path, cid, size, executable };
    });
    if (options?.isOutput !== true) this.#blobs.offer(named.map(({ cid }) => cid));
    const bytes = await inSlices((slice) => encodeTreeInSlices(named, slice));
    // Readers reject a list with conflicting paths, so decode it now to reject it early.
    await inSlices((slice) => decodeTreeInSlices(bytes, slice));
    return this.put(Readable.from([bytes]), options);
  }

  /**
   * Stores the metadata of a file tree, such as permissions and modification times, as a blob. See
   * `BlobPlace`.
   * @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED
   */
  async putDetails(tree: FileTree): Promise<TreeDetails | undefined> {
    const encoded = await inSlices((slice) => encodeDetailsInSlices(tree, slice));
    return encoded && { cid: (await this.putBytes(encoded.bytes)).cid, digest: encoded.digest };
  }

  /** @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED */
  putBytes(bytes: Uint8Array): Promise<NamedBlob> {
    return this.put(Readable.from([bytes]));
  }

  /**
   * Returns the progress of a blob that is stored or being fetched.
   * @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND
   */
  progress(text: string): BlobProgress {
    const { cid } = checkedCid(text);
    const found = this.#blobs.progress(cid);
    if (found === undefined)
      throw new SkeinError('BLOB_NOT_FOUND', `${cid} is not on this node`, { cid });
    return { cid, ...found };
  }

  /**
   * Fetches a blob and waits at most `waitMs` for it. The transfer continues after that timeout.
   * @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND, BLOB_DISK_FULL, BLOB_STORE_FAILED,
   * NODE_STOPPING
   */
  async fetch(
    text: string,
    options: {
      readonly waitMs?: number;
      readonly signal?: AbortSignal;
      /** Whether the blob must be synced to disk. */
      readonly durable?: boolean;
    } = {},
  ): Promise<BlobProgress> {
    const { cid } = checkedCid(text);
    const { waitMs = Infinity, signal, durable = false } = options;
    signal?.throwIfAborted();
    await new Promise<void>((resolve, reject) => {
      let arrived = false;
      const fetched = (error: Error | undefined): void => {
        arrived = true;
        if (error === undefined) return end();
        clearTimeout(timer);
        this.#blobs.explain(error, end);
      };
      const giveUp = this.#blobs.fetch(cid, fetched, { durable });
      const end = (error?: Error): void => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', aborted);
        if (!arrived) setTimeout(giveUp, FETCH_LINGER_MS).unref();
        if (error === undefined) resolve();
        else reject(error);
      };
      const aborted = (): void =>
        end(signal?.reason instanceof Error ? signal.reason : new Error('aborted'));
      const timer = waitMs === Infinity ? undefined : setTimeout(() => end(), waitMs);
      signal?.addEventListener('abort', aborted, { once: true });
    });
    // The wait may have ended while the stored copy is being verified.
    if (this.#blobs.isVerifying(cid) && !this.#blobs.isVerified(cid))
      return { cid, size: this.#blobs.get(cid)?.size ?? 0, bytesHere: 0, whole: false };
    return this.#blobs.progress(cid) === undefined
      ? { cid, size: 0, bytesHere: 0, whole: false }
      : this.progress(cid);
  }

  /**
   * Checks that each blob is on some reachable node, without transferring it. Call this before
   * streaming many files in one HTTP response, because an error cannot be reported once the
   * response has begun.
   * @throws SkeinError as `fetch` does
   */
  async locate(cids: readonly string[], signal: AbortSignal): Promise<void> {
    const missing = [...new Set(this.missing(cids))];
    const unseen = await new Promise<readonly Cid[]>((done) =>
      run(this.#blobs.inventories.unseen(missing), { done }),
    );
    // A node may not have answered the inventory query in time, so try to fetch the rest.
    if (unseen.length > 0) await this.#bring(unseen, signal).catch(unlessDiskFull);
  }

  /** @throws SkeinError as `fetch` does */
  async open(
    text: string,
    signal?: AbortSignal,
  ): Promise<{ readonly cid: Cid; readonly size: number; readonly content: Readable }> {
    const { cid, size, read } = await this.readable(text, signal);
    return { cid, size, content: read(0, size) };
  }

  /**
   * Prepares a blob for reading, which also works if the disk is full.
   * @throws SkeinError as `fetch` does
   */
  async readable(text: string, signal?: AbortSignal): Promise<ReadableBlob> {
    const { cid } = checkedCid(text);
    const stored = await this.#fetchToRead(cid, signal);
    if (stored === undefined) return remoteBlob(this.#blobs.remote, cid);
    return { cid, size: stored.size, read: (from, to) => this.read(cid, from, to) };
  }

  /** Returns undefined if the blob does not fit on the disk. */
  #fetchToRead(cid: Cid, signal?: AbortSignal): Promise<BlobProgress | undefined> {
    return this.fetch(cid, signal === undefined ? {} : { signal }).catch(unlessDiskFull);
  }

  /**
   * Returns the entries of a file list.
   * @throws SkeinError as `fetch` does; BLOB_INVALID if the blob is not a file list.
   */
  async files(text: string, signal?: AbortSignal): Promise<BlobFile[]> {
    const bytes = await this.bytes(text, signal);
    return inSlices((slice) => decodeTreeInSlices(bytes, slice));
  }

  /** Reads a whole blob. */
  async bytes(text: string, signal?: AbortSignal): Promise<Uint8Array> {
    const { cid } = checkedCid(text);
    const stored = await this.#fetchToRead(cid, signal);
    if (stored === undefined) return remoteBytes(this.#blobs.remote, cid);
    return new Promise((resolve, reject) =>
      this.#blobs.readWhole(cid, (error, read) =>
        read === undefined
          ? reject(error ?? new Error('reading the blob returned no data'))
          : resolve(read),
      ),
    );
  }

  /** Streams the bytes of a stored blob from `from` up to, but excluding, `to`. */
  read(cid: Cid, from: number, to: number): Readable {
    if (from === to) return Readable.from([]);
    const list = this.#store.shortList(cid);
    if (list !== undefined) return Readable.from([list.subarray(from, to)], { objectMode: false });
    return createReadStream(this.#store.pathOf(cid), {
      start: from,
      end: to - 1,
      highWaterMark: STREAM_READ_BYTES,
    });
  }

  /**
   * Returns the file tree as it will be written to disk, by combining a file list with its
   * metadata.
   * @param text The CID of the metadata blob.
   * @throws SkeinError as `files` does
   */
  async tree(files: readonly BlobFile[], text: string, signal?: AbortSignal): Promise<FileTree> {
    const bytes = await this.bytes(text, signal);
    return withoutLinked(await inSlices((slice) => decodeDetailsInSlices(bytes, files, slice)));
  }

  /**
   * Deletes this node's copy of a blob.
   * @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND, BLOB_STORE_FAILED
   */
  async remove(text: string): Promise<void> {
    const { cid } = this.#here(text);
    await new Promise<void>((resolve, reject) =>
      this.#blobs.remove(cid, (error) =>
        error === undefined
          ? resolve()
          : reject(new SkeinError('BLOB_STORE_FAILED', error.message, { cid }, { cause: error })),
      ),
    );
  }

  /**
   * Checks every digest of a blob and deletes this node's copy if it is damaged.
   * @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND, BLOB_STORE_FAILED
   */
  verify(text: string): Promise<boolean> {
    const { cid } = this.#here(text);
    return new Promise((resolve, reject) =>
      this.#blobs.verify(cid, (fits, error) =>
        error === undefined
          ? resolve(fits)
          : reject(
              new SkeinError(
                'BLOB_STORE_FAILED',
                `${cid} could not be read for verification: ${error.message}`,
                { cid },
                { cause: error },
              ),
            ),
      ),
    );
  }

  #here(text: string): StoredBlob {
    const { cid } = checkedCid(text);
    const blob = this.#blobs.get(cid);
    if (blob === undefined)
      throw new SkeinError('BLOB_NOT_FOUND', `${cid} is not on this node`, { cid });
    return blob;
  }
}

function unlessDiskFull(error: unknown): undefined {
  if (!isSkeinError(error, 'BLOB_DISK_FULL')) throw error;
  return undefined;
}

/** Returns a function that counts a file of one pack, and throws REQUEST_TOO_LARGE if it does not fit. */
function packCounter(): (cid: Cid, size: number) => void {
  let total = 0;
  return (cid, size) => {
    if (size > PACKED_BYTES_MAX)
      throw new SkeinError(
        'REQUEST_TOO_LARGE',
        `${cid} is ${size} bytes, but the limit per file in a pack is ${PACKED_BYTES_MAX}: download it separately`,
      );
    total += packedBytes(size);
    if (total > PACK_BYTES_MAX)
      throw new SkeinError(
        'REQUEST_TOO_LARGE',
        `the requested blobs exceed ${PACK_BYTES_MAX} bytes in total: request fewer at a time`,
      );
  };
}
