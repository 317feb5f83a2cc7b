/** Lists the files of many artifacts with few requests. */
import { withoutLinked } from '../../core/cell/spec/files/files.ts';
import type { BlobFolder } from '../../core/cell/spec/types.ts';
import type { ModuleJson } from '../../http/views/runs.ts';
import { inParallel } from '../../io/in-parallel.ts';
import { decodeFileTree } from '../../io/results/decode-tree.ts';
import type { DownloadFile } from '../../io/results/result-tree.ts';
import type { Client } from '../client.ts';
import { readPack, treeOf } from './download.ts';

type FilesRef = ModuleJson['files'][string];

export interface Tree {
  readonly files: readonly DownloadFile[];
  readonly folders?: readonly BlobFolder[];
}

/** A list of up to this many files almost always fits in a pack. */
const PACKED_COUNT_MAX = 200;
/** The number of lists in one request. With their metadata, they cannot exceed a pack's size. */
const LISTS_PER_PACK = 120;

export class Trees {
  readonly #client: Client;
  readonly #signal: AbortSignal;
  readonly #loaded = new Map<string, Tree>();

  constructor(client: Client, signal: AbortSignal) {
    this.#client = client;
    this.#signal = signal;
  }

  /** Reads the short lists among these in groups. It ignores errors, which `of` then reports. */
  async load(refs: readonly FilesRef[]): Promise<void> {
    const short = refs.filter(
      (ref) =>
        ref.kind === 'tree' && ref.count <= PACKED_COUNT_MAX && !this.#loaded.has(keyOf(ref)),
    );
    const groups = Map.groupBy(short, (_, at) => Math.floor(at / LISTS_PER_PACK));
    await inParallel([...groups.values()], (group) => this.#loadPack(group).catch(() => undefined));
  }

  async #loadPack(refs: readonly FilesRef[]): Promise<void> {
    const cids = [...new Set(refs.flatMap(({ cid, details }) => [cid, details?.cid ?? cid]))];
    const pack = await readPack(this.#client, cids, this.#signal);
    const blobs = new Map(cids.map((cid, at) => [cid, pack[at]!]));
    for (const ref of refs) {
      const tree = decodeFileTree(blobs.get(ref.cid)!, ref.details && blobs.get(ref.details.cid));
      this.#loaded.set(keyOf(ref), withoutLinked(tree));
    }
  }

  async of(ref: FilesRef): Promise<Tree> {
    if (ref.kind !== 'tree') return treeOf(this.#client, ref);
    const tree = this.#loaded.get(keyOf(ref)) ?? (await treeOf(this.#client, ref, this.#signal));
    this.#loaded.set(keyOf(ref), tree);
    return tree;
  }
}

function keyOf({ cid, details }: FilesRef): string {
  return `${cid} ${details?.cid}`;
}
