/** Decodes the blobs of a file tree that are in memory. */
import type { FileTree } from '../../core/cell/spec/types.ts';
import { runToCompletion } from '../../core/lib/slice.ts';
import { decodeDetailsInSlices } from '../../protocol/blobs/details-codec.ts';
import { decodeTree } from '../../protocol/blobs/tree-codec.ts';

/** @throws SkeinError BLOB_INVALID */
export function decodeFileTree(list: Uint8Array, details: Uint8Array | undefined): FileTree {
  const files = decodeTree(list);
  if (details === undefined) return { files, folders: [] };
  return runToCompletion((slice) => decodeDetailsInSlices(details, files, slice));
}
