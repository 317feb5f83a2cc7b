/**
 * Client-side implementations of `BlobPlace`: one uploads through a node's API, the other only
 * measures files.
 */
import { hash } from 'node:crypto';
import { open, stat } from 'node:fs/promises';
import type { BlobFile, FileTree, TreeDetails } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import type { LocalFile } from '../../pipeline/files/find-source.ts';
import type { BlobPlace, NamedBlob } from '../../pipeline/files/param-files.ts';
import { cidOf } from '../../protocol/cid.ts';
import { encodeDetailsInSlices } from '../../protocol/details-codec.ts';
import { BLOB_CHUNK_BYTES } from '../../protocol/limits.ts';
import { encodePack, packedBytes } from '../../protocol/pack-codec.ts';
import { encodeTree } from '../../protocol/tree-codec.ts';
import { inParallel } from '../in-parallel.ts';
import { inSlices } from '../in-slices.ts';
import { sha256 } from './directory-store.ts';
import { hashBytes, hashFile } from './import-file.ts';
import { FileHashCache } from './file-hash-cache.ts';
import { putKnown, type UploadTarget } from './incremental-upload.ts';
import { SourceFile } from './source-file.ts';
import { PACK_BYTES_MAX, PACK_FILES_MAX, PACKED_BYTES_MAX } from './pack.ts';

/** The blob operations of a node's API. */
export interface BlobClient {
  /** Returns whether the node has the complete blob. */
  has(cid: Cid): Promise<boolean>;
  /** Returns the CIDs that the node lacks. One call accepts at most `PACK_FILES_MAX` CIDs. */
  missing(cids: readonly Cid[]): Promise<readonly Cid[]>;
  upload(bytes: Uint8Array): Promise<NamedBlob>;
  uploadFile(file: SourceFile): Promise<NamedBlob>;
  /** Uploads a pack of small files (see pack.ts) and returns their blobs in order. */
  uploadPack(pack: Uint8Array): Promise<readonly NamedBlob[]>;
  /** Resolves once the node has the blob. */
  fetch(cid: string): Promise<NamedBlob>;
  files(cid: string): Promise<readonly BlobFile[]>;
}

export class Uploads implements BlobPlace {
  readonly #door: BlobClient;
  readonly #cache: string;

  /** @param cache The directory in which the CIDs of uploaded files are cached. */
  constructor(door: BlobClient, cache: string) {
    this.#door = door;
    this.#cache = cache;
  }

