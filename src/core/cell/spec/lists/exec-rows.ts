/** The items of `skein exec` that are rows: those on a share, and those with several files. */
import { isRecord } from '../../../../records/json.ts';
import type { ExecItem } from '../../../lib/paths/exec-item.ts';
import { filesOfParam } from '../files/files.ts';
import type { FilesRef, Json } from '../types.ts';

/** The input through which an item receives its `tree`. */
export const ITEM_TREE_VARIABLE = 'SKEIN_ITEM_TREE';

export interface ExecRow extends ExecItem {
  /**
   * The files that only this item gets, with their paths in the working directory. To a leader, this
   * is an ordinary cell, so a parameter of the run must list the tree's blobs to retain them.
   */
  readonly tree: FilesRef | undefined;
  /** Whether the argument is the path of a file in `tree`. */
  readonly isFile: boolean;
}

/** Returns undefined if `skein exec` cannot have written the value as a row. */
export function execRowOf(value: Json | undefined): ExecRow | undefined {
  if (!isRecord(value)) return undefined;
  const { argument, number, isFile } = value;
  if (typeof argument !== 'string' || typeof number !== 'number') return undefined;
  const tree = filesOfParam(value, 'tree');
  const isUploadedTree = tree?.kind === 'tree' && tree.share === undefined;
  if (value['tree'] !== undefined && !isUploadedTree) return undefined;
  return { argument, number, tree, isFile: isFile === true };
}
