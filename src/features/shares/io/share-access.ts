/** Implements `BlobPlace.shares` for a node and for its clients. */
import { sharePathText } from '../../../core/cell/spec/shares/share-path.ts';
import { SkeinError } from '../../../errors.ts';
import type {
  ShareAccess,
  ShareListing,
  ShareMount,
  ShareProblem,
} from '../../../pipeline/files/params/param-files.ts';
import { byShare } from './by-share.ts';
import type { Question } from './questions.ts';

export type ShareResults = readonly (ShareListing | ShareProblem)[];

interface ShareHolder {
  readonly capabilities: { readonly shares?: Readonly<Record<string, string>> | undefined };
}

/** @param bytesOf Reads a blob. */
export function shareAccess(
  ask: (question: Question) => Promise<ShareResults>,
  bytesOf: (cid: string) => Promise<Uint8Array>,
  listNodes: () => Promise<readonly ShareHolder[]>,
): ShareAccess {
  return {
    list: (queries) =>
      byShare(
        queries,
        ({ name }) => name,
        (share, batch) =>
          ask({
            share,
            queries: batch.map(({ path, type, checksum }) => ({ path, type, checksum })),
          }),
      ),
    read: async (file, bytesMax) => {
      const { name: share, path } = file;
      const result = (await ask({ share, queries: [{ path, type: 'content', bytesMax }] }))[0]!;
      if ('problem' in result)
        throw new SkeinError('REQUEST_INVALID', `${sharePathText(file)} ${result.problem}`);
      return bytesOf(result.cid);
    },
    mounts: async () => distinctMounts(await listNodes()),
  };
}

function distinctMounts(nodes: readonly ShareHolder[]): ShareMount[] {
  const mounts = new Map<string, ShareMount>();
  for (const { capabilities } of nodes)
    for (const [name, directory] of Object.entries(capabilities.shares ?? {}))
      if (directory !== '') mounts.set(`${name}=${directory}`, { name, directory });
  return [...mounts.values()];
}
