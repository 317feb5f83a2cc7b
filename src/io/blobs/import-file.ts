/**
 * Imports external data as blobs. Data is chunked, hashed and written as it arrives, and gets its
 * CID at the end.
 */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { open, rm, type FileHandle } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Cid } from '../../core/lib/ids.ts';
import { totalSize } from '../../core/lib/total-size.ts';
import { isSkeinError, SkeinError, tryOr } from '../../errors.ts';
import type { BlobKind, SyncTime } from '../../ports/blobs.ts';
import { isDiskFull, fullStoreText } from '../../ports/disk.ts';
import { encodeManifest, needsManifest } from '../../protocol/blobs/blob-manifest.ts';
import { cidOf, DIGEST_BYTES } from '../../protocol/blobs/cid.ts';
import { BLOB_BYTES_MAX, BLOB_CHUNK_BYTES } from '../../protocol/limits.ts';
import { needsSyncs } from '../disk/durability.ts';
import { writeParts } from '../disk/sparse-files.ts';
import { inParallel } from '../in-parallel.ts';
import {
  chunksOf,
  chunksOfFile,
  withDigests,
  type FileReader,
  type HashedChunk,
} from './upload/chunks.ts';
import type { DirectoryBlobStore, HashedFile } from './directory-store.ts';
import { promised } from './file-operations.ts';
import { isSealed, isUnsynced, SEAL, UNSYNCED } from './layout.ts';
import type { NamedBlob } from '../../pipeline/files/params/param-files.ts';
import { readSmallFile, SMALL_BYTES_MAX, syncsLater } from './small-io.ts';
import { hasEqualCopy } from './stored-copy.ts';
import { sha256 } from './sha256.ts';

/** A file that was written this recently is in the page cache, so reading it does not block. */
const CACHED_MS = 30_000;
/** How many small outputs are moved into the store before other work gets a turn. */
const SMALL_FILES_PER_TURN = 16;

type HashedChunks = AsyncIterable<HashedChunk> | Iterable<HashedChunk>;

const readDescriptor = promisify(fs.read);

/**
 * Stores `source` as a blob. If the source fails early, nothing is left behind. An existing blob
 * with the same content is replaced.
 * @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED; errors of `source` are
 * passed through.
 */
export function importFile(
  store: DirectoryBlobStore,
  source: AsyncIterable<Uint8Array>,
): Promise<NamedBlob> {
  return importChunks(store, chunksOf(source));
}

/** Like `importFile`, for content that is already divided and hashed. */
export async function importChunks(
  store: DirectoryBlobStore,
  chunks: HashedChunks,
): Promise<NamedBlob> {
  const incoming = new IncomingFile(store);
  try {
    return await incoming.takeChunks(chunks);
  } catch (error) {
    await incoming.drop();
    throw error;
  }
}

/**
 * Stores `bytes` as a blob, unless an equal copy is stored. Every missing optional output is the
 * same empty file list, so writing it each time would cost most of a short module's time.
 * @throws SkeinError BLOB_DISK_FULL, BLOB_STORE_FAILED
 */
export async function importBytes(
  store: DirectoryBlobStore,
  bytes: Uint8Array,
  syncTime: SyncTime = 'now',
  kind: BlobKind = 'ordinary',
): Promise<NamedBlob> {
  const small = await putSmall(store, bytes, kind);
  if (small !== undefined) {
    if (syncTime === 'now') await syncAll(store, [small]);
    return small;
  }
  const chunks = await chunksOfBytes(bytes);
  const named = await nameChunks(chunks);
  const isStored = store.isDurable(named.cid) && (await hasEqualCopy(store, named, [bytes]));
  if (!isStored) return importChunks(store, chunks);
  const { cid, size } = named;
  store.onAdded(cid, size);
  return { cid, size };
}

/**
 * Stores a small blob without syncing it.
 * @returns Undefined if the blob must take the path of large files, which also reports any error.
 * After 'full', all remaining files must take it, so that the error has their total size.
 */
