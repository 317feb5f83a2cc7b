/** Converts the result of `statfs` into the free capacity that nodes act on. */
import type { StatsFs } from 'node:fs';
import type { DiskSpace } from '../../ports/disk.ts';

/** File systems without a fixed number of inodes report a total of 0. */
export function diskSpaceFromStatfs({ bavail, blocks, bsize, files, ffree }: StatsFs): DiskSpace {
  const bytes = { free: bavail * bsize, total: blocks * bsize };
  return files > 0 ? { ...bytes, inodes: { free: ffree, total: files } } : bytes;
}
