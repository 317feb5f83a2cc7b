/**
 * Stores a file atomically: it is written under a temporary name, synced and renamed. If the disk
 * is full, the partial file is removed to free its space, and the write is retried later.
 */
import type { Disk } from '../../ports/disk.ts';
import { run, wait, type Flow } from '../flow.ts';
import type { DiskGuard } from './disk-guard.ts';
import { TEMPORARY_SUFFIX } from './names.ts';

/** @param pieces Returns the file's content in order. It is called again for each attempt. */
export function storeWhole(
  disk: Disk,
  guard: DiskGuard,
  name: string,
  pieces: () => Iterable<Uint8Array>,
  done: () => void,
): void {
  run(store(disk, guard, name, pieces), { done });
}

function* store(
  disk: Disk,
  guard: DiskGuard,
  name: string,
  pieces: () => Iterable<Uint8Array>,
): Flow {
  const temporary = name + TEMPORARY_SUFFIX;
  while (!(yield* fits(disk, guard, name, pieces()))) {
    // Ignore errors: the file may not exist, and the next attempt truncates any remains.
    yield* wait((done) => disk.remove(temporary, () => done()));
    yield* wait((done) => guard.whenSpace(done));
  }
}

/** Makes one attempt to store the file. Returns false if the disk is full. */
function* fits(
  disk: Disk,
  guard: DiskGuard,
  name: string,
  pieces: Iterable<Uint8Array>,
): Flow<boolean> {
  const temporary = name + TEMPORARY_SUFFIX;
  let length = 0;
  for (const piece of pieces) {
    const offset = length;
    const isWritten = yield* guard.fits(`write ${temporary}`, (done) =>
      disk.writeAt(temporary, offset, piece, done),
    );
    if (!isWritten) return false;
    length += piece.length;
  }
  return (
    // An interrupted write may have left a longer file behind.
    (yield* guard.fits(`truncate ${temporary}`, (done) =>
      disk.truncate(temporary, length, done),
    )) &&
    (yield* guard.fits(`sync ${temporary}`, (done) => disk.sync(temporary, done))) &&
    (yield* guard.fits(`rename ${name}`, (done) => disk.rename(temporary, name, done))) &&
    (yield* guard.fits('sync folder', (done) => disk.syncFolder(done)))
  );
}