async function putSmall(
  store: DirectoryBlobStore,
  bytes: Uint8Array,
  kind: BlobKind,
): Promise<NamedBlob | undefined> {
  const size = bytes.byteLength;
  if (size > SMALL_BYTES_MAX) return undefined;
  const cid = cidOf('raw', hash('sha256', bytes, 'buffer'));
  if (store.isDoubted(cid)) return undefined;
  try {
    if (!(await hasEqualCopy(store, { cid, size }, [bytes]))) {
      await store.makeRoom(size, 0, kind === 'result' ? size : undefined);
      await promised((done) => store.write(cid, bytes, done));
    }
  } catch {
    return undefined;
  }
  store.onAdded(cid, size);
  return { cid, size };
}

async function syncAll(store: DirectoryBlobStore, blobs: readonly NamedBlob[]): Promise<void> {
  await stored(Promise.all(blobs.map(({ cid }) => promised((done) => store.sync(cid, done)))));
}

/**
 * A file that is being imported. If its input stream breaks off, a new stream can resume at the
 * offset `received`.
 */
export class IncomingFile {
  readonly #store: DirectoryBlobStore;
  readonly #file: string;
  readonly #digests: Uint8Array[] = [];
  #exists = false;
  /** Bytes written to disk so far, in whole chunks. */
  received = 0;
  /** Whether all data has arrived and is being synced. */
  finishing = false;

  constructor(store: DirectoryBlobStore) {
    this.#store = store;
    this.#file = store.temporary();
  }

  /**
   * @param source The content from offset `received` onwards.
   * @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED; errors of `source` are
   * passed through.
   */
  take(source: AsyncIterable<Uint8Array>): Promise<NamedBlob> {
    return this.takeChunks(chunksOf(source));
  }

