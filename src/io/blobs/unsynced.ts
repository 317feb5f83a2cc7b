/**
 * Tracks small blobs that are written but not synced yet. If callers are waiting for blobs to
 * become durable, those blobs are appended to the journal in groups. The files themselves are
 * synced after the kernel has written them back. Such a late sync is nearly free, so it does not
 * compete with the Raft log for the disk. A power loss may destroy the content of an unsynced file,
 * but the file is not sealed (marked as intact) until it is synced.
 */
import fs from 'node:fs';
import { promisify } from 'node:util';
import type { Cid } from '../../core/lib/ids.ts';
import { tryOr } from '../../errors.ts';
import type { BlobDone } from '../../ports/blobs.ts';
import { needsSyncs } from '../disk/durability.ts';
import { inParallel } from '../in-parallel.ts';
import { codeOf } from './file-operations.ts';
import type { BlobJournal, JournalRecord } from './journal.ts';
import { isUnsynced, SEAL, wholeFile } from './layout.ts';
import type { ListTable } from './list-table.ts';
import { readSmallFile } from './small-io.ts';

/** The first blob of a group waits this long for others, such as the rest of its result. */
const GROUP_WAIT_MS = 2;
/** Groups start at least this far apart, so that they grow with the load even on a fast disk. */
const GROUP_EVERY_MS = 10;
/** A group ends when it reaches either limit, because its files are read on the main thread. */
const GROUP_BLOBS_MAX = 256;
const GROUP_BYTES_MAX = 4 * 1024 * 1024;
/** If more blobs than this wait for the journal, syncing their own files is faster. */
const JOURNAL_BACKLOG_MAX = 2048;
/** Requests to sync the files themselves are batched for this long. */
const SETTLE_MS = 20;
/**
 * A blob that no caller is waiting for is synced after this delay. Linux has written it back by
 * then, because it flushes dirty data after 30 seconds.
 */
const LAZY_MS = 40_000;
/** The interval between checks for blobs that have been unsynced for `LAZY_MS`. */
const LAZY_EVERY_MS = 250;
/** Each periodic check syncs at most this many blobs that no caller is waiting for. */
const LAZY_TOGETHER_MAX = 32;
/** Above this number of unsynced blobs, syncing starts without waiting for LAZY_MS. */
const UNSYNCED_MAX = 50_000;
/**
 * A batch of at least this size is flushed by one sync of the whole file system, because each
 * individual sync would wait for the disk.
 */
const TOGETHER_MIN = 100;
/** File timestamps may lag behind the wall clock by this much. */
const TICK_MS = 20;
/** The number of concurrent syncs. One of libuv's four threads stays free for the Raft log. */
const LANES = 3;

const fdatasync = promisify(fs.fdatasync);
const futimes = promisify(fs.futimes);

interface Unsynced {
  readonly since: number;
  readonly waiting: BlobDone[];
  /** Whether the journal has the blob, which makes it durable. */
  isJournaled: boolean;
}

export class UnsyncedBlobs {
  readonly #fileOf: (name: string) => string;
  readonly #syncFolder: () => Promise<void>;
  readonly #syncDisk: () => Promise<boolean>;
  readonly #journal: BlobJournal | undefined;
  readonly #lists: ListTable | undefined;
  readonly #blobs = new Map<Cid, Unsynced>();
  /** The blobs that wait to be appended to the journal. */
  readonly #queued = new Set<Cid>();
  /** The blobs whose own files are synced next. */
  readonly #wanted = new Set<Cid>();
  #settling = false;
  #timer: NodeJS.Timeout | undefined;
  #isTimerLazy = false;
  /** Set from the moment a group is planned until it is durable. */
  #groupTimer: NodeJS.Timeout | undefined;
  #groupAt = -Infinity;
  #isClosed = false;

  /** @param syncDisk Syncs the whole file system, and resolves to false if that is not possible. */
  constructor(
    fileOf: (name: string) => string,
    syncFolder: () => Promise<void>,
    syncDisk: () => Promise<boolean> = () => Promise.resolve(false),
    journal?: BlobJournal,
    lists?: ListTable,
  ) {
    this.#fileOf = fileOf;
    this.#syncFolder = syncFolder;
    this.#syncDisk = syncDisk;
    this.#journal = journal;
    this.#lists = lists;
  }

  has(cid: Cid): boolean {
    return this.#blobs.has(cid);
  }

  /** Registers a blob that was written and moved into place without a sync. */
  add(cid: Cid, isJournaled = false): void {
    // If the blob replaces an unsynced copy, transfer the waiting callers from the old copy to the
    // new one.
    const old = this.#blobs.get(cid);
    const waiting = old?.waiting.splice(0) ?? [];
    isJournaled ||= old?.isJournaled === true;
    this.#blobs.delete(cid);
    this.#blobs.set(cid, { since: performance.now(), waiting: [], isJournaled });
    for (const done of waiting) this.sync(cid, done);
    this.#plan();
  }

