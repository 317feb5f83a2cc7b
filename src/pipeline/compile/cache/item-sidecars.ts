/** Makes the cache key of an item on a share cover the indexes and headers beside its file. */
import { posix } from 'node:path';
import type { BlobFile, FilesRef } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import type { BlobPlace } from '../../files/params/param-files.ts';
import { quote } from '../../text/problems.ts';

/**
 * Returns the files of a tree. One that has sidecars gets the stamp that it has in a table, which
 * covers them.
 * @throws SkeinError PARAM_INVALID
 */
export async function filesWithSidecars(tree: FilesRef, place: BlobPlace): Promise<BlobFile[]> {
  const { name, path: base, checksum = false } = tree.share!;
  const files = await place.files(tree.cid);
  const listings = await place.shares!.list(
    files.map(({ path }) => ({ name, path: posix.join(base, path), type: 'file', checksum })),
  );
  return files.map((file, at) => {
    const listing = listings[at]!;
    if ('problem' in listing)
      throw new SkeinError(
        'PARAM_INVALID',
        `${quote(file.path)} on the share ${quote(name)} ${listing.problem}`,
      );
    return listing.share?.sidecars === undefined ? file : { ...file, cid: listing.cid };
  });
}
