/** A `BlobPlace` for `skein run --dry-run`, which gives files their real CIDs and uploads nothing. */
import type { BlobFile, FileTree } from '../../core/cell/spec/types.ts';
import { runToCompletion } from '../../core/lib/slice.ts';
import type { NamedBlob } from '../../pipeline/files/params/param-files.ts';
import { decodeDetailsInSlices } from '../../protocol/blobs/details-codec.ts';
import { decodeTree } from '../../protocol/blobs/tree-codec.ts';
import { inParallel } from '../in-parallel.ts';
import { hashBytes, hashFile } from './import-file.ts';
import type { BlobClient } from './upload/blob-client.ts';
import { Uploads } from './uploads.ts';

interface TreeRef {
  readonly cid: string;
  readonly details?: { readonly cid: string };
}

export class HashedFiles extends Uploads {
  /** The blobs that were put from memory, by CID. File lists are read back from here. */
  readonly #bytes = new Map<string, Uint8Array>();

  /** @param node Provides the blobs that the run names by their CIDs. */
  constructor(node: BlobClient, cache: string) {
    super({ ...node, putByPath: undefined, missing: () => Promise.resolve([]) }, cache);
  }

  override async putFiles(files: readonly string[]): Promise<readonly NamedBlob[]> {
    const named: NamedBlob[] = [];
    await inParallel([...files.entries()], async ([at, file]) => {
      named[at] = await hashFile(file);
    });
    return named;
  }

  override async putBytes(bytes: Uint8Array): Promise<NamedBlob> {
    const named = await hashBytes(bytes);
    this.#bytes.set(named.cid, bytes);
    return named;
  }

  override async files(cid: string): Promise<readonly BlobFile[]> {
    return this.treeOf({ cid })?.files ?? (await super.files(cid));
  }

  /** Returns a tree that was put here, or undefined. */
  treeOf({ cid, details }: TreeRef): FileTree | undefined {
    const list = this.#bytes.get(cid);
    if (list === undefined) return undefined;
    const files = decodeTree(list);
    if (details === undefined) return { files, folders: [] };
    const bytes = this.#bytes.get(details.cid);
    return bytes && runToCompletion((slice) => decodeDetailsInSlices(bytes, files, slice));
  }
}
