/**
 * Copies small blobs synchronously, which avoids a round trip to the thread pool per call. Use it
 * on a worker thread or for few files.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { isSealed, isUnsynced } from '../../io/blobs/layout.ts';
import { secondsOf } from '../../io/file-metadata.ts';
import type { PlacedFile } from '../shared/messages.ts';

/**
 * Only files up to this size are copied here. Larger files are copied by `Placer`, which keeps
 * sparse files sparse and can clone blocks.
 */
export const COPIED_BYTES_MAX = 128 * 1024;

/** The number of files that the main thread copies per turn of its event loop. */
export const FILES_PER_TURN = 50;

const buffer = Buffer.allocUnsafeSlow(COPIED_BYTES_MAX);

/**
 * Copies the small files among `files`, and returns those that were too large or failed to copy.
 * The caller passes these to `Placer`, which reports any error.
 */
export function copySmall(root: string, files: readonly PlacedFile[]): PlacedFile[] {
  return files.filter((file) => !copyIfSmall(file, join(root, file.path)));
}

/** Returns whether the file was copied. A failed copy leaves nothing at `target`. */
export function copyIfSmall(file: PlacedFile, target: string): boolean {
  try {
    return copy(file, target);
  } catch {
    fs.rmSync(target, { force: true });
    return false;
  }
}

/** Returns whether the file was copied. */
function copy({ source, executable, marks }: PlacedFile, target: string): boolean {
  const fd = fs.openSync(source, 'r');
  try {
    const stats = fs.fstatSync(fd);
    if (stats.size > COPIED_BYTES_MAX || !(isSealed(stats) || isUnsynced(stats))) return false;
    const filled = fs.readSync(fd, buffer, 0, stats.size, 0);
    if (filled !== stats.size) return false;
    writeNew(target, filled, marks?.mode ?? (executable ? 0o755 : 0o644), marks?.changedUs);
    return true;
  } finally {
    fs.closeSync(fd);
  }
}

function writeNew(
  target: string,
  length: number,
  mode: number,
  changedUs: number | undefined,
): void {
  const fd = fs.openSync(target, 'wx', 0o600);
  try {
    for (let written = 0; written < length;)
      written += fs.writeSync(fd, buffer, written, length - written);
    fs.fchmodSync(fd, mode);
    if (changedUs !== undefined) fs.futimesSync(fd, new Date(), secondsOf(changedUs));
  } finally {
    fs.closeSync(fd);
  }
}
