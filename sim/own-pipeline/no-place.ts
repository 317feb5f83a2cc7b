/** Where the files and the code of a simulated run are put: nowhere. Nothing is executed, so that only their sizes are looked at. */
import { stat } from 'node:fs/promises';
import type { BlobPlace, NamedBlob } from '../../src/pipeline/files/param-files.ts';
import { cidOf, DIGEST_BYTES } from '../../src/protocol/cid.ts';

const cid = cidOf('raw', new Uint8Array(DIGEST_BYTES));
const named = (size: number): NamedBlob => ({ cid, size });

export const noPlace: BlobPlace = {
  putFiles: (files) => Promise.all(files.map(async (file) => named((await stat(file)).size))),
  putTree: () => Promise.resolve(named(0)),
  putBytes: ({ byteLength }) => Promise.resolve(named(byteLength)),
  fetch: () => Promise.resolve(named(0)),
  // How many a blob lists only a cluster knows; without any, whoever goes over them would execute nothing.
  files: () => Promise.resolve([{ path: 'file', ...named(0), executable: false }]),
};
