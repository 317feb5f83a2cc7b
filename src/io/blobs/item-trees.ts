/** Uploads the file lists of the `exec` items that have several files (`core/cell/spec/lists/exec-rows.ts`). */
import { sourceParam } from '../../core/cell/spec/files/source.ts';
import { FILES_COUNT_MAX } from '../../core/cell/spec/limits.ts';
import type { FilesRef, FileTree, Json } from '../../core/cell/spec/types.ts';
import type { Uploads } from './uploads.ts';
import { inSlices } from '../in-slices.ts';
import { putTree, treeRef } from '../../pipeline/files/params/submit-files.ts';
import { encodeDetailsInSlices } from '../../protocol/blobs/details-codec.ts';
import { encodeTree } from '../../protocol/blobs/tree-codec.ts';

/** Begins the names of the parameters that list the files of all such items. */
export const ITEM_TREES_PREFIX = sourceParam('/items/');

interface ItemTrees {
  readonly refs: readonly FilesRef[];
  /** The parameters that make the cluster retain the lists and their files. */
  readonly params: Readonly<Record<string, Json>>;
}

export async function putItemTrees(trees: readonly FileTree[], place: Uploads): Promise<ItemTrees> {
  const encoded = [];
  // Every entry has a time and a mode, so every tree has details.
  for (const tree of trees)
    encoded.push((await inSlices((slice) => encodeDetailsInSlices(tree, slice)))!);
  const lists = await place.putAllBytes(trees.map(({ files }) => encodeTree(files)));
  const details = await place.putAllBytes(encoded.map(({ bytes }) => bytes));
  const refs = encoded.map(({ digest }, at) => ({
    ...treeRef(trees[at]!.files, lists[at]!),
    details: { cid: details[at]!.cid, digest },
  }));

  const blobs = [...lists, ...details, ...trees.flatMap(({ files }) => files)];
  const sizes = new Map(blobs.map(({ cid, size }) => [cid, size]));
  const kept = Array.from(sizes, ([cid, size], at) => ({
    path: String(at),
    cid,
    size,
    executable: false,
  }));
  const params: Record<string, Json> = {};
  for (const [part, files] of Map.groupBy(kept, (_, at) => Math.floor(at / FILES_COUNT_MAX)))
    params[`${ITEM_TREES_PREFIX}${part}`] = { ...(await putTree({ files, folders: [] }, place)) };
  return { refs, params };
}
