/** Syncs the results that `skein exec` has placed, with their directories. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { promisify } from 'node:util';
import { inParallel } from '../../../../io/in-parallel.ts';
import { upwardsFrom } from '../inputs/sent-tree.ts';

/** The user has removed or locked the file since, or its file system has no way to sync it. */
const UNSYNCABLE = new Set([
  'ENOENT',
  'ENOTDIR',
  'EACCES',
  'EPERM',
  'EISDIR',
  'EINVAL',
  'ENOTSUP',
  'EROFS',
]);

export class DurablePaths {
  readonly #unsynced = new Set<string>();
  /** The directories whose own entries are synced. */
  readonly #known = new Set<string>();
  #syncing: Promise<void> = Promise.resolve();

  add(file: string): void {
    this.#unsynced.add(file);
  }

  /** Resolves when all files that were added so far are durable. After one failure it always rejects. */
  sync(): Promise<void> {
    return (this.#syncing = this.#syncing.then(() => this.#syncAdded()));
  }

  async #syncAdded(): Promise<void> {
    const paths = new Set(this.#unsynced);
    for (const file of this.#unsynced)
      for (const directory of upwardsFrom(path.dirname(file))) {
        paths.add(directory);
        if (this.#known.has(directory)) break;
        this.#known.add(directory);
      }
    this.#unsynced.clear();
    await inParallel([...paths], syncPath);
  }
}

export async function syncPath(file: string): Promise<void> {
  let descriptor: number | undefined;
  try {
    // A symlink is part of its directory. Windows syncs only what is open for writing.
    if (fs.lstatSync(file).isSymbolicLink() && !fs.statSync(file).isDirectory()) return;
    descriptor = fs.openSync(file, process.platform === 'win32' ? 'r+' : 'r');
    await syncDescriptor(descriptor);
  } catch (error) {
    if (!UNSYNCABLE.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
  } finally {
    if (descriptor !== undefined) fs.closeSync(descriptor);
  }
}

export async function syncDescriptor(descriptor: number): Promise<void> {
  await promisify(fs.fsync)(descriptor).catch((error: NodeJS.ErrnoException) => {
    if (!UNSYNCABLE.has(error.code ?? '')) throw error;
  });
}
