/**
 * Implements the `BlobStore` port on a directory: `whole/<cid>`, `manifests/<cid>`, `parts/<cid>`,
 * `lists` for short file lists, `journal/` for small blobs that are not synced yet, and `new/` for
 * temporary files.
 */
import { createHash, hash } from 'node:crypto';
import fs from 'node:fs';
import { open, readdir, rm, stat, utimes, writeFile, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { tryOr } from '../../errors.ts';
import type {
  RemovedUploads,
  BlobDone,
  BlobHasher,
  BlobStore,
  SealState,
  StoredBlob,
  StoredPart,
} from '../../ports/blobs.ts';
import type { DiskSpace } from '../../ports/disk.ts';
import { needsManifest } from '../../protocol/blobs/blob-manifest.ts';
import { readCid } from '../../protocol/blobs/cid.ts';
import { inParallel } from '../in-parallel.ts';
import { diskSpaceFromStatfs } from '../disk/disk-space.ts';
import { needsSyncs } from '../disk/durability.ts';
import { FileHandles } from '../disk/file-handles.ts';
import { writeWithHoles } from '../disk/sparse-files.ts';
import { setAccessTime } from './access-time.ts';
import { codeOf, moveTo, readAt, syncDirectory } from './file-operations.ts';
import { replaceFile } from './replace-file.ts';
import { syncFileSystem } from './sync-file-system.ts';
import { SyncAhead } from './sync-ahead.ts';
import { BlobJournal } from './journal.ts';
import { isShortList, ListTable } from './list-table.ts';
import {
  keptAs,
  placeSmallFile,
  readSmallFile,
  SMALL_BYTES_MAX,
  syncsLater,
  writeSmallFile,
} from './small-io.ts';
import { SmallBatches } from './small-batches.ts';
import { UnsyncedBlobs } from './unsynced.ts';
import {
  isSealed,
  isUnsealed,
  isUnsynced,
  JOURNAL,
  LISTS,
  MANIFESTS,
  manifestFile,
  NEW,
  PARTS,
  pinFile,
  PINS,
  SEAL,
  UNSEALED,
  UNSYNCED,
  WHOLE,
  wholeFile,
} from './layout.ts';
import { HASHED_HERE_BYTES_MAX, sha256 } from './sha256.ts';

/** Repeated uses of one blob within this time are written to disk only once. */
const TOUCH_AGAIN_MS = 1000;

/** A small blob that was read this recently is still in the page cache. */
const READ_CACHED_MS = 5000;
const RECENT_READS_MAX = 64;
/** The inode of a file that was stored this recently is still cached, so a lookup does not block. */
const INODE_CACHED_MS = 30_000;
const RECENT_FILES_MAX = 512;

const DIRECTORIES = [WHOLE, MANIFESTS, PARTS, PINS, NEW, JOURNAL];

/** A hashed file that is ready to be moved into the store. */
export interface HashedFile {
  readonly file: string;
  readonly cid: Cid;
  /** The blob's list of chunk digests. It is undefined for a single-chunk blob. */
  readonly manifest: Uint8Array | undefined;
  /**
   * Set if the file was sealed (given the fixed modification time `SEAL`) before it was hashed. The
   * store does not seal such a file again, because that would hide any write since the hashing
   * began.
   */
  readonly sealed?: true;
}

export class DirectoryBlobStore implements BlobStore {
  readonly path: string;
  readonly #parts: FileHandles;
  /** The partial files that are being removed. A new fetch must not resume from their chunks. */
  readonly #dropping = new Map<Cid, Promise<void>>();
  readonly #whole: FileHandles;
  readonly #ahead = new SyncAhead((name, done) =>
    this.#parts.use(name, false, done, (fd, end) => fs.fdatasync(fd, end)),
  );
  /**
   * The blob removals in progress. A write of the same blob waits for the removal, which would
   * otherwise delete the new file.
   */
  readonly #removals = new Map<Cid, Promise<void>>();
  /** The blob writes in progress. A removal of the same blob waits for the write. */
  readonly #arrivals = new Map<Cid, Promise<unknown>>();
  readonly #small: SmallBatches;
  readonly #unsynced: UnsyncedBlobs;
  /** A blob in this table may also have a file, which counts only if its slot is lost. */
  readonly #lists: ListTable;
  /**
   * When each small blob was last read, oldest first. Every result of `skein exec` without standard
   * output reads the empty file list three times.
   */
  readonly #readAt = new Map<Cid, number>();
  /** When the latest files were moved in. Checking their seals is not worth starting a thread. */
  readonly #placedAt = new Map<Cid, number>();
  #temporary = 0;
  /**
   * The files for the next batch. They are moved into the store when the current batch has
   * finished.
   */
  readonly #waiting: {
    readonly file: HashedFile;
    readonly resolve: () => void;
    readonly reject: (error: Error) => void;
  }[] = [];
  #placing = false;
  #lastTouch: { readonly cid: Cid; readonly usedAt: number } | undefined;
  /**
   * Called when an uploaded file or a module's output has been stored. It is not called for blobs
   * fetched from other nodes, which `finish` completes.
   */
  onAdded: (cid: Cid, size: number) => void = () => undefined;
  /** Called when a stored blob becomes an output without being read. */
  onReused: (cid: Cid) => void = () => undefined;
  /** Returns whether a blob's file was hashed recently. */
  isVerified: (cid: Cid) => boolean = () => true;
  /**
   * Returns whether a blob is being verified. If so, storing the same content again replaces the
   * file.
   */
  isDoubted: (cid: Cid) => boolean = () => false;
  /**
   * Frees disk space for a file that is being stored. `written` bytes of it are already on disk,
   * and `bytes` more are about to be written. Rejects with BLOB_DISK_FULL.
   * @param resultBytes Set for a part of an item's result, to its whole size (`BlobKind`).
   */
  makeRoom: (bytes: number, written: number, resultBytes?: number) => Promise<void> = () =>
    Promise.resolve();
  /** Called when a write has failed, because the disk is full. */
  onFull: () => void = () => undefined;
  removeInterruptedUploads: (dryRun: boolean) => RemovedUploads = () => ({ count: 0, bytes: 0 });
  /**
   * Called for each file in the blob directory that is not a valid blob. Such files are left
   * untouched.
   */
  onStray: (file: string) => void = () => undefined;

  /**
   * Opens the store, deletes any temporary files that a killed process left in `new/`, and restores
   * the blobs in the journal.
   * @param folder The store's directory. It is created with mode 0700 if it is missing.
   */
  constructor(folder: string) {
    this.path = path.resolve(folder);
    fs.rmSync(path.join(this.path, NEW), { recursive: true, force: true });
    for (const name of DIRECTORIES)
      fs.mkdirSync(path.join(this.path, name), { recursive: true, mode: 0o700 });
    this.#parts = new FileHandles(path.join(this.path, PARTS));
    this.#whole = new FileHandles(this.path, 'read');
    this.#small = new SmallBatches(this.fileOf(WHOLE), this.fileOf(NEW));
    this.#lists = new ListTable(this.fileOf(LISTS));
    const journal = new BlobJournal(this.fileOf(JOURNAL));
    this.#unsynced = new UnsyncedBlobs(
      (name) => this.fileOf(name),
      () => syncDirectory(this.fileOf(WHOLE)),
      async () => needsSyncs() && (await syncFileSystem(this.path)),
      journal,
      this.#lists,
    );
    journal.replay(({ cid, bytes }) => {
      // If the disk is full, the journal keeps the blob for the next start.
      if (this.#lists.has(cid) || this.#ensureFile(cid, bytes)) this.#unsynced.add(cid, true);
    });
  }

  /** Writes the file of a small blob unless it is intact, and returns whether it is now. */
  #ensureFile(cid: Cid, bytes: Uint8Array): boolean {
    const places = { folder: this.fileOf(WHOLE), through: this.fileOf(NEW) };
    const write = (): unknown =>
      keptAs(this.fileOf(wholeFile(cid)), bytes) ?? writeSmallFile(places, cid, bytes);
    return tryOr(write, undefined) !== undefined;
  }

  /** Returns the path at which a stored blob can be read. A short file list gets a file for that. */
  pathOf(cid: Cid): string {
    const list = this.#lists.readNow(cid);
    if (list !== undefined) this.#ensureFile(cid, list);
    return this.fileOf(wholeFile(cid));
  }

  /** Returns the content of a short file list, or undefined if the blob must be read from a file. */
  shortList(cid: Cid): Buffer | undefined {
    return this.#lists.readNow(cid);
  }

  /** Recreates directories that were deleted while the node is running. The data directory itself is never recreated. */
  ensureDirectories(): void {
    if (DIRECTORIES.every((name) => fs.existsSync(this.fileOf(name)))) return;
    // Open handles would keep reading and writing the deleted files.
    this.#parts.close();
    this.#whole.close();
    for (const name of ['', ...DIRECTORIES]) {
      try {
        fs.mkdirSync(this.fileOf(name), { mode: 0o700 });
      } catch {
        // Either the directory exists, or the operation that needs it fails and reports why.
      }
    }
    // The new directories have to survive a power loss, like the files that are put into them.
    for (const folder of [this.path, path.dirname(this.path)])
      syncDirectory(folder).catch(() => undefined);
  }

  /** Returns the paths of all files that a stored blob consists of. */
  filesOf(cid: Cid): string[] {
    if (this.#lists.has(cid)) return [this.#lists.path];
    const names = [wholeFile(cid)];
    if (readCid(cid)?.kind === 'manifest') names.push(manifestFile(cid));
    return names.map((name) => this.fileOf(name));
  }

  list(): StoredBlob[] {
    const manifests = new Set(fs.readdirSync(path.join(this.path, MANIFESTS)));
    const pins = new Set(fs.readdirSync(path.join(this.path, PINS)));
    const blobs: StoredBlob[] = [];
    for (const name of fs.readdirSync(path.join(this.path, WHOLE))) {
      if (this.#lists.has(name as Cid)) continue;
      const file = path.join(this.path, WHOLE, name);
      const blob = stored(file, name, manifests);
      if (blob === undefined) this.onStray(file);
      else blobs.push({ ...blob, pinned: pins.delete(name) });
    }
    for (const list of this.#lists.list()) blobs.push({ ...list, pinned: pins.delete(list.cid) });
    // The remaining pins belong to blobs that were deleted externally. Delete them, so that such a
    // blob is not unexpectedly pinned if it is stored again.
    for (const name of pins) fs.rmSync(path.join(this.path, PINS, name), { force: true });
    return blobs;
  }

  read(cid: Cid, offset: number, length: number, done: BlobDone<Uint8Array>): void {
    if (this.#lists.has(cid))
      return this.#lists.read(cid, (list) => {
        if (list === undefined) this.#read(cid, offset, length, done);
        else done(undefined, list.subarray(offset, offset + length));
      });
    if (offset > 0 || length > SMALL_BYTES_MAX) return this.#read(cid, offset, length, done);
    this.#readSmall(cid, length, (error, bytes) => {
      this.#readAt.delete(cid);
      if (error === undefined) this.#readAt.set(cid, performance.now());
      trimOldest(this.#readAt, RECENT_READS_MAX);
      done(error, bytes);
    });
  }

  #readSmall(cid: Cid, length: number, done: BlobDone<Uint8Array>): void {
    const end = (bytes: Uint8Array | undefined): void => {
      if (bytes === undefined) this.#read(cid, 0, length, done);
      else done(undefined, bytes);
    };
    const readNow = (): Uint8Array => readSmallFile(this.fileOf(wholeFile(cid)), length);
    const wasJustRead = performance.now() - (this.#readAt.get(cid) ?? -Infinity) < READ_CACHED_MS;
    if (wasJustRead || this.#isFresh(cid)) setImmediate(() => end(tryOr(readNow, undefined)));
    else
      this.#small.read(cid, length, (count, bytes) =>
        end(typeof count === 'number' ? bytes : undefined),
      );
  }

  /** Whether a small blob was just written. It is then in the page cache, so no call for it blocks. */
  #isFresh(cid: Cid): boolean {
    return this.#unsynced.has(cid);
  }

  #read(cid: Cid, offset: number, length: number, done: BlobDone<Uint8Array>): void {
    readAt(this.#whole, wholeFile(cid), offset, length, (error, bytes) => {
      if (error === undefined || codeOf(error) !== 'ENOENT') return done(error, bytes);
      this.readPart(cid, offset, length, done);
    });
  }

  readPart(cid: Cid, offset: number, length: number, done: BlobDone<Uint8Array>): void {
    const dropped = this.#dropping.get(cid);
    if (dropped === undefined) readAt(this.#parts, cid, offset, length, done);
    else void dropped.then(() => this.readPart(cid, offset, length, done));
  }

  manifest(cid: Cid, done: BlobDone<Uint8Array>): void {
    fs.readFile(this.fileOf(manifestFile(cid)), (error, bytes) =>
      error === null ? done(undefined, bytes) : done(error),
    );
  }

  writePart(cid: Cid, offset: number, bytes: Uint8Array, done: BlobDone): void {
    this.ensureDirectories();
    const written: BlobDone = (error) => {
      if (error === undefined) this.#ahead.written(cid, bytes.byteLength);
      done(error);
    };
    this.#parts.use(cid, true, written, (fd, end) => writeWithHoles(fd, bytes, offset, end));
  }

  finish(cid: Cid, size: number, manifest: Uint8Array | undefined, done: BlobDone): void {
    const synced: BlobDone = (failure) => {
      // Discard the partial file after a failed sync, because the page cache may still show data
      // that never reached the disk.
      if (failure !== undefined) return this.dropPart(cid, () => done(failure));
      this.#parts.forget(cid);
      this.takeIn({ file: path.join(this.path, PARTS, cid), cid, manifest }).then(() => {
        // A read during the move may have reopened the partial file. Drop that handle, because the
        // next partial file with this CID will be a different file.
        this.#parts.forget(cid);
        done();
      }, done);
    };
    const cut: BlobDone = (error) =>
      error === undefined ? this.#ahead.end(cid, synced) : done(error);
    this.#parts.use(cid, false, cut, (fd, end) => fs.ftruncate(fd, size, end));
  }

  write(cid: Cid, bytes: Uint8Array, done: BlobDone): void {
    const later = syncsLater && bytes.byteLength <= SMALL_BYTES_MAX;
    const written = (isNew: boolean): void => {
      if (later && isNew) this.#unsynced.add(cid);
      done();
    };
    const alone = (): void =>
      void this.#arrive([cid], () => this.#write(cid, bytes, later)).then(written, done);
    if (!later || this.#removals.has(cid)) return alone();
    if (isShortList(bytes) && this.#lists.add(cid, bytes)) {
      this.#unsynced.add(cid);
      return queueMicrotask(done);
    }
    this.#small.write(cid, bytes, (outcome) => {
      // A removal of this blob may have started during the write, so write it again after the
      // removal.
      if (outcome === undefined || this.#removals.has(cid)) return alone();
      // One of the store's directories was deleted. Retry outside the batch, because an unbatched
      // write recreates the directories.
      if (typeof outcome === 'object' && outcome.code === 'ENOENT') return alone();
      this.#whole.forget(wholeFile(cid));
      if (typeof outcome === 'object')
        done(Object.assign(new Error(outcome.message), { code: outcome.code }));
      else written(outcome === 'written');
    });
  }

  /**
   * Moves a small file with the time `UNSYNCED` into the store. It is durable after `sync`.
   * @returns False if the blob is being removed or verified, and the file was left in place.
   */
  takeSmall(cid: Cid, file: string, bytes: Uint8Array): boolean {
    if (this.#removals.has(cid) || this.isDoubted(cid)) return false;
    const outcome = placeSmallFile(file, this.fileOf(wholeFile(cid)), bytes);
    this.#whole.forget(wholeFile(cid));
    if (outcome === 'written') this.#unsynced.add(cid);
    return true;
  }

  /**
   * Writes one blob without batching. If `later` is set, the sync is deferred.
   * @returns False if a durable copy was already stored.
   */
  async #write(cid: Cid, bytes: Uint8Array, later: boolean): Promise<boolean> {
    // A module may have stored the same blob meanwhile. Never replace a durable file with an
    // unsynced one.
    const kept = tryOr(() => keptAs(this.fileOf(wholeFile(cid)), bytes), undefined);
    if (kept !== undefined) return kept === 'written';
    const temporary = this.temporary();
    let handle: FileHandle | undefined;
    try {
      handle = await open(temporary, 'wx', 0o400);
      await handle.writeFile(bytes);
      if (!later && needsSyncs()) await handle.datasync();
      await handle.utimes(new Date(), later ? UNSYNCED : SEAL);
      await replaceFile(temporary, this.fileOf(wholeFile(cid)));
      this.#whole.forget(wholeFile(cid));
      if (!later) await syncDirectory(path.join(this.path, WHOLE));
      await handle.close();
    } catch (error) {
      await handle?.close().catch(() => undefined);
      await rm(temporary, { force: true }).catch(() => undefined);
      throw error;
    }
    return true;
  }

  /**
   * Runs `work`, which stores the blobs, after their pending removals have finished. A removal that
   * starts in the meantime targets the old file. It therefore waits for `work`, and deletes the
   * file only if `work` fails.
   */
  async #arrive<T>(cids: readonly Cid[], work: () => Promise<T>): Promise<T> {
    const arrival = Promise.allSettled(cids.flatMap((cid) => this.#removals.get(cid) ?? [])).then(
      work,
    );
    for (const cid of cids) this.#arrivals.set(cid, arrival);
    try {
      return await arrival;
    } finally {
      for (const cid of cids) if (this.#arrivals.get(cid) === arrival) this.#arrivals.delete(cid);
    }
  }

  sync(cid: Cid, done: BlobDone): void {
    if (needsSyncs()) this.#unsynced.sync(cid, done);
    else done();
  }

  dropPart(cid: Cid, done: BlobDone): void {
    this.#ahead.forget(cid);
    this.#parts.forget(cid);
    const removed = rm(path.join(this.path, PARTS, cid), { force: true });
    const dropped = Promise.allSettled([this.#dropping.get(cid), removed]).then(() => {
      if (this.#dropping.get(cid) === dropped) this.#dropping.delete(cid);
    });
    this.#dropping.set(cid, dropped);
    removed.then(() => done(), done);
  }

  parts(done: BlobDone<readonly StoredPart[]>): void {
    this.#partsHere().then((parts) => done(undefined, parts), done);
  }

  async #partsHere(): Promise<StoredPart[]> {
    this.ensureDirectories();
    const parts: StoredPart[] = [];
    for (const name of await readdir(path.join(this.path, PARTS))) {
      const read = readCid(name);
      const stats = read && (await stat(path.join(this.path, PARTS, name)).catch(() => undefined));
      if (read === undefined || stats === undefined) continue;
      // Chunks arrive in any order and leave holes, so count the allocated blocks rather than the
      // file length.
      parts.push({
        cid: read.cid,
        size: process.platform === 'win32' ? stats.size : Math.min(stats.size, stats.blocks * 512),
        usedAt: stats.mtimeMs,
      });
    }
    return parts;
  }

  pin(cid: Cid, on: boolean, done: BlobDone): void {
    this.ensureDirectories();
    const file = this.fileOf(pinFile(cid));
    const changed = on ? writeFile(file, '', { mode: 0o600 }) : rm(file, { force: true });
    changed.then(() => syncDirectory(path.join(this.path, PINS))).then(() => done(), done);
  }

  diskSpace(done: BlobDone<DiskSpace>): void {
    fs.statfs(this.path, (error, disk) =>
      error === null ? done(undefined, diskSpaceFromStatfs(disk)) : done(error),
    );
  }

  touch(cid: Cid, usedAt = Date.now()): void {
    const last = this.#lastTouch;
    if (last?.cid === cid && Math.abs(usedAt - last.usedAt) < TOUCH_AGAIN_MS) return;
    this.#lastTouch = { cid, usedAt };
    if (this.#lists.has(cid)) return this.#lists.touch(cid, usedAt);
    // Errors are ignored, because the blob may be removed concurrently.
    setAccessTime(this.fileOf(wholeFile(cid)), new Date(usedAt)).catch(() => undefined);
  }

  sealed(cid: Cid, done: (seal: SealState) => void): void {
    if (this.#isInTable(cid))
      return this.#lists.read(cid, (list) =>
        done(list === undefined ? this.#sealNow(cid) : 'whole'),
      );
    const ageMs = performance.now() - (this.#placedAt.get(cid) ?? -Infinity);
    if (ageMs < INODE_CACHED_MS || this.#isFresh(cid))
      return void setImmediate(() => done(this.#sealNow(cid)));
    this.#small.look(cid, (outcome) => {
      if (typeof outcome === 'number') return done(this.#sealOf(cid, { mtimeMs: outcome }));
      // The batch is small, and a round trip to the thread pool would take longer than the lookup.
      done(this.#sealNow(cid));
    });
  }

  #isInTable(cid: Cid): boolean {
    if (this.#lists.has(cid)) this.#lists.forgetIfDeleted();
    return this.#lists.has(cid);
  }

  #sealNow(cid: Cid): SealState {
    try {
      const stats = fs.statSync(this.fileOf(wholeFile(cid)));
      return this.#sealOf(cid, stats);
    } catch (error) {
      // ENOENT means that the file was deleted externally. Any other error will surface when the
      // file is read.
      return (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'missing' : 'whole';
    }
  }

  #sealOf(cid: Cid, times: Pick<fs.Stats, 'mtimeMs'>): SealState {
    if (isSealed(times) || (isUnsynced(times) && this.#unsynced.has(cid))) return 'whole';
    if (isUnsynced(times)) return 'unsynced';
    return isUnsealed(times) ? 'missing' : 'broken';
  }

  unseal(cid: Cid, done: BlobDone): void {
    utimes(this.fileOf(wholeFile(cid)), new Date(), UNSEALED).then(() => done(), done);
  }

  seal(cid: Cid, done: BlobDone): void {
    this.#seal(this.fileOf(wholeFile(cid))).then(() => done(), done);
  }

  /**
   * Seals a file, which marks it as intact by setting its modification time to `SEAL`. That mark
   * survives a power loss, so the content must be durable first. The directory is synced too,
   * because an earlier process may have created the file without syncing it.
   */
  async #seal(file: string): Promise<void> {
    const handle = await open(file, syncsLater ? 'r' : 'r+');
    try {
      await handle.datasync();
      await syncDirectory(path.join(this.path, WHOLE));
      if (isUnsealed(await handle.stat())) await handle.utimes(new Date(), SEAL);
    } finally {
      await handle.close();
    }
  }

  remove(cid: Cid, done: BlobDone): void {
    this.#whole.forget(wholeFile(cid));
    const arrival = this.#arrivals.get(cid);
    const removed = (
      arrival === undefined
        ? this.#remove(cid)
        : arrival.then(
            () => undefined,
            () => this.#remove(cid),
          )
    ).finally(() => {
      this.#whole.forget(wholeFile(cid));
      if (this.#removals.get(cid) === removed) this.#removals.delete(cid);
    });
    this.#removals.set(cid, removed);
    removed.then(() => done(), done);
  }

  /** Deletes the content first, because a leftover manifest without content is ignored. */
  async #remove(cid: Cid): Promise<void> {
    this.#lists.remove(cid);
    await this.#unsynced.remove(cid);
    for (const name of [wholeFile(cid), manifestFile(cid), pinFile(cid)])
      await rm(this.fileOf(name), { force: true });
  }

  digest(bytes: Uint8Array, done: (digest: Uint8Array) => void): void {
    // Small inputs are hashed on this thread, because a round trip to the thread pool would take
    // longer. In both cases `done` is called asynchronously.
    if (bytes.byteLength > HASHED_HERE_BYTES_MAX) void sha256(bytes).then(done);
    else queueMicrotask(() => done(hash('sha256', bytes, 'buffer')));
  }

  hasher(): BlobHasher {
    const hasher = createHash('sha256');
    return { update: (bytes) => void hasher.update(bytes), digest: () => hasher.digest() };
  }

  /**
   * Moves a synced file on the same file system into the store and resolves once the move is
   * durable. Concurrent calls are batched, because syncing the directory is the slowest step.
   */
  takeIn(file: HashedFile): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ file, resolve, reject });
      if (!this.#placing) void this.#placeAll();
    });
  }

  async #placeAll(): Promise<void> {
    this.#placing = true;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0);
      try {
        await this.takeAllIn(batch.map(({ file }) => file));
        for (const { resolve } of batch) resolve();
      } catch {
        // Retry the files one by one, so that one bad file does not fail the whole batch.
        for (const { file, resolve, reject } of batch)
          await this.takeAllIn([file]).then(resolve, reject);
      }
    }
    this.#placing = false;
  }

  /** Moves several synced files into the store, and resolves once the moves are durable. */
  takeAllIn(files: readonly HashedFile[]): Promise<void> {
    return this.#arrive(
      files.map(({ cid }) => cid),
      () => this.#place(files),
    );
  }

  async #place(files: readonly HashedFile[]): Promise<void> {
    this.ensureDirectories();
    const manifests = files.filter(({ manifest }) => manifest !== undefined);
    for (const { cid, manifest } of manifests) {
      const temporary = this.temporary();
      try {
        await writeFile(temporary, manifest!, { mode: 0o600, flush: needsSyncs() });
        await replaceFile(temporary, this.fileOf(manifestFile(cid)));
      } catch (error) {
        await rm(temporary, { force: true }).catch(() => undefined);
        throw error;
      }
    }
    // Manifests must be durable first, because content without its manifest is not a valid blob.
    if (manifests.length > 0) await syncDirectory(path.join(this.path, MANIFESTS));
    await inParallel(files, async ({ file, cid, sealed }) => {
      await moveTo(this.fileOf(wholeFile(cid)), file, sealed);
      this.#placedAt.set(cid, performance.now());
      trimOldest(this.#placedAt, RECENT_FILES_MAX);
      // A cached handle may still point to the replaced file, which may be damaged.
      this.#whole.forget(wholeFile(cid));
    });
    await syncDirectory(path.join(this.path, WHOLE));
  }

  /**
   * Returns whether the blob is stored, is not being removed, and is durable or will be after
   * `sync`.
   */
  has(cid: Cid): boolean {
    return this.#isHere(
      cid,
      (stats) => isSealed(stats) || (isUnsynced(stats) && this.#unsynced.has(cid)),
    );
  }

  /** Returns whether the blob is stored, is not being removed, and is synced. It may have decayed. */
  isDurable(cid: Cid): boolean {
    return this.#isHere(cid, isSealed);
  }

  #isHere(cid: Cid, fits: (stats: fs.Stats) => boolean): boolean {
    if (this.#removals.has(cid) || this.isDoubted(cid)) return false;
    const stats = fs.statSync(this.fileOf(wholeFile(cid)), { throwIfNoEntry: false });
    return stats !== undefined && fits(stats);
  }

  /** Returns an unused path in `new`. */
  temporary(): string {
    this.ensureDirectories();
    return path.join(this.path, NEW, String(this.#temporary++));
  }

  fileOf(name: string): string {
    return path.join(this.path, name);
  }

  close(): void {
    this.#parts.close();
    this.#whole.close();
    this.#small.close();
    this.#unsynced.close();
    this.#lists.close();
  }
}

/** Returns the blob stored in `file`, or undefined if the file is not a valid blob. */
function stored(
  file: string,
  name: string,
  manifests: ReadonlySet<string>,
): StoredPart | undefined {
  const read = readCid(name);
  const stats = read && fs.statSync(file, { throwIfNoEntry: false });
  if (read === undefined || stats?.isFile() !== true) return undefined;
  const { size, atimeMs } = stats;
  if (
    needsManifest(size) !== (read.kind === 'manifest') ||
    (read.kind === 'manifest' && !manifests.has(name))
  )
    return undefined;
  return { cid: read.cid, size, usedAt: atimeMs };
}