  async takeChunks(chunks: HashedChunks): Promise<NamedBlob> {
    const handle = await stored(open(this.#file, this.#exists ? 'r+' : 'wx', 0o600));
    this.#exists = true;
    try {
      await this.#write(handle, chunks);
      this.finishing = true;
      if (needsSyncs()) await stored(handle.datasync());
    } finally {
      await handle.close();
    }
    const size = this.received;
    const named = await nameOf({ size, digests: joined(this.#digests) });
    await stored(this.#store.takeIn({ file: this.#file, ...named }));
    this.#store.onAdded(named.cid, size);
    return { cid: named.cid, size };
  }

  async drop(): Promise<void> {
    await rm(this.#file, { force: true });
  }

  async #write(handle: FileHandle, chunks: HashedChunks): Promise<void> {
    for await (const { chunk, digest } of chunks) {
      // A resumed upload has no data left if everything had arrived before the interruption.
      if (chunk.byteLength === 0 && this.received > 0) continue;
      if (this.received + chunk.byteLength > BLOB_BYTES_MAX) throw tooLarge();
      await this.#store.makeRoom(chunk.byteLength, this.received);
      // Waiting for the write applies backpressure to the source.
      await stored(writeParts(handle, chunk, this.received)).catch((error: unknown) => {
        if (isSkeinError(error, 'BLOB_DISK_FULL')) this.#store.onFull();
        throw error;
      });
      this.#digests.push(digest);
      this.received += chunk.byteLength;
    }
  }
}

/**
 * Imports files by moving them into the store, so they must be on the store's file system. A file
 * is deleted instead if it equals the stored copy or duplicates another of `files`.
 * @returns The blob for each file, in order.
 * @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED; MODULE_OUTPUT with `file`
 * if a file is still being written. If the store has refused the files, BLOB_DISK_FULL has their
 * total size as `totalBytes`.
 */
export async function moveFilesIn(
  store: DirectoryBlobStore,
  files: readonly string[],
  syncTime: SyncTime = 'now',
  kind: BlobKind = 'ordinary',
): Promise<NamedBlob[]> {
  const named = new Map<string, NamedBlob>();
  for (const [at, file] of files.entries()) {
    if (at > 0 && at % SMALL_FILES_PER_TURN === 0) await nextTurn();
    const small = await moveIfSmall(store, file);
    if (small === 'full') break;
    if (small !== undefined) named.set(file, small);
  }
  const rest = files.filter((file) => !named.has(file));
  const [moved] = await Promise.all([
    renameFilesIn(store, rest, [...named.values()], kind),
    syncTime === 'now' && syncAll(store, [...named.values()]),
  ]);
  for (const [at, file] of rest.entries()) named.set(file, moved[at]!);
  return files.map((file) => named.get(file)!);
}

/**
 * Moves a small file into the store without syncing it. The calls are synchronous, because each
 * takes far less time than a round trip to the thread pool.
 * @returns Undefined if the file must take the path of large files, which also reports any error.
 */
async function moveIfSmall(
  store: DirectoryBlobStore,
  file: string,
): Promise<NamedBlob | 'full' | undefined> {
  const bytes = await markAndRead(file).catch(() => undefined);
  if (bytes === undefined) return undefined;
  const stats = fs.statSync(file, { throwIfNoEntry: false });
  if (stats?.size !== bytes.byteLength || !isUnsynced(stats)) throw stillWritten(file);
  const named = { cid: cidOf('raw', hash('sha256', bytes, 'buffer')), size: stats.size };
  try {
    if (!store.has(named.cid)) await store.makeRoom(0, named.size);
  } catch (error) {
    if (isSkeinError(error, 'BLOB_DISK_FULL')) return 'full';
    throw error;
  }
  if (!tryOr(() => store.takeSmall(named.cid, file, bytes), false)) return undefined;
  store.onAdded(named.cid, named.size);
  return named;
}

/** Reads a small file, after giving it a modification time that any later write would change. */
async function markAndRead(file: string): Promise<Uint8Array | undefined> {
  const { size, mtimeMs } = fs.statSync(file);
  if (size > SMALL_BYTES_MAX || !syncsLater) return undefined;
  fs.chmodSync(file, 0o400);
  fs.utimesSync(file, new Date(), UNSYNCED);
  return Date.now() - mtimeMs < CACHED_MS ? readSmallFile(file) : await fs.promises.readFile(file);
}

function stillWritten(file: string): SkeinError {
  const message = 'an output file was still being written after its module had exited';
  return new SkeinError('MODULE_OUTPUT', message, { file });
}

/**
 * Gives a file the modification time `SEAL`, which any later write would change. As for small files,
 * the calls are synchronous.
 */
async function sealForHashing(file: string): Promise<void> {
  // The module may have removed permissions. Hashing needs read access, and on some systems syncing
  // needs write access.
  fs.chmodSync(file, 0o600);
  fs.utimesSync(file, new Date(), SEAL);
}

/** @param earlier The blobs of the same import that are already stored. */
async function renameFilesIn(
  store: DirectoryBlobStore,
  files: readonly string[],
  earlier: readonly NamedBlob[],
  kind: BlobKind,
): Promise<NamedBlob[]> {
  // Without this, a module whose optional outputs are all missing would wait for a directory sync.
  if (files.length === 0) return [];
  const read: (NamedBlob & HashedFile)[] = [];
  const taken = new Map<Cid, HashedFile>();
  await inParallel([...files.entries()], async ([at, file]) => {
    await stored(sealForHashing(file));
    const named = (read[at] = { ...(await readSealedFile(file)), sealed: true });
    const isHere =
      store.isDurable(named.cid) && (await stored(hasEqualCopy(store, named, contentOf(named))));
    const stats = fs.statSync(file, { throwIfNoEntry: false });
    if (stats === undefined || !isSealed(stats)) throw stillWritten(file);
    // Mark the blob as used now, so that it is not evicted to make space for the other files.
    if (isHere) store.onAdded(named.cid, named.size);
    if (isHere || taken.has(named.cid)) await stored(rm(file, { force: true }));
    else {
      taken.set(named.cid, named);
      // The module's output may still be only in the page cache.
      await stored(syncFile(file));
    }
  });
  const added = read.filter((each) => taken.get(each.cid)?.file === each.file);
  const distinct = new Map([...earlier, ...read].map((blob) => [blob.cid, blob]));
  const totalBytes = totalSize(distinct.values());
  const resultBytes = kind === 'result' ? totalBytes : undefined;
  await store.makeRoom(0, totalSize(added), resultBytes).catch((cause: unknown) => {
    if (!isSkeinError(cause, 'BLOB_DISK_FULL')) throw cause;
    throw new SkeinError('BLOB_DISK_FULL', cause.message, { totalBytes }, { cause });
  });
  await stored(store.takeAllIn([...taken.values()]));
  const imported = read.map(({ cid, size }) => ({ cid, size }));
  for (const { cid, size } of imported) store.onAdded(cid, size);
  return imported;
}

/**
 * Returns the CID and size of a file without storing it.
 * @throws SkeinError BLOB_TOO_LARGE, BLOB_STORE_FAILED
 */
export async function hashFile(file: string): Promise<NamedBlob> {
  const { cid, size } = await readFile(file);
  return { cid, size };
}

/** Returns the CID and size of `bytes` without storing them. */
export async function hashBytes(bytes: Uint8Array): Promise<NamedBlob> {
  const { cid, size } = await nameChunks(await chunksOfBytes(bytes));
  return { cid, size };
}

async function chunksOfBytes(bytes: Uint8Array): Promise<HashedChunk[]> {
  const chunks: HashedChunk[] = [];
  for (let at = 0; at === 0 || at < bytes.byteLength; at += BLOB_CHUNK_BYTES) {
    const chunk = bytes.subarray(at, at + BLOB_CHUNK_BYTES);
    chunks.push({ chunk, digest: await sha256(chunk) });
  }
  return chunks;
}

async function* contentOf({ file, size }: NamedBlob & HashedFile): AsyncGenerator<Uint8Array> {
  const handle = await open(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
  try {
    yield* chunksOfFile(handle, size);
  } finally {
    await handle.close();
  }
}

/** Hashes a file. Data that is appended after hashing has begun is ignored. */
async function readFile(file: string): Promise<NamedBlob & HashedFile> {
  const handle = await stored(open(file, 'r'));
  try {
    const { size } = await stored(handle.stat());
    if (size > BLOB_BYTES_MAX) throw tooLarge();
    return { file, ...(await stored(nameChunks(withDigests(chunksOfFile(handle, size))))) };
  } finally {
    await handle.close();
  }
}

/** Like `readFile`. Sealing has cached the inode, so only the reads need the thread pool. */
async function readSealedFile(file: string): Promise<NamedBlob & HashedFile> {
  const { fd, size } = await stored(openCached(file));
  try {
    if (size > BLOB_BYTES_MAX) throw tooLarge();
    const reader: FileReader = { read: (...range) => readDescriptor(fd, ...range) };
    return { file, ...(await stored(nameChunks(withDigests(chunksOfFile(reader, size))))) };
  } finally {
    fs.closeSync(fd);
  }
}

async function openCached(file: string): Promise<{ fd: number; size: number }> {
  const { size } = fs.statSync(file);
  return { size, fd: fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK) };
}

async function syncFile(file: string): Promise<void> {
  if (!needsSyncs()) return;
  const fd = fs.openSync(file, 'r+');
  try {
    await promised((done) => fs.fdatasync(fd, (error) => done(error ?? undefined)));
  } finally {
    fs.closeSync(fd);
  }
}

async function nameOf({ size, digests }: Written): Promise<Pick<HashedFile, 'cid' | 'manifest'>> {
  if (!needsManifest(size)) return { cid: cidOf('raw', digests), manifest: undefined };
  const manifest = encodeManifest(size, digests);
  return { cid: cidOf('manifest', await sha256(manifest)), manifest };
}

/** Returns the CID, size and manifest of the blob that consists of these chunks. */
export async function nameChunks(
  chunks: HashedChunks,
): Promise<NamedBlob & Pick<HashedFile, 'manifest'>> {
  const digests: Uint8Array[] = [];
  let size = 0;
  for await (const { chunk, digest } of chunks) {
    digests.push(digest);
    size += chunk.byteLength;
  }
  return { size, ...(await nameOf({ size, digests: joined(digests) })) };
}

export function tooLarge(): SkeinError {
  return new SkeinError('BLOB_TOO_LARGE', `the file exceeds the limit of ${BLOB_BYTES_MAX} bytes`, {
    bytesMax: BLOB_BYTES_MAX,
  });
}

function joined(digests: readonly Uint8Array[]): Uint8Array {
  const all = new Uint8Array(digests.length * DIGEST_BYTES);
  for (const [i, digest] of digests.entries()) all.set(digest, i * DIGEST_BYTES);
  return all;
}

interface Written {
  readonly size: number;
  readonly digests: Uint8Array;
}

export async function stored<T>(operation: Promise<T>): Promise<T> {
  try {
    return await operation;
  } catch (cause) {
    const error = cause instanceof Error ? cause : new Error(String(cause));
    const full = isDiskFull(error);
    throw new SkeinError(
      full ? 'BLOB_DISK_FULL' : 'BLOB_STORE_FAILED',
      `the file could not be stored: ${full ? fullStoreText(error) : error.message}`,
      {},
      { cause },
    );
  }
}
