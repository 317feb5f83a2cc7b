/**
 * Keeps a node's blobs within their quota: removes blobs that no run needs and frees space for
 * incoming ones. Only the cell's state shows which blobs are needed, so nothing is removed while
 * the leader is unreachable.
 */
import { mutant } from '../../core/lib/mutants.ts';
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';
import type { BlobStore, StoredPart } from '../../ports/blobs.ts';
import { refusedSpaceText, type DiskSpace } from '../../ports/disk.ts';
import { attempt, errorFirst, run, wait, type Flow } from '../flow.ts';
import {
  AMPLE_SHARE,
  CAPACITY_REMEMBERED_MS,
  DISK_FULL_BACKOFF_MS,
  DISK_RESERVE_BYTES_MAX,
  DISK_RESERVE_SHARE,
  DISK_SPACE_TTL_MS,
  EXCESS_FACTOR_MAX,
  EXPIRY_RECHECK_MS,
  PART_KEPT_MS,
  SLACK_BYTES_MAX,
  SWEEP_EVERY_MS,
  TIGHT_DISK_SHARE,
  UNRESERVED_BYTES_MAX,
} from './limits.ts';
import { recentMsOf, type BlobQuota } from './quota.ts';
import { blobUsages, type BlobUsageInit } from './blob-usage.ts';
import {
  expiresAt,
  isPinned,
  isSpentFile,
  selectEvictions,
  type BlobUsage,
  type Eviction,
  type RetentionTimes,
} from './eviction.ts';
import { formatCount } from '../../core/text/count.ts';
import { RecentMaximum } from './recent-maximum.ts';
import { ReservedSpace } from './reserved-space.ts';
import type { Fence } from '../../core/lib/ids.ts';

export interface HousekeeperInit extends BlobUsageInit {
  readonly store: BlobStore;
  readonly retentionMs: number;
  readonly quota: BlobQuota;
}

export interface Sweep {
  /** Whether to only report what would be removed. */
  readonly dryRun: boolean;
  /** The number of bytes to free, by evicting unexpired blobs if necessary. */
  readonly bytes: number;
  /** Whether to evict what can be, even if that is less than `bytes`. */
  readonly isPartial?: boolean;
}

/** How much more a node could store. */
export interface BlobCapacity {
  /** The free space within the quota, and what could be evicted. */
  readonly bytes: number;
  readonly quotaBytes: number;
}

export interface SweepReport {
  readonly removed: readonly Eviction[];
  /** The total size of the removed blobs and partial downloads. */
  readonly bytes: number;
  /** The number of abandoned partial downloads that were removed. */
  readonly parts: number;
  /** Whether the requested number of bytes was freed. */
  readonly enough: boolean;
}

/**
 * The retention status of a blob. `pinned`: a user pinned it. `live`: an unfinished or kept run
 * refers to it. `kept`: it has not expired. `expired`: the next sweep will remove it.
 */
export type RetentionStatus = 'pinned' | 'live' | 'kept' | 'expired';

export type SweepDone = (error: Error | undefined, report?: SweepReport) => void;

interface Room {
  readonly at: number;
  readonly quotaBytes: number;
  /** Free disk space, minus the reserve that blobs never use. */
  readonly freeBytes: number;
  readonly diskFreeBytes: number;
  readonly diskBytes: number;
  /** The size of all blobs at that time. */
  readonly blobBytes: number;
  /** The value of `#grantedBytes` just before that time. */
  readonly grantedBytes: number;
}

export class Housekeeper {
  readonly reserved: ReservedSpace;
  /** Called when a result was stored although it did not fit. */
  onExcess: (() => void) | undefined;
  readonly #init: HousekeeperInit;
  #room: Room | undefined;
  /** Sweeps waiting for the current one to finish. */
  readonly #queue: (() => void)[] = [];
  #sweeping = false;
  /** The total of all writes that `makeRoom` has allowed. */
  #grantedBytes = 0;
  /** The last time at which a blob did not fit, in monotonic ms. */
  #fullAt = -Infinity;
  /** The last time at which the disk really refused a write, in monotonic ms. */
  #writeFailedAt = -Infinity;
  /**
   * While results exceed the quota or use the disk's reserve, the size to which the store may grow.
   * It leaves space for the lists and logs that their delivery needs. It is 0 otherwise.
   */
  #excessLimit = 0;
  /** When a result last raised that limit, in monotonic ms. It arrives in the store a moment later. */
  #excessAt = -Infinity;
  /** The number of files that are on the disk and wait for an eviction, which may fail. */
  #filesWaiting = 0;
  readonly #recentCapacity = new RecentMaximum(CAPACITY_REMEMBERED_MS);
  /** The earliest wall time at which a blob can expire, in milliseconds. */
  #expiryAt = 0;
  /**
   * The last request that failed for lack of space. Until `until`, requests of at least that size
   * fail immediately.
   */
  #refused:
    | { readonly bytes: number; readonly until: number; readonly error: SkeinError }
    | undefined;

