/** Measures the free capacity that nodes act on. */
import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync, type StatsFs } from 'node:fs';
import { FULL_DISK_BYTES, type DiskSpace } from '../../ports/disk.ts';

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

/** It is random, because a file system may store zeros without using any space. */
let testContent: Uint8Array | undefined;

/** Writes and deletes a new file. Only this finds a quota that `statfs` omits. Throws system errors. */
export function testWrite(file: string): void {
  try {
    writeFileSync(file, (testContent ??= randomBytes(FULL_DISK_BYTES)), { flag: 'wx' });
  } finally {
    rmSync(file, { force: true });
  }
}
