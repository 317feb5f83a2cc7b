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
import { SkeinError } from '../../../errors.ts';
import type { NamedBlob } from '../../../pipeline/files/params/param-files.ts';
import { cidOf } from '../../../protocol/blobs/cid.ts';
import { BLOB_CHUNK_BYTES } from '../../../protocol/limits.ts';
import { byPath } from '../../../protocol/blobs/tree-codec.ts';
import { UPLOAD_LISTS_MAX } from '../../../records/upload.ts';
import { inParallel } from '../../in-parallel.ts';
import { hashFile } from '../import-file.ts';
import { OVERLAPPED_BYTES_MIN, OVERLAPPED_FILES_MIN } from '../limits.ts';
import { Uploads } from '../uploads.ts';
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
}

export interface UnsentList {
  readonly cid: Cid;
  readonly blobs: readonly ListedBlob[];
  /** Whether unusually large files may be uploaded before their turn. @default false */
  readonly mayReorder?: boolean;
}

export class DeferredUploads extends Uploads {
  readonly #node: BlobClient;
  readonly #onHashed: (bytes: number, total: number) => void;
  readonly #unsent = new Set<Cid>();
  /** All files, including those that the node has taken, because it may fail before the run has them. */
  readonly #local = new Map<Cid, ListedBlob>();
  readonly #lists = new Map<Cid, readonly BlobFile[]>();

  constructor(node: BlobClient, cache: string, onHashed: (bytes: number, total: number) => void) {
    super(node, cache);
    this.#node = node;
    this.#onHashed = onHashed;
  }

  override async putFiles(paths: readonly string[]): Promise<readonly NamedBlob[]> {
    const named = await super.putFiles(paths);
    for (const [at, { cid, size }] of named.entries())
      if (!this.#local.has(cid)) this.#local.set(cid, { cid, size, file: paths[at] });
    return named;
  }

  protected override async putSized(files: readonly SizedFile[]): Promise<readonly NamedBlob[]> {
    const total = files.reduce((sum, { size }) => sum + size, 0);
    const isLarge = total >= OVERLAPPED_BYTES_MIN || files.length >= OVERLAPPED_FILES_MIN;
    if (!isLarge || files.length === 1) return super.putSized(files);
    const named: NamedBlob[] = [];
    const buffer = Buffer.allocUnsafe(BLOB_CHUNK_BYTES);
    let hashed = 0;
    const hashGroup = async ({ first, end }: Group): Promise<void> => {
      for (let at = first; at < end; at++) {
        const one = files[at]!;
        named[at] = one.size < BLOB_CHUNK_BYTES ? hashSmall(one, buffer) : await hashFile(one.file);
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
 * @returns The blobs whose files no longer have the content that was hashed, each with the reason.
 */
export async function sendMissing(
  node: BlobClient,
  group: readonly ListedBlob[],
): Promise<Map<Cid, SkeinError>> {
  const failures = new Map<Cid, SkeinError>();
  const fail = (cid: Cid, why: string): void =>
    void failures.set(cid, new SkeinError('OPTION_INVALID', why));
  const byCid = new Map(group.map((blob) => [blob.cid, blob]));
  const missing = byCid.size === 0 ? [] : await node.missing([...byCid.keys()]);
  const files = missing.flatMap((cid) => {
    const { file, size } = byCid.get(cid)!;
    if (file === undefined) fail(cid, `the node that received ${cid} is no longer reachable`);
    return file === undefined ? [] : [{ cid, file, size }];
  });
  for (const [at, stored] of (await sendGroup(node, files)).entries()) {
    const { cid, file } = files[at]!;
    if (stored instanceof SkeinError) failures.set(cid, stored);
    else if (stored instanceof Error) fail(cid, `${file} cannot be read: ${stored.message}`);
    else if (stored.cid !== cid) fail(cid, `${file} changed before it was uploaded`);
  }
  return failures;
}