  constructor(init: HousekeeperInit) {
    this.#init = init;
    this.reserved = new ReservedSpace(init.context);
    init.blobs.room = {
      make: (bytes, written, done) => this.makeRoom(bytes, written, done),
      squeeze: (bytes, done) => this.#squeeze(bytes, done),
      spare: (done) => run(this.#spare(), { done }),
    };
  }

  get times(): RetentionTimes {
    const { context, retentionMs } = this.#init;
    return { retentionMs, recentMs: recentMsOf(context) };
  }

  start(): void {
    const { context } = this.#init;
    // Keepalives report the quota, which may depend on the size of the disk.
    run(this.#measure());
    context.every(
      () => context.init.storage?.blobSweepMs ?? SWEEP_EVERY_MS,
      () => this.tidy(),
    );
  }

  /** Removes expired blobs, and evicts more if the quota is exceeded. */
  tidy(): void {
    run(this.#tidy());
  }

  *#tidy(): Flow {
    const { context, blobs } = this.#init;
    yield* this.#lookAtRoom();
    const { retentionMs, recentMs } = this.times;
    const bytes = Math.max(0, this.#excessBytes);
    const [oldest] = blobs.list();
    const now = context.ports.clock.wall();
    const old =
      oldest !== undefined &&
      oldest.usedAt + Math.max(retentionMs, recentMs) <= now &&
      this.#expiryAt <= now;
    if (bytes > 0 || old) yield* this.#alone(() => this.#sweep({ dryRun: false, bytes }));
    else yield* this.#dropParts(false);
  }

  /** Discards the cached expiry time after a wall clock change. */
  clockSet(): void {
    this.#expiryAt = 0;
  }

  // ── Disk space ──

  /**
   * Calls back once there is space for `bytes` more bytes, evicting blobs if necessary.
   * @param written The bytes of the same blob that are already on disk.
   * @param done Receives BLOB_DISK_FULL if not enough space can be freed.
   */
  makeRoom(bytes: number, written: number, done: (error?: SkeinError) => void): void {
    run(this.#makeRoom(bytes, written), {
      done: (error) => {
        if (error === undefined) this.#grantedBytes += bytes;
        else if (this.#isDiskTight) this.#fullAt = this.#init.context.now();
        done(error);
      },
    });
  }

  /** A refusal by a small quota on a large disk is no sign that other writes may have failed. */
  get #isDiskTight(): boolean {
    const { diskFreeBytes, diskBytes } = this.#room!;
    return diskFreeBytes <= TIGHT_DISK_SHARE * diskBytes;
  }

  *#makeRoom(bytes: number, written: number): Flow<SkeinError | undefined> {
    const now = this.#init.context.now();
    const isKnown = this.#room !== undefined && now - this.#room.at < DISK_SPACE_TTL_MS;
    if (isKnown && this.#missing(bytes, written) <= 0) return undefined;
    const size = bytes + written;
    if (this.#refused !== undefined && now < this.#refused.until && size >= this.#refused.bytes)
      return this.#refused.error;
    yield* this.#lookAtRoom();
    if (this.#missing(bytes, written) > 0 && this.reserved.bytes > 0) yield* this.#lookAtWork();
    if (this.#missing(bytes, written) <= 0) return undefined;
    if (bytes === 0) this.#filesWaiting++;
    const error = yield* this.#alone(() => this.#freeRoom(bytes, written));
    if (bytes === 0) this.#filesWaiting--;
    return error;
  }

  /**
   * Lets a result into the store that `makeRoom` has refused. It is already on the disk, and deleting
   * it would throw finished work away. No further item starts until it fits (`excessRefusal`).
   * @param resultBytes The size of the whole result. One that could never fit stays refused.
   */
  keepResult(bytes: number, resultBytes: number): boolean {
    const storedBytes = this.#init.blobs.bytes + bytes;
    if (resultBytes > this.quotaBytes || storedBytes > EXCESS_FACTOR_MAX * this.quotaBytes)
      return false;
    this.#excessLimit = Math.max(this.#excessLimit, storedBytes + this.#slack);
    this.#excessAt = this.#init.context.now();
    this.#refused = undefined;
    this.onExcess?.();
    return true;
  }

  /** Gives back the space that was reserved for an execution. */
  release(fence: Fence): void {
    this.reserved.delete(fence);
    this.#refused = undefined;
  }

  /** The disk space that a further execution could use, without evicting. It can be negative. */
  get workBytes(): number {
    return this.#freeBytes - this.#incoming().left - this.reserved.bytes;
  }

  /** Whether this much more is so little that it needs no measurement. */
  isAmple(bytes: number): boolean {
    if (this.#room === undefined || this.#excessLimit > 0 || this.#filesWaiting > 0) return false;
    return bytes + this.reserved.bytes <= AMPLE_SHARE * Math.max(0, this.#freeBytes);
  }

  /** The free space at the last measurement, including the part that blobs never use. */
  get diskFreeBytes(): number {
    return this.#room!.diskFreeBytes;
  }

  /** Measures `workBytes`, and evicts if that makes it reach what is wanted. */
  *freeForWork(wanted: () => number, mayEvict = true): Flow {
    const missing = (): number =>
      Math.max(wanted() - this.workBytes, this.#excessLimit > 0 ? this.#excessBytes : 0);
    yield* this.#filesWaiting > 0 ? this.#alone(() => this.#lookAtRoom()) : this.#lookAtRoom();
    if (missing() > 0) yield* this.#lookAtWork();
    if (missing() > 0 && mayEvict) yield* this.#alone(() => this.#evict(missing()));
    const isStored = this.#init.context.now() - this.#excessAt > DISK_SPACE_TTL_MS;
    if (isStored && this.#excessBytes <= 0) this.#excessLimit = 0;
  }

  /** Returns why a result of this size must not be made while earlier ones do not fit, or ''. */
  excessRefusal(resultBytes: number): string {
    if (this.#excessLimit === 0 || resultBytes === 0 || this.#excessBytes + resultBytes <= 0)
      return '';
    // Below the raised limit, only the slack is free. The rest is for results that are arriving.
    if (resultBytes <= this.#slack && this.#missing(resultBytes, 0) <= 0) return '';
    return this.#noRoom('another result', undefined).message;
  }

  *#evict(bytes: number): Flow {
    if (bytes <= 0) return;
    yield* this.#sweep({ dryRun: false, bytes });
    yield* this.#lookAtRoom();
  }

  *#lookAtWork(): Flow {
    yield* this.reserved.measure(() => this.#lookAtRoom());
  }

  *#freeRoom(bytes: number, written: number): Flow<SkeinError | undefined> {
    const missing = this.#missing(bytes, written);
    if (missing <= 0) return undefined;
    const report = yield* this.#sweep({ dryRun: false, bytes: missing });
    yield* this.#lookAtRoom();
    if (this.#missing(bytes, written) <= 0) return undefined;
    let cause = report instanceof Error ? report : undefined;
    if (!(report instanceof Error) && report.enough)
      cause = new Error('the freed space was used again immediately');
    const error = this.#noRoom(sizeText(bytes + written), cause);
    const until = this.#init.context.now() + DISK_FULL_BACKOFF_MS;
    this.#refused = { bytes: bytes + written, until, error };
    return error;
  }

  /** @param wanted If this many bytes are free, the blobs that could be evicted are not counted. */
  *capacity(wanted: number): Flow<BlobCapacity> {
    yield* this.#lookAtRoom();
    const { quotaBytes } = this.#room!;
    // Beside results that do not fit, only small files do.
    const freeBytes = Math.min(
      -this.#missing(0, 0),
      Math.max(-this.#excessBytes, UNRESERVED_BYTES_MAX),
    );
    if (this.#missing(wanted, 0) <= 0) return { bytes: freeBytes, quotaBytes };
    const report = yield* this.#alone(() =>
      this.#sweep({ dryRun: true, bytes: Infinity, isPartial: true }),
    );
    const evictable = report instanceof Error ? 0 : report.bytes;
    return { bytes: Math.max(0, freeBytes, evictable - this.#excessBytes), quotaBytes };
  }

  /**
   * Evicts old blobs after an execution has filled the disk. Its files are gone by now, so the free
   * space is what it had written. As much again is freed, which doubles with each failure.
   * @returns Whether that has made a difference.
   */
  *evictForExecution(): Flow<boolean> {
    yield* this.#lookAtRoom();
    const bytes = Math.max(this.#room!.diskFreeBytes, this.#slack);
    const report = yield* this.#alone(() => this.#sweep({ dryRun: false, bytes, isPartial: true }));
    return !(report instanceof Error) && report.bytes >= Math.min(bytes, this.#slack);
  }

  /** Whether a blob has not fitted on a full or nearly full disk since this monotonic time. */
  fullDiskSince(time: number): boolean {
    return this.#fullAt >= time;
  }

  /** Records that the disk has refused a write. Those of running modules may have failed too. */
  writeFailed(): void {
    this.#fullAt = this.#writeFailedAt = this.#init.context.now();
  }

  /** When `writeFailed` was last called, in monotonic ms. */
  get writeFailedAt(): number {
    return this.#writeFailedAt;
  }

  /** The quota in bytes, or Infinity until the disk has been measured. */
  get quotaBytes(): number {
    return this.#room?.quotaBytes ?? Infinity;
  }

  /** The most space that blobs could have used lately, whatever has filled the disk since. */
  get recentCapacity(): number {
    return this.#recentCapacity.value;
  }

  /**
   * Returns how many bytes are available for restoring second copies (repairs). The extra space
   * that an eviction frees (`#slack`) is excluded, so repairs neither trigger an eviction nor
   * refetch the blobs that were just evicted.
   */
  *#spare(): Flow<number> {
    yield* this.#lookAtRoom();
    return Math.max(0, Math.min(-this.#excessBytes, this.workBytes) - this.#slack);
  }

  get #slack(): number {
    return Math.min(SLACK_BYTES_MAX, (this.#room?.quotaBytes ?? 0) / 20);
  }

  /**
   * Frees space after a write failed with a full disk, regardless of the reported free space.
   * @param done Receives whether anything was freed.
   */
  #squeeze(bytes: number, done: (freed: boolean) => void): void {
    this.writeFailed();
    this.sweep({ dryRun: false, bytes }, (error, report) =>
      done(error === undefined && (report?.bytes ?? 0) > 0),
    );
  }

  #noRoom(what: string, cause: Error | undefined): SkeinError {
    const { blobs, quota } = this.#init;
    const { quotaBytes = 0, freeBytes = 0 } = this.#room ?? {};
    const limit =
      'bytes' in quota
        ? sizeText(quota.bytes)
        : `${Math.round(quota.share * 100)} % of the disk, ${sizeText(quotaBytes)}`;
    const why =
      cause === undefined
        ? 'the remaining blobs are pinned, recently used or needed by unfinished or kept runs, or hold the values and logs of retained runs. Free disk space, raise --blob-quota, release kept runs, or delete large runs with `skein runs rm`'
        : cause.message;
    const { bytes: reservedBytes } = this.reserved;
    const reserved =
      reservedBytes > 0 ? `, of which running items need ${sizeText(reservedBytes)}` : '';
    return new SkeinError(
      'BLOB_DISK_FULL',
      `${refusedSpaceText(what)}: blobs use ${sizeText(blobs.bytes)} on this node, the quota is ${limit}, and ${sizeText(Math.max(0, freeBytes))} of disk space is available${reserved}. No more could be evicted: ${why}`,
      {},
      { cause },
    );
  }

  /** Returns how many bytes must be freed; 0 or less if there is enough space. */
  #missing(bytes: number, written: number): number {
    const { size, left } = this.#incoming();
    const quotaBytes = Math.max(this.#room!.quotaBytes, this.#excessLimit);
    // A file that is already on the disk takes nothing from the running items, and a list little.
    const isSmall = bytes + written <= Math.min(UNRESERVED_BYTES_MAX, this.#slack);
    const reserved = bytes === 0 || isSmall ? 0 : this.reserved.bytes;
    // Results may have used the disk's reserve. Half of it then serves small files.
    const lent =
      isSmall && this.#excessLimit > 0
        ? (this.#room!.diskFreeBytes - this.#room!.freeBytes) / 2
        : 0;
    return Math.max(
      this.#init.blobs.bytes + size + written + bytes - quotaBytes,
      bytes + left + reserved - this.#freeBytes - lent,
    );
  }

  /** The bytes by which the blobs exceed the quota or use the disk's reserve; negative if less. */
  get #excessBytes(): number {
    const { size, left } = this.#incoming();
    return Math.max(this.#init.blobs.bytes + size - this.#room!.quotaBytes, left - this.#freeBytes);
  }

  /** The last measurement of the free space, less what has been written since. */
  get #freeBytes(): number {
    const { freeBytes, blobBytes, grantedBytes } = this.#room!;
    const storedBytes = this.#init.blobs.bytes - blobBytes;
    return freeBytes - Math.max(0, storedBytes, this.#grantedBytes - grantedBytes);
  }

  /** Returns the size of the blobs that are being fetched, and how much of it has yet to arrive. */
  #incoming(): { readonly size: number; readonly left: number } {
    let size = 0;
    let left = 0;
    for (const { room: given } of this.#init.blobs.fetches()) {
      size += given.size;
      left += given.left;
    }
    return { size, left };
  }

  *#lookAtRoom(): Flow {
    const { at, quotaBytes, freeBytes } = yield* this.#measure();
    this.#recentCapacity.add(at, Math.min(quotaBytes, this.#init.blobs.bytes + freeBytes));
  }

  /** Measures the free disk space. The flow is never resumed if the node has stopped. */
  *#measure(): Flow<Room> {
    const { context, store, quota } = this.#init;
    const grantedBytes = this.#grantedBytes;
    const disk = yield* wait<DiskSpace>((done) =>
      store.diskSpace((error, room) => {
        // If the query fails, assume unlimited space: the disk will reject writes that do not fit.
        const unknown = { free: Infinity, total: Infinity };
        if (!context.stopped) done(error === undefined && room !== undefined ? room : unknown);
      }),
    );
    this.#room = {
      at: context.now(),
      quotaBytes: 'bytes' in quota ? quota.bytes : Math.floor(disk.total * quota.share),
      freeBytes:
        disk.free - Math.min(DISK_RESERVE_BYTES_MAX, Math.ceil(disk.total * DISK_RESERVE_SHARE)),
      diskFreeBytes: disk.free,
      diskBytes: disk.total,
      blobBytes: this.#init.blobs.bytes,
      grantedBytes,
    };
    return this.#room;
  }

  // ── Sweeps ─────────────────────────────────────────────────────────────────────────────────────────────────────

  sweep(sweep: Sweep, done: SweepDone): void {
    run(
      this.#alone(() => this.#sweep(sweep)),
      { done: errorFirst(done) },
    );
  }

  /** Reports whether each local blob is needed or pinned. */
  usages(done: (error: Error | undefined, standings?: readonly BlobUsage[]) => void): void {
    run(blobUsages(this.#init), { done: errorFirst(done) });
  }

  /** Like `usages`, but also names the owners. */
  usagesWithOwners(): Flow<readonly BlobUsage[] | Error> {
    return this.#alone(() => blobUsages(this.#init, 'blobOwners'));
  }

  /** Returns the retention status of a blob as shown to users. */
  retentionStatusOf(standing: BlobUsage): RetentionStatus {
    if (standing.blob.pinned) return 'pinned';
    if (isPinned(standing)) return 'live';
    return expiresAt(standing, this.times) > this.#init.context.ports.clock.wall()
      ? 'kept'
      : 'expired';
  }

  /** Runs sweeps one at a time, so that each sees the result of the previous one. */
  *#alone<T>(sweep: () => Flow<T>): Flow<T> {
    if (this.#sweeping) yield* wait((done) => this.#queue.push(done));
    this.#sweeping = true;
    const result = yield* sweep();
    const next = this.#queue.shift();
    this.#sweeping = next !== undefined;
    if (next !== undefined) this.#init.context.defer(next);
    return result;
  }

  *#sweep({ dryRun, bytes, isPartial = false }: Sweep): Flow<SweepReport | Error> {
    const { context, blobs } = this.#init;
    const { pinned } = blobs;
    const parts = yield* this.#dropParts(dryRun);
    context.init.probe?.sweeping?.(context.self);
    const standings = yield* blobUsages(this.#init);
    if (standings instanceof Error) return standings;
    const chosen = this.#choose(standings, bytes, parts.bytes, isPartial);
    const report = (removed: readonly Eviction[]): SweepReport => {
      const freed = removed.reduce((sum, { blob }) => sum + blob.size, parts.bytes);
      return { removed, bytes: freed, parts: parts.count, enough: freed >= bytes };
    };
    if (dryRun) return report(chosen);
    this.#expiryAt = this.#nextExpiry(standings);
    const done = report(yield* this.#remove(chosen, pinned));
    if (done.bytes > 0) this.#refused = undefined;
    // The freed space is for the results that did not fit.
    this.#excessLimit = Math.min(this.#excessLimit, blobs.bytes + this.#slack);
    // A streaming run would otherwise fill the log with a line for every item.
    const spent = new Set(standings.filter(isSpentFile).map(({ blob }) => blob));
    if (done.removed.length > 0 || done.parts > 0)
      context.note(
        done.parts === 0 &&
          done.removed.every(({ blob, why }) => why === 'expired' && spent.has(blob))
          ? 'debug'
          : 'info',
        'blobs-removed',
        `removed ${done.removed.length} unused blobs and ${done.parts} partial downloads, freeing ${sizeText(done.bytes)}`,
      );
    this.#warnOfLogs(done.removed, standings);
    return done;
  }

  #warnOfLogs(removed: readonly Eviction[], standings: readonly BlobUsage[]): void {
    const lasting = new Set(
      standings.filter(({ need }) => need?.lasting && !need.tree).map(({ blob }) => blob),
    );
    const count = removed.filter(({ blob }) => lasting.has(blob)).length;
    if (count > 0)
      this.#init.context.note(
        'warn',
        'retained-logs-evicted',
        `evicted ${formatCount(count, 'log')} of retained runs, because nothing else could free enough space; free disk space or raise --blob-quota`,
      );
  }

  /**
   * Selects the blobs to remove.
   * @param freed The part of `bytes` that has already been freed.
   */
  #choose(
    standings: readonly BlobUsage[],
    bytes: number,
    freed: number,
    isPartial: boolean,
  ): readonly Eviction[] {
    const { context } = this.#init;
    const judged = mutant(context.init, 'needs-ignored')
      ? standings.map((standing) => ({ ...standing, need: undefined }))
      : standings;
    return selectEvictions(judged, {
      now: context.ports.clock.wall(),
      ...this.times,
      bytes: Math.max(0, bytes - freed),
      slack: bytes > 0 && !isPartial ? this.#slack : 0,
      isPartial,
    });
  }

  /**
   * Removes the selected blobs, except those used since the selection. Stops if any blob is pinned
   * in the meantime, because the selection may then be wrong.
   * @param pinned The pin counter at the time of the selection.
   */
  *#remove(chosen: readonly Eviction[], pinned: number): Flow<readonly Eviction[]> {
    const { blobs, context } = this.#init;
    const removed: Eviction[] = [];
    for (const victim of chosen) {
      if (blobs.pinned !== pinned) break;
      const { cid, usedAt } = victim.blob;
      // The blob was used after it was selected, so leave it for the next sweep to evaluate.
      if (blobs.get(cid)?.usedAt !== usedAt) {
        yield* wait((done) => context.defer(done));
        continue;
      }
      const error = yield* wait<Error | undefined>((done) =>
        blobs.remove(cid, done, victim.why === 'expired'),
      );
      if (error === undefined) removed.push(victim);
      else
        context.note('warn', 'blob-not-removed', `${cid} could not be removed: ${error.message}`, {
          cid,
        });
    }
    return removed;
  }

  /** Returns when the next blob expires. Blobs that arrive later cannot expire sooner. */
  #nextExpiry(standings: readonly BlobUsage[]): number {
    const { context, retentionMs } = this.#init;
    const now = context.ports.clock.wall();
    let next = now + Math.min(retentionMs, EXPIRY_RECHECK_MS);
    for (const standing of standings) {
      const at = expiresAt(standing, this.times);
      if (at > now && !isPinned(standing)) next = Math.min(next, at);
    }
    return next;
  }

  /** Removes abandoned partial downloads, and returns their number and total size. */
  *#dropParts(dryRun: boolean): Flow<{ readonly count: number; readonly bytes: number }> {
    const { context, store, blobs } = this.#init;
    const parts = yield* attempt<readonly StoredPart[]>((done) => store.parts(done));
    const now = context.ports.clock.wall();
    const old = (parts instanceof Error ? [] : parts).filter(
      ({ cid, usedAt }) => !blobs.isWanted(cid) && usedAt + PART_KEPT_MS <= now,
    );
    if (!dryRun) for (const { cid } of old) store.dropPart(cid, () => undefined);
    return { count: old.length, bytes: old.reduce((sum, { size }) => sum + size, 0) };
  }
}
