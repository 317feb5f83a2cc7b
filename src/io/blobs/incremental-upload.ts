/**
 * Uploads a set of files incrementally: only changed files are hashed, and only blobs that the node
 * lacks are sent. Small files are sent in packs, and the next pack is read while the previous one
 * is being sent.
 */
import { hash } from 'node:crypto';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { setImmediate } from 'node:timers/promises';
import type { Cid } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import type { LocalFile } from '../../pipeline/files/source/find-source.ts';
import type { NamedBlob } from '../../pipeline/files/params/param-files.ts';
import { mentionsIn } from '../../pipeline/files/source/variable-mentions.ts';
import { cidOf } from '../../protocol/blobs/cid.ts';
import { packedBytes } from '../../protocol/blobs/pack-codec.ts';
import { hashFile } from './import-file.ts';
import type { FileHashCache } from './file-hash-cache.ts';
import { PACK_BYTES_MAX, PACK_FILES_MAX, PACKED_BYTES_MAX } from './pack.ts';
import type { PutByPath } from './upload/blob-client.ts';

/** The destination of an incremental upload. */
export interface UploadTarget {
  /**
   * Returns the CIDs that the destination lacks. One call accepts at most `PACK_FILES_MAX` CIDs.
   */
  missing(cids: readonly Cid[]): Promise<readonly Cid[]>;
  /** Stores small files and returns their blobs in order. */
  putSmall(files: readonly Uint8Array[]): Promise<readonly NamedBlob[]>;
  putLarge(file: string): Promise<NamedBlob>;
  readonly putByPath?: PutByPath | undefined;
}

/** The maximum number of attempts to read a file that changes while it is being read. */
const READS_MAX = 3;
/** Reading yields to the event loop after this long. */
const TURN_MS = 10;

/** A batch of hashed files, with the content of the small files that were read for hashing. */
interface Batch {
  readonly positions: number[];
  readonly bytes: Map<number, Uint8Array>;
}

/**
 * Uploads the files that the destination lacks.
 * @param tell Called with the number of files completed so far.
 * @returns The blob for each file, in order, or undefined for a file that was deleted.
 * @throws SkeinError BLOB_…; BLOB_INVALID for a file that keeps changing while it is read.
 */
export async function putKnown(
  files: readonly LocalFile[],
  known: FileHashCache,
  place: UploadTarget,
  tell: (done: number) => void,
): Promise<readonly (NamedBlob | undefined)[]> {
  const put = new KnownPut(files, known, place, tell);
  await put.copyChanged();
  let sending: Promise<void> | undefined;
  for (let first = 0; first < files.length;) {
    const batch = await put.read(first);
    first += batch.positions.length;
    await sending;
    sending = put.send(batch);
    // `sending` is awaited later. This empty handler only prevents an unhandled rejection in the
    // meantime.
    sending.catch(() => undefined);
  }
  await sending;
  await known.keep(files);
  return put.named;
}

class KnownPut {
  readonly #files: readonly LocalFile[];
  readonly #known: FileHashCache;
  readonly #place: UploadTarget;
  readonly #tell: (done: number) => void;
  readonly named: (NamedBlob | undefined)[] = [];
  readonly #asked = new Set<Cid>();
  #done = 0;

  constructor(
    files: readonly LocalFile[],
    known: FileHashCache,
    place: UploadTarget,
    tell: (done: number) => void,
  ) {
    this.#files = files;
    this.#known = known;
    this.#place = place;
    this.#tell = tell;
  }

  /** Passes the files without a cached CID by path, so that only the node hashes them. */
  async copyChanged(): Promise<void> {
    const readAt = Date.now();
    const changed = this.#files.filter((file) => this.#known.cidOf(file) === undefined);
    const copied = await this.#place.putByPath?.(changed);
    for (const [at, file] of this.#files.entries()) {
      const blob = copied?.get(file.file);
      if (blob === undefined) continue;
      this.named[at] = blob;
      this.#known.note(file, blob.cid, readAt);
    }
  }

  /**
   * Hashes the next batch of files, starting at index `first`. A batch is small enough to fit in
   * one pack (one upload request), even if the node lacks every file.
   */
  async read(first: number): Promise<Batch> {
    const batch: Batch = { positions: [], bytes: new Map() };
    let total = 0;
    let turnEnds = performance.now() + TURN_MS;
    for (let at = first; at < this.#files.length; at++) {
      if (batch.positions.length === PACK_FILES_MAX) break;
      if (total + packedBytes(PACKED_BYTES_MAX) > PACK_BYTES_MAX) break;
      batch.positions.push(at);
      total += await this.#readOne(at, batch);
      if (performance.now() < turnEnds) continue;
      await setImmediate();
      turnEnds = performance.now() + TURN_MS;
    }
    return batch;
  }

