/** Gives submissions access to the node's blob store and to the files of runs and triggers. */
import { isSourceParam } from '../../core/cell/spec/source.ts';
import { SkeinError } from '../../errors.ts';
import { attachedFilesOf, type AttachedFiles } from '../../pipeline/compile/origin.ts';
import type { NodeApi } from '../../runtime/api.ts';
import { triggersOf } from '../automation/fire-trigger.ts';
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
    beside: (from) => filesOf(api, from),
  };
}

async function filesOf(api: NodeApi, from: string): Promise<AttachedFiles> {
  const [, trigger] = /^triggers\/(.+)$/.exec(from) ?? [];
  if (trigger === undefined) return attachedFilesOf(await api.spec(from));
  const { spec, placeholders = [], given } = await triggersOf(api).get(trigger);
  // A trigger has only stand-ins for a remote `source`, and they must never be run.
  if (placeholders.some((name) => isSourceParam(name)))
    throw new SkeinError(
      'REQUEST_INVALID',
      `${spec.name} fetches a remote \`source\` for each run`,
      {
        hint: 'To change this trigger, run `skein trigger add` again.',
      },
    );
  return attachedFilesOf({ ...spec, ...(given && { given }) });
}
