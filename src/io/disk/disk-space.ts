/** Converts the result of `statfs` into the free capacity that nodes act on. */
import type { StatsFs } from 'node:fs';
import type { DiskSpace } from '../../ports/disk.ts';

/** Older versions of Node.js do not report `frsize`. */
type Stats = Omit<StatsFs, 'frsize'> & { readonly frsize?: number };

/** File systems without a fixed number of inodes report a total of 0. */
export function diskSpaceFromStatfs({
  bavail,
  blocks,
  bsize,
  frsize = 0,
  files,
  ffree,
}: Stats): DiskSpace {
  // Blocks are counted in `frsize`. `bsize` is the transfer size, 256 times as large on virtiofs.
  const blockBytes = frsize > 0 ? frsize : bsize;
  // Some network file systems report exbibytes, which messages could not carry.
  const bytesOf = (count: number): number => Math.min(count * blockBytes, Number.MAX_SAFE_INTEGER);
  const bytes = { free: bytesOf(bavail), total: bytesOf(blocks) };
  return files > 0 ? { ...bytes, inodes: { free: ffree, total: files } } : bytes;
}
