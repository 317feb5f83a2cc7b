/**
 * A pack carries many small files in one request (see protocol/blobs/pack-codec.ts). A request or a disk
 * sync per file would take longer than transferring the file.
 */
import { hash } from 'node:crypto';
import type { Cid } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import { isDiskFull, fullStoreText } from '../../ports/disk.ts';
import { cidOf } from '../../protocol/blobs/cid.ts';
import { PACK_HEAD_BYTES, packedBytes } from '../../protocol/blobs/pack-codec.ts';
import type { DirectoryBlobStore } from './directory-store.ts';
import { promised } from './file-operations.ts';
import { hasEqualCopy } from './stored-copy.ts';
import type { NamedBlob } from '../../pipeline/files/params/param-files.ts';

/** The largest file that a pack may contain. Larger files are sent separately. */
export const PACKED_BYTES_MAX = 128 * 1024;
/** The maximum number of files in a pack, and its maximum size including the length prefixes. */
export const PACK_FILES_MAX = 4096;
export const PACK_BYTES_MAX = 32 * 1024 * 1024;

/** The maximum number of concurrent file writes. The store hands them to its thread together. */
const WRITERS_MAX = 128;

/**
 * Stores the files of a pack. If the pack is truncated, the complete files are kept.
 * @returns The blob for each file, in order, once all are synced.
 * @throws SkeinError REQUEST_INVALID, REQUEST_TOO_LARGE, BLOB_DISK_FULL, BLOB_STORE_FAILED; errors
 * of `source` are passed through.
 */
export async function importPack(
  store: DirectoryBlobStore,
  source: AsyncIterable<Uint8Array>,
): Promise<NamedBlob[]> {
  const writer = new SmallFiles(store);
  const imported: NamedBlob[] = [];
  for await (const bytes of unpacked(source)) {
    if (imported.length >= PACK_FILES_MAX)
      throw new SkeinError(
        'REQUEST_TOO_LARGE',
        `a pack can contain at most ${PACK_FILES_MAX} files`,
      );
    imported.push(await writer.add(bytes));
  }
  await writer.end();
  return imported;
}

/**
 * Yields the files of a pack in order.
 * @throws SkeinError REQUEST_INVALID, REQUEST_TOO_LARGE; errors of `source` are passed through.
 */
export async function* unpacked(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let rest: Uint8Array = new Uint8Array();
  for await (const piece of source) {
    rest = rest.byteLength === 0 ? piece : Buffer.concat([rest, piece]);
    for (;;) {
      if (rest.byteLength < PACK_HEAD_BYTES) break;
      const length = new DataView(rest.buffer, rest.byteOffset).getUint32(0);
      if (length > PACKED_BYTES_MAX)
        throw new SkeinError(
          'REQUEST_TOO_LARGE',
          `a file in the pack is ${length} bytes, but the limit per file is ${PACKED_BYTES_MAX}: upload it separately`,
        );
      if (rest.byteLength < packedBytes(length)) break;
      yield rest.slice(PACK_HEAD_BYTES, packedBytes(length));
      rest = rest.subarray(packedBytes(length));
    }
  }
  if (rest.byteLength > 0)
    throw new SkeinError('REQUEST_INVALID', 'the pack ends in the middle of a file');
}

/** Writes small files to the store concurrently and syncs them together. */
export class SmallFiles {
  readonly #store: DirectoryBlobStore;
  readonly #writing = new Set<Promise<void>>();
  readonly #added = new Set<Cid>();
  #failure: Error | undefined;

  constructor(store: DirectoryBlobStore) {
    this.#store = store;
  }

  /**
   * Starts writing a file. If `WRITERS_MAX` writes are in progress, it first waits for one to
   * finish.
   * @param bytes The content, which must fit in one blob chunk.
   * @throws SkeinError BLOB_DISK_FULL, BLOB_STORE_FAILED
   */
  async add(bytes: Uint8Array): Promise<NamedBlob> {
    const imported: NamedBlob = {
      cid: cidOf('raw', hash('sha256', bytes, 'buffer')),
      size: bytes.byteLength,
    };
    if (this.#added.has(imported.cid)) return imported;
    this.#added.add(imported.cid);
    while (this.#writing.size >= WRITERS_MAX) await Promise.race(this.#writing);
    this.#check();
    const writing = this.#write(imported, bytes)
      .catch((error: unknown) => void (this.#failure ??= storeError(error)))
      .finally(() => this.#writing.delete(writing));
    this.#writing.add(writing);
    return imported;
  }

  async #write({ cid, size }: NamedBlob, bytes: Uint8Array): Promise<void> {
    if (!(await hasEqualCopy(this.#store, { cid, size }, [bytes]))) {
      await this.#store.makeRoom(size, 0);
      await promised((end) => this.#store.write(cid, bytes, end));
    }
    this.#store.onAdded(cid, size);
  }

  /**
   * Resolves when all files are written and synced.
   * @throws SkeinError BLOB_DISK_FULL, BLOB_STORE_FAILED
   */
  async end(): Promise<void> {
    await Promise.all(this.#writing);
    this.#check();
    await Promise.all(
      [...this.#added].map((cid) => promised((end) => this.#store.sync(cid, end))),
    ).catch((error: unknown) => {
      throw storeError(error);
    });
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}

function storeError(cause: unknown): SkeinError {
  if (cause instanceof SkeinError) return cause;
  const full = isDiskFull(cause as Error);
  return new SkeinError(
    full ? 'BLOB_DISK_FULL' : 'BLOB_STORE_FAILED',
    `a file could not be stored: ${full ? fullStoreText(cause) : String(cause)}`,
    {},
    { cause },
  );
}
