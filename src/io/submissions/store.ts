/** Gives submissions access to the node's blob store and to the source files of earlier runs. */
import { attachedFilesOf } from '../../pipeline/compile/origin.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { NodeBlobs } from '../blobs/node-blobs.ts';
import type { SubmissionStore } from './compile-text.ts';

export function submissionStore(api: NodeApi, blobs: NodeBlobs): SubmissionStore {
  return {
    putFiles: (files) => blobs.putFiles(files),
    putTree: (files) => blobs.putTree(files),
    putDetails: (tree) => blobs.putDetails(tree),
    putBytes: (bytes) => blobs.putBytes(bytes),
    fetch: (cid) => blobs.fetch(cid),
    files: (cid) => blobs.files(cid),
    beside: async (run) => attachedFilesOf(await api.spec(run)),
  };
}
