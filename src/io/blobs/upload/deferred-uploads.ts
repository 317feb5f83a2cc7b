/**
 * A `BlobPlace` that only hashes a large batch of files, so that their run can be submitted before
 * they are uploaded. A small batch is uploaded at once, which reads and hashes each byte only once.
 */
import { hash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { filesOfParam } from '../../../core/cell/spec/files/files.ts';
import { modulePolicy, runPolicy } from '../../../core/cell/spec/policy.ts';
import type { BlobFile, ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import { totalSize } from '../../../core/lib/total-size.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { NamedBlob } from '../../../pipeline/files/params/param-files.ts';
import { cidOf } from '../../../protocol/blobs/cid.ts';
import { BLOB_CHUNK_BYTES } from '../../../protocol/limits.ts';
import { byPath } from '../../../protocol/blobs/tree-codec.ts';
import { UPLOAD_LISTS_MAX } from '../../../records/upload.ts';
import { inParallel } from '../../in-parallel.ts';
import { hashFile } from '../import-file.ts';
import { OVERLAPPED_BYTES_MIN, OVERLAPPED_FILES_MIN } from '../limits.ts';
import { PACK_FILES_MAX } from '../pack.ts';
import { sized, Uploads } from '../uploads.ts';
import { BatchHashes } from './batch-hashes.ts';
import type { BlobClient } from './blob-client.ts';
import {
  GROUPS_IN_FLIGHT,
  groupsOf,
  readInto,
  sendGroup,
  type Group,
  type SizedFile,
} from './groups.ts';

/** The number of groups that are hashed at once. Large files are hashed on the thread pool. */
const HASHING_LANES = 4;

/** A blob of a list, with the local file that had its content, if that is known. */
export interface ListedBlob extends NamedBlob {
  readonly file: string | undefined;
  /** The content of a blob that the client has made itself. */
  readonly bytes?: Uint8Array;
}

export interface UnsentList {
  readonly cid: Cid;
  readonly blobs: readonly ListedBlob[];
  /** Whether unusually large files may be uploaded before their turn. @default false */
  readonly mayReorder?: boolean;
}

export class DeferredUploads extends Uploads {
  readonly #node: BlobClient;
  readonly #cacheDirectory: string;
  readonly #onHashed: (bytes: number, total: number) => void;
  readonly #unsent = new Set<Cid>();
  /** All files, including those that the node has taken, because it may fail before the run has them. */
  readonly #local = new Map<Cid, ListedBlob>();
  readonly #lists = new Map<Cid, readonly BlobFile[]>();
  /** The lists and details of items that have several files. */
  readonly #made = new Map<Cid, ListedBlob>();
  /**
   * When `putFiles` only hashes files of any number and size, because they do not fit on the node.
   * It changes from `when-full` to `always` if the node refuses one.
   */
  defersAll: 'never' | 'when-full' | 'always' = 'never';
  /**
   * Set to remember the CIDs of files that do not fit, for the next command of this batch. The caller
   * must then verify each file before a module can get it.
   */
  batchId: string | undefined;
  #hashes: BatchHashes | undefined;

  constructor(node: BlobClient, cache: string, onHashed: (bytes: number, total: number) => void) {
    super(node, cache);
    this.#node = node;
    this.#cacheDirectory = cache;
    this.#onHashed = onHashed;
  }

  override async putFiles(paths: readonly string[]): Promise<readonly NamedBlob[]> {
    const named = await this.#putOrHash(paths);
    for (const [at, { cid, size }] of named.entries())
      if (!this.#local.has(cid)) this.#local.set(cid, { cid, size, file: paths[at] });
    return named;
  }

  async #putOrHash(paths: readonly string[]): Promise<readonly NamedBlob[]> {
    if (this.defersAll !== 'always')
      try {
        return await super.putFiles(paths);
      } catch (error) {
        if (this.defersAll === 'never' || !isSkeinError(error, 'BLOB_DISK_FULL')) throw error;
        this.defersAll = 'always';
      }
    const files = sized(paths);
    if (this.batchId === undefined) return this.#hash(files);
    const hashes = (this.#hashes = await BatchHashes.of(this.#cacheDirectory, this.batchId, files));
    return this.#hash(files, hashes).finally(() => hashes.save());
  }

  /** See `BatchHashes.verify`. */
  async verify(
    files: readonly string[],
    uploaded: ReadonlySet<string>,
  ): Promise<Error | undefined> {
    return this.#hashes?.verify(files, uploaded);
  }

  /** @throws SkeinError OPTION_INVALID if the remembered CID of any other file is wrong. */
  async verifyAllBut(later: ReadonlySet<string>): Promise<void> {
    const hashes = this.#hashes;
    if (hashes === undefined) return;
    const files = hashes.unverified.filter(({ file }) => !later.has(file));
    const total = totalSize(files);
    const failures: Error[] = [];
    let hashed = 0;
    const verifyGroup = async ({ first, end }: Group): Promise<void> => {
      const group = files.slice(first, end);
      const failure = await hashes.verify(group.map(({ file }) => file));
      if (failure !== undefined) failures.push(failure);
      this.#onHashed((hashed += totalSize(group)), total);
    };
    await inParallel(groupsOf(files), verifyGroup, HASHING_LANES);
    if (failures.length > 0) throw failures[0]!;
  }

  protected override putSized(files: readonly SizedFile[]): Promise<readonly NamedBlob[]> {
    const isLarge =
      totalSize(files) >= OVERLAPPED_BYTES_MIN || files.length >= OVERLAPPED_FILES_MIN;
    return !isLarge || files.length === 1 ? super.putSized(files) : this.#hash(files);
  }

  async #hash(files: readonly SizedFile[], hashes?: BatchHashes): Promise<readonly NamedBlob[]> {
    const total = totalSize(files);
    const named: NamedBlob[] = [];
    const buffer = Buffer.allocUnsafe(BLOB_CHUNK_BYTES);
    let hashed = 0;
    const hashGroup = async ({ first, end }: Group): Promise<void> => {
      for (let at = first; at < end; at++) {
        const one = files[at]!;
        const read = () =>
          one.size < BLOB_CHUNK_BYTES ? hashSmall(one, buffer) : hashFile(one.file);
        named[at] = await (hashes?.blobOf(one.file, read) ?? read());
        hashed += one.size;
      }
      this.#onHashed(hashed, total);
      await setImmediate();
    };
    await inParallel(groupsOf(files), hashGroup, HASHING_LANES);
    for (const { cid } of named) this.#unsent.add(cid);
    return named;
  }

  override async putTree(files: readonly BlobFile[]): Promise<NamedBlob> {
    const named = await super.putTree(files);
    if (files.some(({ cid }) => this.#unsent.has(cid))) this.#lists.set(named.cid, files);
    return named;
  }

  override async putAllBytes(blobs: readonly Uint8Array[]): Promise<NamedBlob[]> {
    const named = await super.putAllBytes(blobs);
    for (const [at, blob] of named.entries())
      this.#made.set(blob.cid, { ...blob, file: undefined, bytes: blobs[at]! });
    return named;
  }

  /** Returns a blob of `putAllBytes`, with its content. */
  madeBlob(cid: Cid): ListedBlob {
    return this.#made.get(cid)!;
  }

  /** Returns the unsent files that the node lacks. */
  async missing(): Promise<Map<Cid, NamedBlob>> {
    const cids = [...this.#unsent];
    const missing = new Map<Cid, NamedBlob>();
    for (let first = 0; first < cids.length; first += PACK_FILES_MAX)
      for (const cid of await this.#node.missing(cids.slice(first, first + PACK_FILES_MAX)))
        missing.set(cid, this.#local.get(cid)!);
    return missing;
  }

  /** Whether any local file was stored or hashed. */
  get hasFiles(): boolean {
    return this.#local.size > 0;
  }

  /** Returns the lists with unsent files over which the run has a `foreach`, in the items' order. */
  itemLists(spec: RunSpec): UnsentList[] {
    const { modules, params } = spec;
    const isLimited = (module: ModuleSpec): boolean =>
      module.foreach !== undefined &&
      module.foreach.parallelMax + modulePolicy(module).limits.length > 0;
    const mayReorder = runPolicy(spec).parallelMax === 0 && !modules.some(isLimited);
    const cids = modules.flatMap(({ foreach }) =>
      foreach?.source.type === 'param'
        ? (filesOfParam(params, foreach.source.param)?.cid ?? [])
        : [],
    );
    return [...new Set(cids)]
      .filter((cid) => this.#lists.has(cid))
      .slice(0, UPLOAD_LISTS_MAX)
      .map((cid) => ({
        cid,
        mayReorder,
        blobs: this.#lists
          .get(cid)!
          .toSorted(byPath)
          .map((one) => this.#local.get(one.cid) ?? { ...one, file: undefined }),
      }));
  }

  /**
   * Uploads the unsent files, except those that only these lists need.
   * @throws SkeinError OPTION_INVALID if a file has changed since it was hashed.
   */
  async sendAllBut(lists: readonly UnsentList[], { params }: RunSpec): Promise<void> {
    const later = new Set(lists.flatMap(({ blobs }) => blobs.map(({ cid }) => cid)));
    for (const [list, files] of this.#lists)
      if (!lists.some(({ cid }) => cid === list)) for (const { cid } of files) later.delete(cid);
    for (const name of Object.keys(params)) later.delete(filesOfParam(params, name)?.cid as Cid);
    await this.#sendWhere((cid) => this.#unsent.has(cid) && !later.has(cid));
  }

  /**
   * Uploads the files that a node has taken, for example by path, and that the present node lacks.
   * @throws SkeinError OPTION_INVALID if such a file has changed since.
   */
  resendLost(): Promise<void> {
    return this.#sendWhere((cid) => !this.#unsent.has(cid));
  }

  async #sendWhere(isWanted: (cid: Cid) => boolean): Promise<void> {
    const blobs = [...this.#local.values()].filter(({ cid }) => isWanted(cid));
    const send = async ({ first, end }: Group): Promise<void> => {
      const [failure] = (await sendMissing(this.#node, blobs.slice(first, end))).values();
      if (failure !== undefined) throw failure;
    };
    await inParallel(groupsOf(blobs), send, GROUPS_IN_FLIGHT);
  }
}

function hashSmall({ file, size }: SizedFile, buffer: Buffer): NamedBlob {
  const read = readInto(file, buffer.subarray(0, size));
  if (read instanceof Error) throw read;
  return { cid: cidOf('raw', hash('sha256', read, 'buffer')), size: read.byteLength };
}

/**
 * Uploads those blobs of a group that the node lacks.
 * @param uploaded Receives the files that were uploaded, and had the expected content.
 * @returns The blobs whose files no longer have the content that was hashed, each with the reason.
 */
export async function sendMissing(
  node: BlobClient,
  group: readonly ListedBlob[],
  uploaded?: Set<string>,
): Promise<Map<Cid, SkeinError>> {
  const failures = new Map<Cid, SkeinError>();
  const fail = (cid: Cid, why: string): void =>
    void failures.set(cid, new SkeinError('OPTION_INVALID', why));
  const byCid = new Map(group.map((blob) => [blob.cid, blob]));
  const missing = byCid.size === 0 ? [] : await node.missing([...byCid.keys()]);
  const { made = [], others = [] } = Object.groupBy(missing, (cid) =>
    byCid.get(cid)!.bytes ? 'made' : 'others',
  );
  await inParallel(made, async (cid) => void (await node.upload(byCid.get(cid)!.bytes!)));
  const files = others.flatMap((cid) => {
    const { file, size } = byCid.get(cid)!;
    if (file === undefined) fail(cid, `the node that received ${cid} is no longer reachable`);
    return file === undefined ? [] : [{ cid, file, size }];
  });
  for (const [at, stored] of (await sendGroup(node, files)).entries()) {
    const { cid, file } = files[at]!;
    if (stored instanceof SkeinError) failures.set(cid, stored);
    else if (stored instanceof Error) fail(cid, `${file} cannot be read: ${stored.message}`);
    else if (stored.cid !== cid) fail(cid, `${file} changed before it was uploaded`);
    else uploaded?.add(file);
  }
  return failures;
}
