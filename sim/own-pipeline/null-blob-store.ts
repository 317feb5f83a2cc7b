/**
 * A blob store that discards everything. A simulated run executes nothing, so only file sizes
 * matter.
 */
import { stat } from 'node:fs/promises';
import type { BlobPlace, NamedBlob } from '../../src/pipeline/files/params/param-files.ts';
import { cidOf, DIGEST_BYTES } from '../../src/protocol/blobs/cid.ts';

const cid = cidOf('raw', new Uint8Array(DIGEST_BYTES));
const named = (size: number): NamedBlob => ({ cid, size });

export const nullBlobStore: BlobPlace = {
  putFiles: (files) => Promise.all(files.map(async (file) => named((await stat(file)).size))),
  putTree: () => Promise.resolve(named(0)),
  putBytes: ({ byteLength }) => Promise.resolve(named(byteLength)),
  fetch: () => Promise.resolve(named(0)),
  // Only a real cluster can list a tree's files. Return one dummy file, so that a `foreach` over
  // the tree still runs.
  files: () => Promise.resolve([{ path: 'file', ...named(0), executable: false }]),
};
