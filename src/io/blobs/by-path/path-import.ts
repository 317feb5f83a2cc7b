/** Copies the files of one import request into the store, and hashes exactly the bytes it stores. */
import { constants } from 'node:fs';
import { chown, copyFile, open, rm, type FileHandle } from 'node:fs/promises';
import { mayBeSparse } from '../../disk/sparse-files.ts';
import { isSkeinError } from '../../../errors.ts';
import type { NamedBlob } from '../../../pipeline/files/params/param-files.ts';
import { needsManifest } from '../../../protocol/blobs/blob-manifest.ts';
import { cidOf } from '../../../protocol/blobs/cid.ts';
import { BLOB_BYTES_MAX } from '../../../protocol/limits.ts';
import { inParallel } from '../../in-parallel.ts';
import type { DirectoryBlobStore } from '../directory-store.ts';
import { importChunks, moveFilesIn, nameChunks } from '../import-file.ts';
import { hasEqualCopy } from '../stored-copy.ts';
import { chunksOfFile, withDigests, type HashedChunk } from '../upload/chunks.ts';
import type { FirstChunks, IsFamiliar } from './first-chunks.ts';
import { fileVersion, type RequestedFile } from './import-request.ts';

/** The number of files that are copied at once. It leaves one thread of the pool for the log. */
const LANES = 3;
/** For the node, the path may lead to a FIFO or a terminal. */
const OPEN_FLAGS = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY;

interface OpenFile extends RequestedFile {
  readonly handle: FileHandle;
}

export class PathImport {
  /** The bytes that have been read so far. */
  bytes = 0;
  readonly #store: DirectoryBlobStore;
  readonly #firstChunks: FirstChunks;
  readonly #files: readonly RequestedFile[];
  readonly #signal: AbortSignal;
  #isFamiliar: Promise<IsFamiliar> | undefined;
  #mayClone = true;

  constructor(
    store: DirectoryBlobStore,
    firstChunks: FirstChunks,
    files: readonly RequestedFile[],
    signal: AbortSignal,
  ) {
    this.#store = store;
    this.#firstChunks = firstChunks;
    this.#files = files;
    this.#signal = signal;
  }

  /**
   * Returns the synced blob of each file, or null if it was not stored for any reason. The client
   * then uploads that file, which either works or reports the problem.
   * @param onStored Receives each blob as soon as it is stored.
   */
  async run(onStored?: (blob: NamedBlob) => void): Promise<(NamedBlob | null)[]> {
    const blobs: (NamedBlob | null)[] = this.#files.map(() => null);
    let isFull = false;
    const importAt = async (at: number): Promise<void> => {
      if (isFull || this.#signal.aborted) return;
      try {
        const blob = await this.#import(this.#files[at]!);
        blobs[at] = blob;
        if (blob !== null) onStored?.(blob);
      } catch (error) {
        isFull ||= isSkeinError(error, 'BLOB_DISK_FULL');
      }
    };
    await inParallel([...blobs.keys()], importAt, LANES);
    return blobs;
  }

  async #import(requested: RequestedFile): Promise<NamedBlob | null> {
    if (requested.size > BLOB_BYTES_MAX) return null;
    const source = { ...requested, handle: await open(requested.file, OPEN_FLAGS) };
    try {
      await checkVersion(source);
      return (await this.#clone(source)) ?? (await this.#copy(source));
    } finally {
      await source.handle.close();
    }
  }

  /** Returns undefined if the file system cannot make a copy-on-write clone. */
  async #clone(source: OpenFile): Promise<NamedBlob | undefined> {
    if (!this.#mayClone) return undefined;
    const clone = this.#store.temporary();
    try {
      // The descriptor leads to the file that was checked, even if its path has been replaced.
      await copyFile(`/proc/self/fd/${source.handle.fd}`, clone, constants.COPYFILE_FICLONE_FORCE);
    } catch {
      this.#mayClone = false;
      return undefined;
    }
    try {
      await checkVersion(source);
      // For root, `copyFile` keeps the owner of the original.
      await chown(clone, process.geteuid!(), process.getegid!());
      const [blob] = await moveFilesIn(this.#store, [clone], 'now');
      this.bytes += source.size;
      return blob;
    } finally {
      await rm(clone, { force: true });
    }
  }

  /** A file that seems to be stored already is only read, so a second run writes nothing. */
  async #copy(source: OpenFile): Promise<NamedBlob> {
    const rest = this.#chunks(source);
    const first = (await rest.next()).value as HashedChunk;
    const chunks = prepended(first, rest);
    if (!(await this.#seemsStored(source.size, first))) return this.#write(source, chunks);
    const named = await nameChunks(chunks);
    const { cid, size } = named;
    if (
      this.#store.isDurable(cid) &&
      (await hasEqualCopy(this.#store, named, this.#content(source)))
    ) {
      this.#store.onAdded(cid, size);
      return { cid, size };
    }
    this.bytes -= size;
    return this.#write(source, this.#chunks(source));
  }

  /** A file that cannot fit is refused before any of it is written. */
  async #write({ handle, size }: OpenFile, chunks: AsyncIterable<HashedChunk>): Promise<NamedBlob> {
    if (!mayBeSparse(await handle.stat())) await this.#store.makeRoom(size, 0);
    return importChunks(this.#store, chunks);
  }

  async #seemsStored(size: number, { digest }: HashedChunk): Promise<boolean> {
    if (!needsManifest(size)) return this.#store.isDurable(cidOf('raw', digest));
    this.#isFamiliar ??= this.#firstChunks.load(new Set(this.#files.map((file) => file.size)));
    return (await this.#isFamiliar)(size, digest);
  }

  async *#chunks(source: OpenFile): AsyncGenerator<HashedChunk> {
    for await (const hashed of withDigests(this.#content(source))) {
      this.bytes += hashed.chunk.byteLength;
      yield hashed;
    }
  }

  /** Fails after the last chunk if the file has changed meanwhile. */
  async *#content(source: OpenFile): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunksOfFile(source.handle, source.size)) {
      this.#signal.throwIfAborted();
      yield chunk;
    }
    await checkVersion(source);
  }
}

async function checkVersion({ handle, file, size, version }: OpenFile): Promise<void> {
  const stats = await handle.stat({ bigint: true });
  const isSame = stats.isFile() && Number(stats.size) === size && fileVersion(stats) === version;
  if (!isSame) throw new Error(`${file} is not the file that the client saw`);
}

async function* prepended<T>(first: T, rest: AsyncIterable<T>): AsyncGenerator<T> {
  yield first;
  yield* rest;
}
