/**
 * Works out how much space a node's blobs have, from the last measurement of the disk and what has
 * happened since. It neither measures nor removes anything.
 */
import type { DiskSpace } from '../../ports/disk.ts';
import {
  AMPLE_SHARE,
  DISK_RESERVE_BYTES_MAX,
  DISK_RESERVE_SHARE,
  EXCESS_FACTOR_MAX,
  SLACK_BYTES_MAX,
  TIGHT_DISK_SHARE,
  UNRESERVED_BYTES_MAX,
} from './limits.ts';
import type { BlobQuota } from './quota.ts';
import type { BlobUsageInit } from './blob-usage.ts';

/** One measurement of the disk. */
export interface Room {
  /** When it was made, in monotonic ms. */
  readonly at: number;
  readonly quotaBytes: number;
  /** Free disk space, minus the reserve that blobs never use. */
  readonly freeBytes: number;
  readonly diskFreeBytes: number;
  readonly diskBytes: number;
  /** The size of all blobs at that time. */
  readonly blobBytes: number;
  /** The value of `grantedBytes` just before that time. */
  readonly grantedBytes: number;
}

type Stored = Pick<BlobUsageInit['blobs'], 'bytes' | 'fetches'>;

export class SpaceAccounts {
  readonly #quota: BlobQuota;
  readonly #blobs: Stored;
  readonly #reserved: { readonly bytes: number };
  /** Undefined until the first measurement, which all figures but `quotaBytes` require. */
  #room: Room | undefined;
  /** The total of all writes that were allowed. It never decreases. */
  #grantedBytes = 0;
  /**
   * While results exceed the quota or use the disk's reserve, the size to which the store may grow.
   * It leaves space for the lists and logs that their delivery needs. It is 0 otherwise.
   */
  #excessLimit = 0;

  /** @param reserved The space that running items may still write. */
  constructor(quota: BlobQuota, blobs: Stored, reserved: { readonly bytes: number }) {
    this.#quota = quota;
    this.#blobs = blobs;
    this.#reserved = reserved;
  }

  get room(): Room | undefined {
    return this.#room;
  }

  get grantedBytes(): number {
    return this.#grantedBytes;
  }

  /** The quota in bytes, or Infinity until the disk has been measured. */
  get quotaBytes(): number {
    return this.#room?.quotaBytes ?? Infinity;
  }

  /** The free space at the last measurement, including the part that blobs never use. */
  get diskFreeBytes(): number {
    return this.#room!.diskFreeBytes;
  }

  /** A refusal by a small quota on a large disk is no sign that other writes may have failed. */
  get isDiskTight(): boolean {
    const { diskFreeBytes, diskBytes } = this.#room!;
    return diskFreeBytes <= TIGHT_DISK_SHARE * diskBytes;
  }

  /** How many bytes an eviction frees beyond those that are needed. */
  get slack(): number {
    return Math.min(SLACK_BYTES_MAX, (this.#room?.quotaBytes ?? 0) / 20);
  }

  /** Whether results that did not fit have been let in. */
  get hasExcess(): boolean {
    return this.#excessLimit > 0;
  }

  /** The bytes by which the blobs exceed the quota or use the disk's reserve; negative if less. */
  get excessBytes(): number {
    const { size, left } = this.#incoming();
    return Math.max(this.#blobs.bytes + size - this.#room!.quotaBytes, left - this.#freeBytes);
  }

  /** The disk space that a further execution could use, without evicting. It can be negative. */
  get workBytes(): number {
    return this.#freeBytes - this.#incoming().left - this.#reserved.bytes;
  }

  /** @param grantedBytes The value of `grantedBytes` when the measurement began. */
  measured(at: number, disk: DiskSpace, grantedBytes: number): Room {
    const quota = this.#quota;
    this.#room = {
      at,
      quotaBytes: 'bytes' in quota ? quota.bytes : Math.floor(disk.total * quota.share),
      freeBytes:
        disk.free - Math.min(DISK_RESERVE_BYTES_MAX, Math.ceil(disk.total * DISK_RESERVE_SHARE)),
      diskFreeBytes: disk.free,
      diskBytes: disk.total,
      blobBytes: this.#blobs.bytes,
      grantedBytes,
    };
    return this.#room;
  }

  /** Counts a write that was allowed, and that the last measurement may not include. */
  grant(bytes: number): void {
    this.#grantedBytes += bytes;
  }

  /** Lets the store grow by `bytes` beyond its quota, unless their result could never fit. */
  allowExcess(bytes: number, resultBytes: number): boolean {
    const storedBytes = this.#blobs.bytes + bytes;
    if (resultBytes > this.quotaBytes || storedBytes > EXCESS_FACTOR_MAX * this.quotaBytes)
      return false;
    this.#excessLimit = Math.max(this.#excessLimit, storedBytes + this.slack);
    return true;
  }

  /** Counts the space that a sweep has freed towards the results that did not fit. */
  swept(): void {
    this.#excessLimit = Math.min(this.#excessLimit, this.#blobs.bytes + this.slack);
  }

  endExcess(): void {
    this.#excessLimit = 0;
  }

  /** Whether this much more is so little that it needs no measurement. */
  isAmple(bytes: number): boolean {
    if (this.#room === undefined || this.hasExcess) return false;
    return bytes + this.#reserved.bytes <= AMPLE_SHARE * Math.max(0, this.#freeBytes);
  }

  /**
   * Returns how many bytes must be freed; 0 or less if there is enough space.
   * @param written The bytes of the same blob that are already on disk.
   */
  missing(bytes: number, written: number): number {
    const { size, left } = this.#incoming();
    const room = this.#room!;
    const quotaBytes = Math.max(room.quotaBytes, this.#excessLimit);
    // A file that is already on the disk takes nothing from the running items, and a list little.
    const isSmall = bytes + written <= Math.min(UNRESERVED_BYTES_MAX, this.slack);
    const reserved = bytes === 0 || isSmall ? 0 : this.#reserved.bytes;
    // Results may have used the disk's reserve. Half of it then serves small files.
    const lent = isSmall && this.hasExcess ? (room.diskFreeBytes - room.freeBytes) / 2 : 0;
    return Math.max(
      this.#blobs.bytes + size + written + bytes - quotaBytes,
      bytes + left + reserved - this.#freeBytes - lent,
    );
  }

  /** The last measurement of the free space, less what has been written since. */
  get #freeBytes(): number {
    const { freeBytes, blobBytes, grantedBytes } = this.#room!;
    const storedBytes = this.#blobs.bytes - blobBytes;
    return freeBytes - Math.max(0, storedBytes, this.#grantedBytes - grantedBytes);
  }

  /** Returns the size of the blobs that are being fetched, and how much of it has yet to arrive. */
  #incoming(): { readonly size: number; readonly left: number } {
    let size = 0;
    let left = 0;
    for (const { room: given } of this.#blobs.fetches()) {
      size += given.size;
      left += given.left;
    }
    return { size, left };
  }
}
