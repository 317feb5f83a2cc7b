/** Low-level file operations for the blob directory. */
import fs from 'node:fs';
import type { BlobDone } from '../../ports/blobs.ts';
import { needsSyncs } from '../disk/durability.ts';
import type { FileHandles } from '../disk/file-handles.ts';
import { SEAL } from './layout.ts';
import { replaceFile } from './replace-file.ts';

export function readAt(
  handles: FileHandles,
  name: string,
  offset: number,
  length: number,
  done: BlobDone<Uint8Array>,
): void {
  const buffer = Buffer.allocUnsafe(length);
  let read = 0;
  handles.use(
    name,
    false,
    (error) => (error === undefined ? done(undefined, buffer.subarray(0, read)) : done(error)),
    (fd, end) => {
      const more = (): void =>
        fs.read(fd, buffer, read, length - read, offset + read, (error, count) => {
          read += count ?? 0;
          if (error !== null || count === 0 || read === length) end(error);
          else more();
        });
      if (length === 0) end(null);
      else more();
    },
  );
}

/**
 * Moves `file` to `target` and makes it read-only. It also seals the file by setting its
 * modification time to `SEAL`.
 * @param sealed Whether the file was already sealed before it was hashed.
 */
export async function moveTo(target: string, file: string, sealed = false): Promise<void> {
  try {
    // Stored files are read-only, because modules may get them as hard links.
    fs.chmodSync(file, 0o400);
    if (!sealed) fs.utimesSync(file, new Date(), SEAL);
    // Only this call is worth a round trip to the thread pool, because it may delete a large file.
    await replaceFile(file, target);
  } catch (error) {
    // An earlier attempt may have moved the file and then been interrupted.
    if (codeOf(error as Error) !== 'ENOENT' || !fs.existsSync(target)) throw error;
  }
}

/**
 * Syncs a directory. This is skipped on Windows, which cannot sync directories but journals
 * renames.
 */
export async function syncDirectory(folder: string): Promise<void> {
  if (process.platform === 'win32' || !needsSyncs()) return;
  // Only the call that waits for the disk is worth a round trip to the thread pool.
  const fd = fs.openSync(folder, 'r');
  try {
    await promised((done) => fs.fsync(fd, (error) => done(error ?? undefined)));
  } finally {
    fs.closeSync(fd);
  }
}

/** Syncs a file or directory, and blocks until that is done. */
export function syncNow(file: string): void {
  const fd = fs.openSync(file, 'r');
  try {
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}

export function codeOf(error: Error): unknown {
  return (error as NodeJS.ErrnoException).code;
}

/** Adapts a call of the store to a promise. `promisify` would cost more than most such calls. */
export function promised<T = void>(begin: (done: BlobDone<T>) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    begin((error, value) => (error === undefined ? resolve(value as T) : reject(error))),
  );
}
