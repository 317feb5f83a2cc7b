/**
 * Tracks small blobs that are written but not synced yet. If callers are waiting for blobs to
 * become durable, those blobs are synced in batches. All other blobs are synced after the kernel
 * has written them back. Such a late sync is nearly free, so it does not compete with the Raft log
 * for the disk. A power loss may destroy the content of an unsynced file, but the file is not
 * sealed (marked as intact) until it is synced.
 */
import { open } from 'node:fs/promises';
import type { Cid } from '../../core/lib/ids.ts';
import type { BlobDone } from '../../ports/blobs.ts';
import { inParallel } from '../in-parallel.ts';
import { isUnsynced, SEAL, wholeFile } from './layout.ts';

/** Sync requests that arrive within this time are batched. */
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

interface Unsynced {
  readonly since: number;
  readonly waiting: BlobDone[];
}

export class UnsyncedBlobs {
  readonly #fileOf: (name: string) => string;
  readonly #syncFolder: () => Promise<void>;
  readonly #syncDisk: () => Promise<boolean>;
  readonly #blobs = new Map<Cid, Unsynced>();
  /** The unsynced blobs that a caller is waiting for. */
  readonly #wanted = new Set<Cid>();
  #settling = false;
  #timer: NodeJS.Timeout | undefined;

  /** @param syncDisk Syncs the whole file system, and resolves to false if that is not possible. */
  constructor(
    fileOf: (name: string) => string,
    syncFolder: () => Promise<void>,
    syncDisk: () => Promise<boolean> = () => Promise.resolve(false),
  ) {
    this.#fileOf = fileOf;
    this.#syncFolder = syncFolder;
    this.#syncDisk = syncDisk;
  }

  has(cid: Cid): boolean {
    return this.#blobs.has(cid);
  }

  /** Registers a blob that was written and moved into place without a sync. */
  add(cid: Cid): void {
    // If the blob replaces an unsynced copy, transfer the waiting callers from the old copy to the
    // new one.
    const waiting = this.#blobs.get(cid)?.waiting ?? [];
    this.#blobs.delete(cid);
    this.#blobs.set(cid, { since: performance.now(), waiting: [...waiting] });
    if (waiting.length > 0) this.#wanted.add(cid);
    waiting.length = 0;
    this.#plan();
  }

  sync(cid: Cid, done: BlobDone): void {
    const blob = this.#blobs.get(cid);
    if (blob === undefined) return done();
    blob.waiting.push(done);
    this.#wanted.add(cid);
    this.#plan();
  }

  close(): void {
    clearTimeout(this.#timer);
  }

  #plan(): void {
    if (this.#settling || this.#blobs.size === 0) return;
    const soon = this.#wanted.size > 0;
    if (this.#timer !== undefined && !soon) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#settle(), soon ? SETTLE_MS : LAZY_EVERY_MS);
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
    for (const [cid, blob] of due) {
      // The blob may have been written again during the sync.
      if (this.#blobs.get(cid) === blob) {
        this.#blobs.delete(cid);
        this.#wanted.delete(cid);
      }
      for (const done of blob.waiting.splice(0)) done(failed.get(cid) ?? folder);
    }
    this.#settling = false;
    this.#plan();
  }

  /**
   * @param syncedUntil Files last changed before this wall-clock time, in ms, are already on disk.
   */
  async #sync(cid: Cid, syncedUntil: number): Promise<void> {
    const handle = await open(this.#fileOf(wholeFile(cid)), 'r').catch(
      (error: NodeJS.ErrnoException) => {
        // The blob has been removed.
        if (error.code === 'ENOENT') return undefined;
        throw error;
      },
    );
    if (handle === undefined) return;
    try {
      if ((await handle.stat()).ctimeMs >= syncedUntil) await handle.datasync();
      // Mark the file as durable with the time `SEAL`, unless it was modified or replaced by a
      // synced copy in the meantime.
      if (isUnsynced(await handle.stat())) await handle.utimes(new Date(), SEAL);
    } finally {
      await handle.close();
    }
  }
}
