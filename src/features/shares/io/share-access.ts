/** Implements `BlobPlace.shares` for a node and for its clients. */
import { sharePathText } from '../../../core/cell/spec/shares/share-path.ts';
import { SkeinError } from '../../../errors.ts';
import type {
  ShareAccess,
  ShareListing,
  ShareProblem,
} from '../../../pipeline/files/param-files.ts';
import { byShare } from './by-share.ts';
import type { Question } from './questions.ts';

export type ShareResults = readonly (ShareListing | ShareProblem)[];

/** @param bytesOf Reads a blob. */
export function shareAccess(
  ask: (question: Question) => Promise<ShareResults>,
  bytesOf: (cid: string) => Promise<Uint8Array>,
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
  };
}
