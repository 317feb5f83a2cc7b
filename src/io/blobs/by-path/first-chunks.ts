/**
 * Predicts from its size and first chunk whether a large file is already stored. A wrong prediction
 * costs only time, because the whole file is hashed either way.
 */
import { readdir, readFile } from 'node:fs/promises';
import type { Cid } from '../../../core/lib/ids.ts';
import { chunkDigest, layoutOfManifest } from '../../../protocol/blobs/blob-manifest.ts';
import { inParallel } from '../../in-parallel.ts';
import type { DirectoryBlobStore } from '../directory-store.ts';
import { manifestFile, MANIFESTS } from '../layout.ts';

export type IsFamiliar = (size: number, firstDigest: Uint8Array) => boolean;

export class FirstChunks {
  readonly #store: DirectoryBlobStore;
  readonly #sizeOf: (cid: Cid) => number | undefined;
  /** The results of the last `load`, so that a long list of equal sizes reads each manifest once. */
  #beginnings = new Map<Cid, string | undefined>();

  constructor(store: DirectoryBlobStore, sizeOf: (cid: Cid) => number | undefined) {
    this.#store = store;
    this.#sizeOf = sizeOf;
  }

  /** Returns a prediction for files of these sizes. */
  async load(sizes: ReadonlySet<number>): Promise<IsFamiliar> {
    const all = (await readdir(this.#store.fileOf(MANIFESTS))) as Cid[];
    const candidates = all.filter((cid) => sizes.has(this.#sizeOf(cid) ?? -1));
    const beginnings = new Map<Cid, string | undefined>();
    await inParallel(candidates, async (cid) => {
      beginnings.set(cid, this.#beginnings.get(cid) ?? (await this.#read(cid)));
    });
    this.#beginnings = beginnings;
    const known = new Set(beginnings.values());
    return (size, firstDigest) => known.has(beginningOf(size, firstDigest));
  }

  async #read(cid: Cid): Promise<string | undefined> {
    try {
      const layout = layoutOfManifest(cid, await readFile(this.#store.fileOf(manifestFile(cid))));
      return beginningOf(layout.size, chunkDigest(layout, 0));
    } catch {
      // The blob has been evicted, or is damaged.
      return undefined;
    }
  }
}

function beginningOf(size: number, firstDigest: Uint8Array): string {
  return `${size} ${Buffer.from(firstDigest).toString('hex')}`;
}
