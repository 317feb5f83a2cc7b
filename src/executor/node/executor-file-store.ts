/** Adapts the blob store to the interface that the executor uses. */
import { rename, rm, stat } from 'node:fs/promises';
import type { BlobFileStore } from './files.ts';
import type { BlobKind, SyncTime } from '../../ports/blobs.ts';
import { copyWithHoles } from '../../io/disk/sparse-files.ts';
import { inParallel } from '../../io/in-parallel.ts';
import type { DirectoryBlobStore } from '../../io/blobs/directory-store.ts';
import { importBytes, moveFilesIn, stored } from '../../io/blobs/import-file.ts';

/** @param crossesMounts Whether the executor's directory may be on another mount than the store. */
export function executorFileStore(
  store: DirectoryBlobStore,
  { crossesMounts = false } = {},
): BlobFileStore {
  return {
    reuse({ cid }, syncTime = 'now') {
      const isHere =
        store.isVerified(cid) && (syncTime === 'now' ? store.isDurable(cid) : store.has(cid));
      if (isHere) store.onReused(cid);
      return isHere;
    },
    pathOf: (cid) => store.pathOf(cid),
    takeFiles: (files, syncTime, kind) =>
      (crossesMounts ? moveFilesAcross : moveFilesIn)(store, files, syncTime, kind),
    takeBytes: (bytes, syncTime, kind) => importBytes(store, bytes, syncTime, kind),
  };
}

/** Like `moveFilesIn`, but first brings the files to the store's mount. */
async function moveFilesAcross(
  store: DirectoryBlobStore,
  files: readonly string[],
  syncTime?: SyncTime,
  kind?: BlobKind,
): ReturnType<typeof moveFilesIn> {
  const near = new Map(files.map((file) => [file, store.temporary()]));
  try {
    await stored(inParallel([...near], ([from, to]) => moveFile(from, to)));
    return await moveFilesIn(
      store,
      files.map((file) => near.get(file)!),
      syncTime,
      kind,
    );
  } catch (error) {
    await inParallel([...near.values()], (file) => rm(file, { force: true }));
    throw error;
  }
}

async function moveFile(from: string, to: string): Promise<void> {
  try {
    await rename(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    await copyWithHoles(from, to, await stat(from));
    await rm(from);
  }
}
