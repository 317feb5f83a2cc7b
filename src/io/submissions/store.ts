/** Gives submissions access to the node's blob store and to the files of runs and triggers. */
import { isSourceParam } from '../../core/cell/spec/files/source.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { authoredOfRun } from './run-origin.ts';
import { attachedFilesOf } from '../../pipeline/compile/origin.ts';
import type { NodeApi } from '../../runtime/api.ts';
import { withStoredPipeline } from '../../features/triggers/io/fire-trigger.ts';
import type { NodeBlobs } from '../blobs/node-blobs.ts';
import type { SubmissionStore } from './compile-text.ts';

export function submissionStore(api: NodeApi, blobs: NodeBlobs): SubmissionStore {
  return {
    ...(blobs.shares && { shares: blobs.shares }),
    putFiles: (files) => blobs.putFiles(files),
    putTree: (files) => blobs.putTree(files),
    putDetails: (tree) => blobs.putDetails(tree),
    putBytes: (bytes) => blobs.putBytes(bytes),
    fetch: (cid) => blobs.fetch(cid),
    files: (cid) => blobs.files(cid),
    bytes: (cid) => blobs.bytes(cid),
    beside: async (from) => {
      const spec = await specOf(api, from);
      const envFiles = (await authoredOfRun(spec, blobs))?.envFiles;
      return { ...attachedFilesOf(spec), ...(envFiles && { envFiles }) };
    },
  };
}

async function specOf(api: NodeApi, from: string): Promise<RunSpec> {
  const [, trigger] = /^triggers\/(.+)$/.exec(from) ?? [];
  if (trigger === undefined) return api.spec(from);
  const { spec, placeholders = [], given } = withStoredPipeline(await api.triggers.get(trigger));
  // A trigger has only stand-ins for a remote `source`, and they must never be run.
  if (placeholders.some((name) => isSourceParam(name)))
    throw new SkeinError(
      'REQUEST_INVALID',
      `${spec.name} fetches a remote \`source\` for each run`,
      {
        hint: 'To change this trigger, run `skein trigger add` again.',
      },
    );
  return { ...spec, ...(given && { given }) };
}
