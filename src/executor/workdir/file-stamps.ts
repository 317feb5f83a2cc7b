/**
 * Detects changes to files without reading them. A module can preserve a file's size and
 * modification time, but not its change time (ctime).
 */
import { lstatSync, statfsSync, statSync, utimesSync, type Stats } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';

export type Stamp = Pick<Stats, 'ctimeMs' | 'mtimeMs' | 'ino' | 'size' | 'mode'>;

/** The number of files that are examined per turn of the event loop. */
export const STAMPS_PER_TURN = 500;
/** The longest wait for a tick of the file system's clock. Linux ticks at least every 10 ms. */
export const TICK_MS_MAX = 20;

/**
 * The `statfs` types of ext4, XFS, Btrfs, F2FS and overlayfs. They update a file's ctime on every
 * change. Others may not: tmpfs misses writes through `mmap`, and NFS caches attributes.
 */
const RELIABLE_FILE_SYSTEMS = new Set([0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x794c7630]);

/** Whether every change to a file shows in its stamp on the file system of `folder`. */
export function hasReliableStamps(folder: string): boolean {
  return process.platform === 'linux' && RELIABLE_FILE_SYSTEMS.has(statfsSync(folder).type);
}

/** Returns undefined if the file does not exist. It does not follow a symlink. */
export function readStamp(file: string): Stamp | undefined {
  const stats = lstatSync(file, { throwIfNoEntry: false });
  if (stats === undefined) return undefined;
  const { ctimeMs, mtimeMs, ino, size, mode } = stats;
  return { ctimeMs, mtimeMs, ino, size, mode };
}

/** Whether both stamps exist and are equal. */
export function isSameStamp(a: Stamp | undefined, b: Stamp | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  return (
    a.ctimeMs === b.ctimeMs &&
    a.mtimeMs === b.mtimeMs &&
    a.ino === b.ino &&
    a.size === b.size &&
    a.mode === b.mode
  );
}

/**
 * Waits until the file system's clock is later than `timeMs`, and returns its time. That clock
 * advances in ticks, and a change within the tick of a stamp would not show in the stamp.
 * @param probe A directory on the file system. Its timestamps are overwritten.
 * @param waitMsMax After this long, the time is returned even if it is not later.
 */
export async function fileTimeAfter(
  probe: string,
  timeMs: number,
  waitMsMax: number,
): Promise<number> {
  const end = performance.now() + waitMsMax;
  for (;;) {
    const isLast = performance.now() >= end;
    utimesSync(probe, new Date(), new Date());
    const { ctimeMs } = statSync(probe);
    if (ctimeMs > timeMs || isLast) return ctimeMs;
    await setTimeout(1);
  }
}
