/** Adapts the blob store to the interface that the executor uses. */
import { Readable } from 'node:stream';
import type { BlobFileStore } from '../executor/node/files.ts';
import type { DirectoryBlobStore } from './directory-store.ts';
import { importFile, moveFilesIn } from './import-file.ts';
import { wholeFile } from './layout.ts';

export function executorFileStore(store: DirectoryBlobStore): BlobFileStore {
  return {
    pathOf: (cid) => store.fileOf(wholeFile(cid)),
    takeFiles: (files) => moveFilesIn(store, files),
    takeBytes: (bytes) => importFile(store, Readable.from([bytes])),
  };
}
