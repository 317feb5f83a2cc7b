import { sizeText } from '../core/lib/size-text.ts';

/**
 * One folder on one disk. Reading is synchronous since it happens only before a node joins; writing is by callback, so
 * that the simulator can run it in virtual time without touching the microtask queue. An error given to `done` is
 * final: the caller ends the process (PROTOCOL §1), unless `isDiskFull` says that only room was missing.
 */
export interface Disk {
  /** Names of all files in the folder, sorted. */
  list(): string[];
  /** Reads a whole file. Throws if there is none of that name. */
  read(name: string): Uint8Array;
  /** Writes at this offset, and creates the file if it is missing. The bytes are not durable before `sync`. */
  writeAt(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void;
  /** Cuts the file to `length` bytes. Durable after `sync`. */
  truncate(name: string, length: number, done: DiskDone): void;
  /** Makes everything durable that was written to the file before. */
  sync(name: string, done: DiskDone): void;
  /** `writeAt` and `sync` of what it wrote: systems that do both at once take less time for it. */
  store(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void;
  /** Renames a file in one step, and replaces one that has the new name. Durable after `syncFolder`. */
  rename(from: string, to: string, done: DiskDone): void;
  /** Removes a file. Durable after `syncFolder`. */
  remove(name: string, done: DiskDone): void;
  /** Makes durable which files there are, by which names. */
  syncFolder(done: DiskDone): void;
  /** Tells how much room the file system has. */
  room(done: (error?: Error, room?: DiskRoom) => void): void;
}

export type DiskDone = (error?: Error) => void;

/** `store` of disks that cannot do both at once. */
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

/** Room on the file system, in bytes. */
export interface DiskRoom {
  readonly free: number;
  readonly total: number;
  /** How many more files it can hold, and how many in all. Missing if it has no such limit. */
  readonly inodes?: { readonly free: number; readonly total: number } | undefined;
}

/**
 * Whether a write was refused for lack of room: on the disk, in a quota, or in the largest file allowed. The disk
 * itself is well then.
 */
export function isDiskFull(error: Error): boolean {
  const { code } = error as Error & { readonly code?: unknown };
  return code === 'ENOSPC' || code === 'EDQUOT' || code === 'EFBIG';
}

/** Least free room, in bytes, with which a node takes modules. */
export const DISK_SHORT_BYTES = 64 * 1024 * 1024;
/** The fewest free inodes with which a node takes modules. */
const DISK_SHORT_INODES = 1000;
/** The same as a share of the whole disk, for small ones; the lower of the two counts. */
export const DISK_SHORT_SHARE = 0.05;

/**
 * Whether a disk is as good as full: the next file may not fit, even if the one that just failed has been removed.
 * @param margin how many times the minimum has to be free.
 */
export function isDiskShort(room: DiskRoom, margin = 1): boolean {
  const bytesMin = Math.min(DISK_SHORT_BYTES, room.total * DISK_SHORT_SHARE);
  return room.free < margin * bytesMin || lacksInodes(room, margin);
}

/** Describes what a full disk has left, such as "3 MiB free" or "out of inodes: 4 free". */
export function shortageText(room: DiskRoom): string {
  return lacksInodes(room, 2)
    ? `out of inodes: ${room.inodes?.free} free`
    : `${sizeText(Math.max(0, room.free))} free`;
}

function lacksInodes({ inodes }: DiskRoom, margin: number): boolean {
  if (inodes === undefined) return false;
  return inodes.free < margin * Math.min(DISK_SHORT_INODES, inodes.total * DISK_SHORT_SHARE);
}