  /** Hashes one file and returns the number of bytes that it adds to the pack. */
  async #readOne(at: number, batch: Batch): Promise<number> {
    const isCopied = this.named[at] !== undefined;
    if (isCopied) return 0;
    const file = this.#files[at]!;
    const cid = this.#known.cidOf(file);
    if (cid !== undefined) {
      this.named[at] = { cid, size: file.size };
      return 0;
    }
    const readAt = Date.now();
    if (file.size > PACKED_BYTES_MAX) {
      this.named[at] = await hashFile(file.file);
      this.#known.note(file, this.named[at].cid, readAt);
      return 0;
    }
    const bytes = readWhole(file);
    if (bytes === undefined) return 0;
    const named = { cid: cidOf('raw', hash('sha256', bytes, 'buffer')), size: bytes.byteLength };
    this.named[at] = named;
    this.#known.note(file, named.cid, readAt);
    this.#known.noteMentions(file, mentionsIn(bytes));
    batch.bytes.set(at, bytes);
    return packedBytes(bytes.byteLength);
  }

  async send({ positions, bytes }: Batch): Promise<void> {
    const byCid = new Map<Cid, number>();
    for (const at of positions) {
      const cid = this.named[at]?.cid;
      if (cid === undefined || this.#asked.has(cid)) continue;
      this.#asked.add(cid);
      byCid.set(cid, at);
    }
    const missing = byCid.size === 0 ? [] : await this.#place.missing([...byCid.keys()]);
    const lacking = missing.map((cid) => byCid.get(cid)!);
    const isLarge = (at: number): boolean => this.#files[at]!.size > PACKED_BYTES_MAX;
    this.#tell((this.#done += positions.length - lacking.length));
    await this.#sendSmall(
      lacking.filter((at) => !isLarge(at)),
      bytes,
    );
    const large = lacking.filter(isLarge);
    const copied = await this.#place.putByPath?.(large.map((at) => this.#files[at]!));
    for (const at of large) {
      const { file } = this.#files[at]!;
      this.named[at] = copied?.get(file) ?? (await this.#place.putLarge(file));
      this.#tell(++this.#done);
    }
  }

  /**
   * Sends small files in packs, which hold many files per request.
   * @param read The contents that were already read for hashing. A file with a cached CID is not
   * among them, and is read now because the node lacks its blob.
   */
  async #sendSmall(
    positions: readonly number[],
    read: ReadonlyMap<number, Uint8Array>,
  ): Promise<void> {
    for (let first = 0; first < positions.length;) {
      const pack: Uint8Array[] = [];
      const packed: number[] = [];
      for (let total = 0; first < positions.length; first++) {
        const at = positions[first]!;
        const bytes = read.get(at) ?? readWhole(this.#files[at]!);
        if (bytes === undefined) {
          this.named[at] = undefined;
          continue;
        }
        total += packedBytes(bytes.byteLength);
        if (total > PACK_BYTES_MAX) break;
        pack.push(bytes);
        packed.push(at);
      }
      const stored = await this.#place.putSmall(pack);
      for (const [i, at] of packed.entries()) this.named[at] = stored[i];
      this.#tell((this.#done += packed.length));
    }
  }
}

/**
 * Reads a consistent snapshot of a small file, or returns undefined if it was deleted. The calls
 * are synchronous because they take microseconds, much less than a round trip to the thread pool.
 */
function readWhole({ file }: LocalFile): Uint8Array | undefined {
  for (let tries = 0; tries < READS_MAX; tries++) {
    let fd: number;
    try {
      fd = openSync(file, 'r');
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      if (code === 'ENOENT') return undefined;
      throw new SkeinError('BLOB_INVALID', `${file} cannot be read: ${message}`, {}, { cause });
    }
    try {
      const before = fstatSync(fd);
      const bytes = new Uint8Array(Math.min(before.size, PACKED_BYTES_MAX));
      const filled = bytes.byteLength === 0 ? 0 : readSync(fd, bytes, 0, bytes.byteLength, 0);
      const after = fstatSync(fd);
      const isSame = after.size === before.size && after.mtimeMs === before.mtimeMs;
      if (isSame && filled === after.size) return bytes;
    } finally {
      closeSync(fd);
    }
  }
  throw new SkeinError(
    'BLOB_INVALID',
    `${file} kept changing while it was being read: add it to .skeinignore, or retry when nothing is writing to it`,
  );
}
