/**
 * Keeps a node's blobs within their quota, and makes space for new blobs and executions. It measures
 * the disk for `SpaceAccounts`, and has `Sweeper` free what these say is missing.
 */
import { formatCount } from '../../core/text/count.ts';
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';
import { refusedSpaceText, type DiskSpace } from '../../ports/disk.ts';
import { run, wait, type Flow } from '../flow.ts';
import {
  CAPACITY_REMEMBERED_MS,
  DISK_FULL_BACKOFF_MS,
  DISK_SPACE_TTL_MS,
  SWEEP_EVERY_MS,
  UNRESERVED_BYTES_MAX,
} from './limits.ts';
import type { BlobQuota } from './quota.ts';
import { RecentMaximum } from './recent-maximum.ts';
import { ReservedSpace } from './reserved-space.ts';
import type { Fence } from '../../core/lib/ids.ts';
import { type Sweep, type SweeperInit, type SweepReport, Sweeper } from './sweeper.ts';
import { type Room, SpaceAccounts } from './space-accounts.ts';

export interface HousekeeperInit extends SweeperInit {
  readonly quota: BlobQuota;
}

/** How much more a node could store. */
export interface BlobCapacity {
  /** The free space within the quota, and what could be evicted. */
  readonly bytes: number;
  readonly quotaBytes: number;
}

export class Housekeeper {
  readonly reserved: ReservedSpace;
  readonly accounts: SpaceAccounts;
  readonly sweeper: Sweeper;
  /** Called when a result was stored although it did not fit. */
  onExcess: (() => void) | undefined;
  readonly #init: HousekeeperInit;
  /** The last time at which a blob did not fit, in monotonic ms. */
  #fullAt = -Infinity;
  /** The last time at which the disk really refused a write, in monotonic ms. */
  #writeFailedAt = -Infinity;
  /** When a result was last let in beyond the quota, in monotonic ms. It arrives in the store a moment later. */
  #excessAt = -Infinity;
  /** The number of files that are on the disk and wait for an eviction, which may fail. */
  #filesWaiting = 0;
  /** How often abandoned downloads have been removed for lack of space. */
  #drops = 0;
  readonly #recentCapacity = new RecentMaximum(CAPACITY_REMEMBERED_MS);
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
    this.accounts = new SpaceAccounts(init.quota, init.blobs, this.reserved);
    this.sweeper = new Sweeper(init, {
      slack: () => this.accounts.slack,
      swept: (bytes) => {
        if (bytes > 0) this.#refused = undefined;
        this.accounts.swept();
      },
    });
    init.blobs.room = {
      make: (bytes, written, done) => this.makeRoom(bytes, written, done),
      squeeze: (bytes, done) => this.#squeeze(bytes, done),
      spare: (done) => run(this.#spare(), { done }),
    };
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
    yield* this.#lookAtRoom();
    const bytes = Math.max(0, this.accounts.excessBytes);
    if (bytes > 0 || this.sweeper.isDue)
      yield* this.sweeper.alone(() => this.sweeper.remove({ dryRun: false, bytes }));
    else yield* this.sweeper.dropParts(false);
  }

