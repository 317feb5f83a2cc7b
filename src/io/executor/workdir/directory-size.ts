/** How much of the disk a folder takes: blocks, not lengths, since a hole takes none. */
import { lstat, opendir } from 'node:fs/promises';
import { join } from 'node:path';

/** Files and folders that are looked at; of more it is enough to know that these are there. */
export const SIZED_FILES_MAX = 100_000;
/** Of `stat`, whatever the file system's own are. */
const BLOCK_BYTES = 512;

/** What goes away meanwhile counts as nothing. */
export async function folderSize(folder: string): Promise<number> {
  const waiting = [folder];
  let [bytes, looked] = [0, 0];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    try {
      for await (const entry of await opendir(next)) {
        if (++looked > SIZED_FILES_MAX) return bytes;
        const path = join(next, entry.name);
        if (entry.isDirectory()) waiting.push(path);
        else bytes += (await lstat(path)).blocks * BLOCK_BYTES;
      }
    } catch {
      // It went away.
    }
  }
  return bytes;
}
