/** Adapts the blob store to the interface that the executor uses. */
import type { BlobFileStore } from '../../executor/node/files.ts';
import type { DirectoryBlobStore } from './directory-store.ts';
import { importBytes, moveFilesIn } from './import-file.ts';
import { wholeFile } from './layout.ts';

export function executorFileStore(store: DirectoryBlobStore): BlobFileStore {
  return {
    reuse({ cid, size }) {
      const isHere = store.isDurable(cid);
      if (isHere) store.onAdded(cid, size);
      return isHere;
    },
    pathOf: (cid) => store.fileOf(wholeFile(cid)),
    takeFiles: (files, syncTime) => moveFilesIn(store, files, syncTime),
    takeBytes: (bytes, syncTime) => importBytes(store, bytes, syncTime),
  };
}