  /**
   * Calls back once there is space for `bytes` more bytes, evicting blobs if necessary.
   * @param written The bytes of the same blob that are already on disk.
   * @param done Receives BLOB_DISK_FULL if not enough space can be freed.
   */
  makeRoom(bytes: number, written: number, done: (error?: SkeinError) => void): void {
    run(this.#makeRoom(bytes, written), {
      done: (error) => {
        if (error === undefined) this.accounts.grant(bytes);
        else if (this.accounts.isDiskTight) this.#fullAt = this.#init.context.now();
        done(error);
      },
    });
  }

  *#makeRoom(bytes: number, written: number): Flow<SkeinError | undefined> {
    const now = this.#init.context.now();
    const isKnown =
      this.accounts.room !== undefined && now - this.accounts.room.at < DISK_SPACE_TTL_MS;
    if (isKnown && this.accounts.missing(bytes, written) <= 0) return undefined;
    const size = bytes + written;
    if (this.#refused !== undefined && now < this.#refused.until && size >= this.#refused.bytes)
      return this.#refused.error;
    yield* this.#lookAtRoom();
    if (this.accounts.missing(bytes, written) > 0 && this.reserved.bytes > 0)
      yield* this.#lookAtWork();
    if (this.accounts.missing(bytes, written) <= 0) return undefined;
    if (bytes === 0) this.#filesWaiting++;
    const error = yield* this.sweeper.alone(() => this.#freeRoom(bytes, written));
    if (bytes === 0) this.#filesWaiting--;
    return error;
  }

  /**
   * Lets a result into the store that `makeRoom` has refused. It is already on the disk, and deleting
   * it would throw finished work away. No further item starts until it fits (`excessRefusal`).
   * @param resultBytes The size of the whole result. One that could never fit stays refused.
   */
  keepResult(bytes: number, resultBytes: number): boolean {
    if (!this.accounts.allowExcess(bytes, resultBytes)) return false;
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

  /** Whether this much more is so little that it needs no measurement. */
  isAmple(bytes: number): boolean {
    return this.#filesWaiting === 0 && this.accounts.isAmple(bytes);
  }

  /** Measures `workBytes`, and evicts if that makes it reach what is wanted. */
  *freeForWork(wanted: () => number, mayEvict = true): Flow {
    const missing = (): number =>
      Math.max(
        wanted() - this.accounts.workBytes,
        this.accounts.hasExcess ? this.accounts.excessBytes : 0,
      );
    yield* this.#filesWaiting > 0
      ? this.sweeper.alone(() => this.#lookAtRoom())
      : this.#lookAtRoom();
    if (missing() > 0) yield* this.#lookAtWork();
    if (missing() > 0 && mayEvict) yield* this.sweeper.alone(() => this.#evict(missing, wanted));
    const isStored = this.#init.context.now() - this.#excessAt > DISK_SPACE_TTL_MS;
    if (isStored && this.accounts.excessBytes <= 0) this.accounts.endExcess();
  }

  /** Returns why a result of this size must not be made while earlier ones do not fit, or ''. */
  excessRefusal(resultBytes: number): string {
    if (
      !this.accounts.hasExcess ||
      resultBytes === 0 ||
      this.accounts.excessBytes + resultBytes <= 0
    )
      return '';
    // Below the raised limit, only the slack is free. The rest is for results that are arriving.
    if (resultBytes <= this.accounts.slack && this.accounts.missing(resultBytes, 0) <= 0) return '';
    return this.#noRoom('another result', undefined).message;
  }

  /**
   * Frees what is missing, and measures the disk. Abandoned downloads are the last resort, and no
   * part of the eviction, because they count towards no quota.
   * @param diskBytes The space that is wanted on the disk.
   * @returns The result of the last sweep, if there was one.
   */
  *#evict(missing: () => number, diskBytes: () => number): Flow<SweepReport | Error | undefined> {
    if (missing() <= 0) return undefined;
    const report = yield* this.sweeper.remove({ dryRun: false, bytes: missing() });
    yield* this.#lookAtRoom();
    const isDiskShort = missing() > 0 && diskBytes() > this.accounts.workBytes;
    if (report instanceof Error || !isDiskShort) return report;
    return (yield* this.#dropAbandoned()) ? yield* this.#evict(missing, diskBytes) : report;
  }

  /**
   * Frees space after a write has found the disk full. Several writes may fail together, so the
   * downloads that were removed for another one count too.
   * @returns Whether an eviction has freed `enoughBytes`, or abandoned downloads were removed.
   */
  *#relieve(sweep: Sweep, enoughBytes: number): Flow<boolean> {
    const drops = this.#drops;
    const report = yield* this.sweeper.alone(() => this.sweeper.remove(sweep));
    if (report instanceof Error) return false;
    if (report.bytes >= enoughBytes) return true;
    yield* this.sweeper.alone(() => this.#dropAbandoned());
    return this.#drops > drops;
  }

  /** Removes all abandoned downloads, and returns whether there were any. */
  *#dropAbandoned(): Flow<boolean> {
    const { count, bytes } = yield* this.sweeper.dropParts(false, 'all');
    if (count === 0) return false;
    this.#drops++;
    const text = `removed ${formatCount(count, 'partial download')} for lack of disk space, freeing ${sizeText(bytes)}`;
    this.#init.context.note('info', 'blobs-removed', text);
    this.#refused = undefined;
    yield* this.#lookAtRoom();
    return true;
  }

  *#lookAtWork(): Flow {
    yield* this.reserved.measure(() => this.#lookAtRoom());
  }

  *#freeRoom(bytes: number, written: number): Flow<SkeinError | undefined> {
    const missing = (): number => this.accounts.missing(bytes, written);
    const report = yield* this.#evict(missing, () => bytes);
    if (report === undefined || missing() <= 0) return undefined;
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
    const { quotaBytes } = this.accounts.room!;
    // Beside results that do not fit, only small files do.
    const freeBytes = Math.min(
      -this.accounts.missing(0, 0),
      Math.max(-this.accounts.excessBytes, UNRESERVED_BYTES_MAX),
    );
    if (this.accounts.missing(wanted, 0) <= 0) return { bytes: freeBytes, quotaBytes };
    const report = yield* this.sweeper.alone(() =>
      this.sweeper.remove({ dryRun: true, bytes: Infinity, isPartial: true }),
    );
    const evictable = report instanceof Error ? 0 : report.bytes;
    return { bytes: Math.max(0, freeBytes, evictable - this.accounts.excessBytes), quotaBytes };
  }

  /**
   * Evicts old blobs after an execution has filled the disk. Its files are gone by now, so the free
   * space is what it had written. As much again is freed, which doubles with each failure.
   * @returns Whether that has made a difference.
   */
  *evictForExecution(): Flow<boolean> {
    yield* this.#lookAtRoom();
    const bytes = Math.max(this.accounts.room!.diskFreeBytes, this.accounts.slack);
    const enoughBytes = Math.min(bytes, this.accounts.slack);
    return yield* this.#relieve({ dryRun: false, bytes, isPartial: true }, enoughBytes);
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

  /** The most space that blobs could have used lately, whatever has filled the disk since. */
  get recentCapacity(): number {
    return this.#recentCapacity.value;
  }

  /**
   * Returns how many bytes are available for restoring second copies (repairs). The extra space
   * that an eviction frees (`slack`) is excluded, so repairs neither trigger an eviction nor
   * refetch the blobs that were just evicted.
   */
  *#spare(): Flow<number> {
    yield* this.#lookAtRoom();
    return Math.max(
      0,
      Math.min(-this.accounts.excessBytes, this.accounts.workBytes) - this.accounts.slack,
    );
  }

  /**
   * Frees space after a write failed with a full disk, regardless of the reported free space.
   * @param done Receives whether anything was freed.
   */
  #squeeze(bytes: number, done: (freed: boolean) => void): void {
    this.writeFailed();
    run(this.#relieve({ dryRun: false, bytes }, 1), { done });
  }

  #noRoom(what: string, cause: Error | undefined): SkeinError {
    const { blobs, quota } = this.#init;
    const { quotaBytes = 0, freeBytes = 0 } = this.accounts.room ?? {};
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

  *#lookAtRoom(): Flow {
    const { at, quotaBytes, freeBytes } = yield* this.#measure();
    this.#recentCapacity.add(at, Math.min(quotaBytes, this.#init.blobs.bytes + freeBytes));
  }

  /** Measures the free disk space. The flow is never resumed if the node has stopped. */
  *#measure(): Flow<Room> {
    const { context, store } = this.#init;
    const { grantedBytes } = this.accounts;
    const disk = yield* wait<DiskSpace>((done) =>
      store.diskSpace((error, room) => {
        // If the query fails, assume unlimited space: the disk will reject writes that do not fit.
        const unknown = { free: Infinity, total: Infinity };
        if (!context.stopped) done(error === undefined && room !== undefined ? room : unknown);
      }),
    );
    return this.accounts.measured(context.now(), disk, grantedBytes);
  }
}
