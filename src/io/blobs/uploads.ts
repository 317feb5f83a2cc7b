/**
 * Client-side implementations of `BlobPlace`: one uploads through a node's API, the other only
 * measures files.
 */
import { hash } from 'node:crypto';
import { statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { BlobFile, FileTree, TreeDetails } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import type { LocalFile } from '../../pipeline/files/source/find-source.ts';
import type { BlobPlace, NamedBlob, ShareAccess } from '../../pipeline/files/params/param-files.ts';
import { cidOf } from '../../protocol/blobs/cid.ts';
import { encodeDetailsInSlices } from '../../protocol/blobs/details-codec.ts';
import { BLOB_CHUNK_BYTES } from '../../protocol/limits.ts';
import { encodePack } from '../../protocol/blobs/pack-codec.ts';
import { encodeTree } from '../../protocol/blobs/tree-codec.ts';
import { inParallel } from '../in-parallel.ts';
import { inSlices } from '../in-slices.ts';
import { sha256 } from './sha256.ts';
import { hashBytes, hashFile } from './import-file.ts';
import { FileHashCache } from './file-hash-cache.ts';
import { putKnown, type UploadTarget } from './incremental-upload.ts';
import { PACKED_BYTES_MAX } from './pack.ts';
import type { BlobClient } from './upload/blob-client.ts';
import {
  GROUPS_IN_FLIGHT,
  groupsOf,
  sendGroup,
  sendResumably,
  type Group,
  type SizedFile,
} from './upload/groups.ts';

export class Uploads implements BlobPlace {
  readonly shares?: ShareAccess;
  readonly #door: BlobClient;
  readonly #cache: string;

  /** @param cache The directory in which the CIDs of uploaded files are cached. */
  constructor(door: BlobClient, cache: string) {
    this.#door = door;
    this.#cache = cache;
    if (door.shares !== undefined) this.shares = door.shares;
  }

  async putKnown(
    folder: string,
    files: readonly LocalFile[],
    tell: (done: number) => void,
  ): Promise<readonly (NamedBlob | undefined)[]> {
    const place: UploadTarget = {
      missing: (cids) => this.#door.missing(cids),
      putSmall: (small) => this.#door.uploadPack(encodePack(small)),
      putLarge: (file) => sendResumably(this.#door, file),
      putByPath: this.#door.putByPath,
    };
    return putKnown(files, await this.knownMentions(folder), place, tell);
  }

  knownMentions(folder: string): Promise<FileHashCache> {
    return FileHashCache.of(this.#cache, folder);
  }

  async putFiles(paths: readonly string[]): Promise<readonly NamedBlob[]> {
    const files = sized(paths);
    const copied = await this.#door.putByPath?.(files);
    const uploaded = await this.putSized(files.filter(({ file }) => !copied?.has(file)));
    let next = 0;
    return paths.map((file) => copied?.get(file) ?? uploaded[next++]!);
  }

  protected async putSized(files: readonly SizedFile[]): Promise<readonly NamedBlob[]> {
    if (files.length === 1) return [await this.#put(files[0]!)];
    const named: NamedBlob[] = [];
    const send = async ({ first, end }: Group): Promise<void> => {
      const positions = Array.from({ length: end - first }, (_, offset) => first + offset);
      const { small = [], large = [] } = Object.groupBy(positions, (at) =>
        files[at]!.size < BLOB_CHUNK_BYTES ? 'small' : 'large',
      );
      const stored = await sendGroup(
        this.#door,
        small.map((at) => files[at]!),
      );
      for (const [index, blob] of stored.entries()) {
        if (blob instanceof Error) throw blob;
        named[small[index]!] = blob;
      }
      for (const at of large) named[at] = await this.#put(files[at]!);
    };
    await inParallel(groupsOf(files), send, GROUPS_IN_FLIGHT);
    return named;
  }

  /**
   * Uploads a file. A large file is hashed first, because the node often has it from an earlier
   * attempt or run.
   */
  async #put({ file, size }: SizedFile): Promise<NamedBlob> {
    if (size >= BLOB_CHUNK_BYTES) {
      const named = await hashFile(file);
      if (await this.#reuse(named)) return named;
    }
    return sendResumably(this.#door, file);
  }

  /** Returns whether the node has the blob, and tells it that a submission relies on its copy. */
  async #reuse({ cid }: NamedBlob): Promise<boolean> {
    return (await this.#door.missing([cid])).length === 0;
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
    return (await this.#reuse(named)) ? named : await this.#door.upload(bytes);
  }

  /** Uploads many blobs, with one request for each group of small ones. */
  async putAllBytes(blobs: readonly Uint8Array[]): Promise<NamedBlob[]> {
    const named: NamedBlob[] = [];
    const { small = [], large = [] } = Object.groupBy(
      blobs.map((bytes, at) => ({ bytes, at, size: bytes.byteLength })),
      ({ size }) => (size <= PACKED_BYTES_MAX ? 'small' : 'large'),
    );
    for (const { first, end } of groupsOf(small)) {
      const group = small.slice(first, end);
      const stored = await this.#door.uploadPack(encodePack(group.map(({ bytes }) => bytes)));
      for (const [index, { at }] of group.entries()) named[at] = stored[index]!;
    }
    for (const { bytes, at } of large) named[at] = await this.putBytes(bytes);
    return named;
  }

  fetch(cid: string): Promise<NamedBlob> {
    return this.#door.fetch(cid);
  }

  files(cid: string): Promise<readonly BlobFile[]> {
    return this.#door.files(cid);
  }

  bytes(cid: string): Promise<Uint8Array> {
    return this.#door.bytes(cid);
  }
}

export function sized(files: readonly string[]): SizedFile[] {
  return files.map((file) => ({ file, size: statSync(file).size }));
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
