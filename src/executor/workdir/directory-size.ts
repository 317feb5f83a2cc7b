/**
 * Measures the disk usage of a directory. It counts blocks rather than lengths, because holes in
 * sparse files use no space.
 */
import { lstat, opendir } from 'node:fs/promises';
import { join } from 'node:path';

/** Measuring stops after this many entries, so the size of a larger directory is a lower bound. */
export const SIZED_FILES_MAX = 100_000;
/** The unit of `blocks` in `stat`, regardless of the file system's block size. */
const BLOCK_BYTES = 512;

/**
 * Returns the disk usage in bytes. Entries that disappear during the walk count as zero.
 * @param files With `own`, so do files that have other hard links.
 */
export async function directorySize(folder: string, files: 'all' | 'own' = 'all'): Promise<number> {
  const waiting = [folder];
  let [bytes, looked] = [0, 0];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    try {
      for await (const entry of await opendir(next)) {
        if (++looked > SIZED_FILES_MAX) return bytes;
        const path = join(next, entry.name);
        if (entry.isDirectory()) {
          waiting.push(path);
          continue;
        }
        const { blocks, nlink } = await lstat(path);
        if (files === 'all' || nlink === 1) bytes += blocks * BLOCK_BYTES;
      }
    } catch {
      // The directory or one of its files has been removed.
    }
  }
  return bytes;
}
