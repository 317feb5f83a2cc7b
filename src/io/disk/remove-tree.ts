/**
 * Deletes directories that modules created. Package managers leave read-only directories, which
 * must be made writable first.
 */
import { chmod, readdir, rm } from 'node:fs/promises';
import path from 'node:path';

/**
 * Deletes a directory recursively, including read-only subdirectories. Throws file system errors.
 */
export async function removeTree(folder: string): Promise<void> {
  try {
    await rm(folder, { recursive: true, force: true, maxRetries: 2 });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EACCES' && code !== 'EPERM' && code !== 'ENOTEMPTY') throw error;
    await open(folder);
    await rm(folder, { recursive: true, force: true, maxRetries: 2 });
  }
}

async function open(folder: string): Promise<void> {
  try {
    await chmod(folder, 0o700);
    for (const entry of await readdir(folder, { withFileTypes: true }))
      if (entry.isDirectory()) await open(path.join(folder, entry.name));
  } catch (error) {
    // A recursive `rm` that has failed is still deleting other subdirectories.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}
