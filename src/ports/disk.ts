import { systemErrorName } from '../core/lib/system-error.ts';
import { sizeText } from '../core/text/size.ts';

/**
 * The port for one directory on one disk. Reads are synchronous because they only happen before a
 * node joins. Writes use callbacks, so that the simulator can run them in virtual time without the
 * microtask queue. The caller treats any write error as fatal and ends the process, except for a
 * full disk (`isDiskFull`).
 */
export interface Disk {
  /** Returns the sorted names of all files in the directory. */
  list(): string[];
  /** Reads a whole file. Throws if it does not exist. */
  read(name: string): Uint8Array;
  /**
   * Writes at `offset`, creating the file if it is missing. The bytes are not durable until `sync`.
   */
  writeAt(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void;
  /** Truncates the file to `length` bytes. The change is durable after `sync`. */
  truncate(name: string, length: number, done: DiskDone): void;
  /** Makes all earlier writes to the file durable. */
  sync(name: string, done: DiskDone): void;
  /**
   * Combines `writeAt` with a sync of the written bytes, which is faster on systems that do both in
   * one call.
   */
  store(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void;
  /**
   * Renames a file atomically, replacing any file with the new name. The change is durable after
   * `syncFolder`.
   */
  rename(from: string, to: string, done: DiskDone): void;
  /** Removes a file. Durable after `syncFolder`. */
  remove(name: string, done: DiskDone): void;
  /** Syncs the directory, which makes created, renamed and removed file names durable. */
  syncFolder(done: DiskDone): void;
  /** Reports the free and total space of the file system. */
  space(done: (error?: Error, room?: DiskSpace) => void): void;
}

export type DiskDone = (error?: Error) => void;

/** Implements `store` as a write followed by a sync, for disks that cannot do both at once. */
export function storeInSteps(
  disk: Pick<Disk, 'writeAt' | 'sync'>,
  name: string,
  offset: number,
  bytes: Uint8Array,
  done: DiskDone,
): void {
  disk.writeAt(name, offset, bytes, (error) =>
    error === undefined ? disk.sync(name, done) : done(error),
  );
}

/** Free and total space of a file system, in bytes. */
export interface DiskSpace {
  readonly free: number;
  readonly total: number;
  /** Free and total inodes. Absent if the file system has no inode limit. */
  readonly inodes?: { readonly free: number; readonly total: number } | undefined;
}

/**
 * Whether a write failed because of a full disk, an exceeded quota or the file size limit. These
 * errors do not indicate a faulty disk.
 */
export function isDiskFull(error: Error): boolean {
  return ['ENOSPC', 'EDQUOT', 'EFBIG'].includes(systemErrorName(error));
}

/** Free space does not show a quota of the file system, so the node must be told of it. */
export const QUOTA_ADVICE = 'set --blob-quota below that quota';

/** Whether a write failed because of a quota of the file system, whatever space is free. */
export function isOverQuota(error: unknown): boolean {
  return systemErrorName(error) === 'EDQUOT';
}

/** Says why a node could not store a blob, for an error that `isDiskFull` accepts. */
export function fullStoreText(error: unknown): string {
  return isOverQuota(error)
    ? `the disk quota of the node's data directory is exceeded; ${QUOTA_ADVICE}`
    : 'not enough disk space';
}

/** The minimum free space, in bytes, that a node needs to accept modules. */
export const DISK_LOW_BYTES = 64 * 1024 * 1024;
/** The minimum number of free inodes that a node needs to accept modules. */
const DISK_SHORT_INODES = 1000;
/** On small disks, the required free space and inodes are capped at this fraction of the total. */
export const DISK_LOW_FRACTION = 0.05;

/**
 * Whether a disk is nearly full. On such a disk, the next file may not fit even after the
 * remains of a failed write are deleted.
 * @param margin A multiplier for the minimum free space.
 */
export function isDiskLow(room: DiskSpace, margin = 1): boolean {
  const bytesMin = Math.min(DISK_LOW_BYTES, room.total * DISK_LOW_FRACTION);
  return room.free < margin * bytesMin || lacksInodes(room, margin);
}

/** File systems refuse writes somewhat before the last block is used, so less than this is full. */
export const FULL_DISK_BYTES = 1024 * 1024;
/** On small disks, that size is capped at this fraction of the total. */
const FULL_DISK_FRACTION = 0.005;
/** Deleting a file frees its size, and at most a few blocks more or less. */
const FREED_ERROR_BYTES = 32 * 1024;

/**
 * Whether writes to a disk fail, which is far stricter than `isDiskLow`.
 * @param freedBytes The size of a file that was just deleted. The disk was full before that if
 * exactly as much is free now.
 */
export function wasDiskFull({ free, total, inodes }: DiskSpace, freedBytes = 0): boolean {
  const margin = Math.min(FULL_DISK_BYTES, total * FULL_DISK_FRACTION);
  const wasAllFreed = Math.abs(free - freedBytes) < Math.min(margin, FREED_ERROR_BYTES);
  return free < margin || wasAllFreed || inodes?.free === 0;
}

/** Describes the space left on a full disk, such as "3 MiB free" or "out of inodes: 4 free". */
export function shortageText(room: DiskSpace): string {
  return lacksInodes(room, 2)
    ? `out of inodes: ${room.inodes?.free} free`
    : `${sizeText(Math.max(0, room.free))} free`;
}

function lacksInodes({ inodes }: DiskSpace, margin: number): boolean {
  if (inodes === undefined) return false;
  return inodes.free < margin * Math.min(DISK_SHORT_INODES, inodes.total * DISK_LOW_FRACTION);
}

/** Says that an execution has failed while the disk of its working directory was full. */
export function fullWorkDiskText(directory: string, room: DiskSpace): string {
  return `the disk of ${directory} is full (${shortageText(room)})`;
}

/** Like `fullWorkDiskText`, for a disk that has free space but refuses writes. */
export function exceededQuotaText(directory: string): string {
  return `the disk quota for ${directory} is exceeded (EDQUOT)`;
}

/** Follows either text if the module has succeeded. */
export const DOUBTFUL_FILES = 'the files that the module wrote may be incomplete';

/** Says that the blob store has refused this much, such as "4 GiB". */
export function refusedSpaceText(size: string): string {
  return `not enough space for ${size}`;
}

/** Begins the message for an item that needs more than a node has, even without other items. */
export const OVERSIZED_ITEM = refusedSpaceText('this item');

/**
 * Tells from the message of NODE_EXHAUSTED whether a node lacked disk space, and where. The errors
 * of executions cross two processes with only a code and a message.
 */
export function spaceShortageOf(message: string): 'work' | 'store' | undefined {
  if (message.includes(refusedSpaceText(''))) return 'store';
  const isFull = /^the disk of (?!the temporary directory ).* is full \(\d/.test(message);
  return isFull || /\((?:ENOSPC|EDQUOT)\)/.test(message) ? 'work' : undefined;
}

/** Whether a program has printed the C library's text for ENOSPC or EDQUOT, as most do. */
export function reportsNoSpace(printed: string): boolean {
  return /no space left on device|dis[ck] quota exceeded/i.test(printed);
}