  sync(cid: Cid, done: BlobDone): void {
    const blob = this.#blobs.get(cid);
    if (blob === undefined || blob.isJournaled) return done();
    if (blob.waiting.push(done) > 1) return;
    if (this.#journal === undefined) return this.#syncFiles([cid]);
    this.#queued.add(cid);
    this.#planGroup(this.#journal);
  }

  /** Stops tracking a blob whose file is about to be deleted. */
  async remove(cid: Cid): Promise<void> {
    const waiting = this.#blobs.get(cid)?.waiting.splice(0) ?? [];
    this.#blobs.delete(cid);
    this.#queued.delete(cid);
    this.#wanted.delete(cid);
    const erased = this.#journal?.erase(cid);
    for (const done of waiting) done(new Error('the blob was removed before it was synced'));
    await erased;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    clearTimeout(this.#groupTimer);
    this.#journal?.close();
  }

  #planGroup(journal: BlobJournal): void {
    if (this.#groupTimer !== undefined || this.#queued.size === 0 || this.#isClosed) return;
    const waitMs = Math.max(GROUP_WAIT_MS, this.#groupAt + GROUP_EVERY_MS - performance.now());
    this.#groupTimer = setTimeout(() => void this.#commit(journal), waitMs);
  }

  /** Makes the next group durable. Blobs that the journal cannot take are synced themselves. */
  async #commit(journal: BlobJournal): Promise<void> {
    this.#groupAt = performance.now();
    if (journal.isFull || this.#queued.size > JOURNAL_BACKLOG_MAX) this.#syncFiles(this.#queued);
    const records = this.#takeGroup();
    const blobs = records.map(({ cid }) => [cid, this.#blobs.get(cid)!] as const);
    try {
      if (records.length > 0) await journal.append(records);
    } catch {
      this.#syncFiles(blobs.splice(0).map(([cid]) => cid));
    }
    for (const [cid, blob] of blobs) {
      // The file may have been synced or removed meanwhile.
      if (!this.#blobs.has(cid)) journal.release([cid]);
      blob.isJournaled = true;
      for (const done of blob.waiting.splice(0)) done();
    }
    this.#syncFiles(journal.overdue());
    this.#groupTimer = undefined;
    this.#planGroup(journal);
  }

  #takeGroup(): JournalRecord[] {
    const records: JournalRecord[] = [];
    let size = 0;
    for (const cid of this.#queued) {
      if (records.length === GROUP_BLOBS_MAX || size >= GROUP_BYTES_MAX) break;
      this.#queued.delete(cid);
      const bytes =
        this.#lists?.readNow(cid) ??
        tryOr(() => readSmallFile(this.#fileOf(wholeFile(cid))), undefined);
      if (bytes === undefined) this.#syncFiles([cid]);
      else records.push({ cid, bytes });
      size += bytes?.byteLength ?? 0;
    }
    return records;
  }

  #syncFiles(cids: Iterable<Cid>): void {
    for (const cid of cids) {
      if (this.#blobs.has(cid)) this.#wanted.add(cid);
      this.#queued.delete(cid);
    }
    this.#plan();
  }

  #plan(): void {
    if (this.#settling || this.#blobs.size === 0 || this.#isClosed) return;
    const soon = this.#wanted.size > 0;
    if (this.#timer !== undefined && !(soon && this.#isTimerLazy)) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#settle(), soon ? SETTLE_MS : LAZY_EVERY_MS);
    this.#isTimerLazy = !soon;
    if (!soon) this.#timer.unref();
  }

  #due(): [Cid, Unsynced][] {
    const due = new Map<Cid, Unsynced>();
    for (const cid of this.#wanted) due.set(cid, this.#blobs.get(cid)!);
    this.#wanted.clear();
    const now = performance.now();
    const tooMany = this.#blobs.size > UNSYNCED_MAX;
    let left = tooMany ? UNSYNCED_MAX : LAZY_TOGETHER_MAX;
    for (const [cid, blob] of this.#blobs) {
      if (left-- === 0 || (now - blob.since < LAZY_MS && !tooMany)) break;
      due.set(cid, blob);
    }
    return [...due];
  }

  async #settle(): Promise<void> {
    this.#settling = true;
    this.#timer = undefined;
    const due = this.#due();
    const failed = new Map<Cid, Error>();
    const began = Date.now();
    const syncedUntil =
      due.length >= TOGETHER_MIN && (await this.#syncDisk()) ? began - TICK_MS : 0;
    await inParallel(
      due,
      async ([cid]) =>
        this.#sync(cid, syncedUntil).catch(
          (error: unknown) => void failed.set(cid, error as Error),
        ),
      LANES,
    );
    const folder =
      due.length === 0
        ? undefined
        : await this.#syncFolder().then(
            () => undefined,
            (error: unknown) => error as Error,
          );
    const synced: Cid[] = [];
    for (const [cid, blob] of due) {
      // The blob may have been written again during the sync.
      if (this.#blobs.get(cid) === blob) {
        this.#blobs.delete(cid);
        this.#wanted.delete(cid);
        this.#queued.delete(cid);
        // After a failure, the journal keeps the blob for the next start.
        if (!failed.has(cid) && folder === undefined) synced.push(cid);
      }
      for (const done of blob.waiting.splice(0)) done(failed.get(cid) ?? folder);
    }
    if (synced.length > 0) this.#journal?.release(synced);
    this.#settling = false;
    this.#plan();
  }

  /**
   * @param syncedUntil Files last changed before this wall-clock time, in ms, are already on disk.
   */
  async #sync(cid: Cid, syncedUntil: number): Promise<void> {
    if (this.#lists?.has(cid) === true) return this.#lists.sync(cid);
    let fd: number;
    try {
      // Only the calls that may wait for the disk are worth a round trip to the thread pool.
      fd = fs.openSync(this.#fileOf(wholeFile(cid)), 'r');
    } catch (error) {
      // A blob that is missing but still tracked was lost, not removed.
      if (codeOf(error as Error) === 'ENOENT' && !this.#blobs.has(cid)) return;
      throw error;
    }
    try {
      if (needsSyncs() && fs.fstatSync(fd).ctimeMs >= syncedUntil) await fdatasync(fd);
      // Mark the file as durable with the time `SEAL`, unless it was modified or replaced by a
      // synced copy in the meantime.
      const stats = fs.fstatSync(fd);
      if (isUnsynced(stats)) await futimes(fd, stats.atime, SEAL);
    } finally {
      fs.closeSync(fd);
    }
  }
}