  async putKnown(
    folder: string,
    files: readonly LocalFile[],
    tell: (done: number) => void,
  ): Promise<readonly (NamedBlob | undefined)[]> {
    const place: UploadTarget = {
      missing: (cids) => this.#door.missing(cids),
      putSmall: (small) => this.#door.uploadPack(encodePack(small)),
      putLarge: (file) => this.#send(file),
    };
    return putKnown(files, await FileHashCache.of(this.#cache, folder), place, tell);
  }

  async putFiles(files: readonly string[]): Promise<readonly NamedBlob[]> {
    const named: NamedBlob[] = [];
    const small: number[] = [];
    await inParallel([...files.entries()], async ([at, file]) => {
      // Small files are batched into packs, unless there is only one file to upload.
      if (files.length > 1 && (await stat(file)).size <= PACKED_BYTES_MAX) small.push(at);
      else named[at] = await this.#put(file);
    });
    for (let first = 0; first < small.length;) {
      const { bytes, positions } = await packFrom(files, small, first);
      first += positions.length;
      const stored = await this.#door.uploadPack(bytes);
      for (const [i, position] of positions.entries()) named[position] = stored[i]!;
    }
    return named;
  }

  /**
   * Uploads a file. A large file is hashed first, because the node often has it from an earlier
   * attempt or run.
   */
  async #put(file: string): Promise<NamedBlob> {
    if ((await stat(file)).size >= BLOB_CHUNK_BYTES) {
      const named = await hashFile(file);
      if (await this.#door.has(named.cid)) return named;
    }
    return this.#send(file);
  }

  async #send(file: string): Promise<NamedBlob> {
    const source = await SourceFile.open(file);
    try {
      return await this.#door.uploadFile(source);
    } finally {
      await source.close();
    }
  }

  putTree(files: readonly BlobFile[]): Promise<NamedBlob> {
    return this.putBytes(encodeTree(files));
  }

  async putDetails(tree: FileTree): Promise<TreeDetails | undefined> {
    const encoded = await inSlices((slice) => encodeDetailsInSlices(tree, slice));
    return encoded && { cid: (await this.putBytes(encoded.bytes)).cid, digest: encoded.digest };
  }

  /** Uploads `bytes` unless the node already has them, which is common after an earlier run. */
  async putBytes(bytes: Uint8Array): Promise<NamedBlob> {
    const named = await hashBytes(bytes);
    return (await this.#door.has(named.cid)) ? named : await this.#door.upload(bytes);
  }

  fetch(cid: string): Promise<NamedBlob> {
    return this.#door.fetch(cid);
  }

  files(cid: string): Promise<readonly BlobFile[]> {
    return this.#door.files(cid);
  }
}

/** Builds a pack from as many files as fit, starting at index `first`. */
async function packFrom(
  files: readonly string[],
  small: readonly number[],
  first: number,
): Promise<{ readonly bytes: Uint8Array; readonly positions: readonly number[] }> {
  const read: Uint8Array[] = [];
  let total = 0;
  for (const position of small.slice(first, first + PACK_FILES_MAX)) {
    const bytes = await readSmall(files[position]!);
    total += packedBytes(bytes.byteLength);
    if (total > PACK_BYTES_MAX) break;
    read.push(bytes);
  }
  return { bytes: encodePack(read), positions: small.slice(first, first + read.length) };
}

/**
 * Reads at most `PACKED_BYTES_MAX` bytes of a file. A file that has grown beyond that size is
 * truncated here, and the caller detects the change.
 */
async function readSmall(file: string): Promise<Uint8Array> {
  const handle = await open(file, 'r');
  try {
    const { size } = await handle.stat();
    const buffer = new Uint8Array(Math.min(size, PACKED_BYTES_MAX));
    let filled = 0;
    while (filled < buffer.byteLength) {
      const { bytesRead } = await handle.read(buffer, filled, buffer.byteLength - filled, filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return buffer.subarray(0, filled);
  } finally {
    await handle.close();
  }
}

/**
 * A `BlobPlace` for runs that are planned or drawn but never submitted. Files get their real size
 * and the CID of the empty blob.
 */
export class DryRunUploads implements BlobPlace {
  async putFiles(files: readonly string[]): Promise<readonly NamedBlob[]> {
    const cid = cidOf('raw', await sha256(new Uint8Array()));
    const named: NamedBlob[] = [];
    await inParallel([...files.entries()], async ([at, file]) => {
      const handle = await open(file, 'r');
      const { size } = await handle.stat().finally(() => handle.close());
      named[at] = { cid, size };
    });
    return named;
  }

  putKnown(
    _folder: string,
    files: readonly LocalFile[],
  ): Promise<readonly (NamedBlob | undefined)[]> {
    const cid = cidOf('raw', hash('sha256', '', 'buffer'));
    return Promise.resolve(files.map(({ size }) => ({ cid, size })));
  }

  async putTree(files: readonly BlobFile[]): Promise<NamedBlob> {
    const bytes = encodeTree(files);
    return { cid: cidOf('raw', await sha256(bytes)), size: bytes.byteLength };
  }

  putBytes(bytes: Uint8Array): Promise<NamedBlob> {
    return hashBytes(bytes);
  }

  fetch(cid: string): Promise<NamedBlob> {
    return Promise.resolve({ cid: cid as Cid, size: 0 });
  }

  files(): Promise<readonly BlobFile[]> {
    return Promise.resolve([]);
  }
}
