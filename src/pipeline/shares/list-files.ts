/** Lists the files of a parameter that is given as `share:NAME/PATH`. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { shareFilesText } from '../../core/cell/spec/shares/share-files.ts';
import { isSharePath, readSharePath } from '../../core/cell/spec/shares/share-path.ts';
import type { FilesRef } from '../../core/cell/spec/types.ts';
import { FilesProblem } from '../files/find-files.ts';
import type { BlobPlace, ShareQuery } from '../files/param-files.ts';
import type { GivenFiles } from '../params/given-files.ts';
import { quote } from '../text/problems.ts';

type Wanted = Pick<ShareQuery, 'type' | 'checksum'>;

/** Whether a path is on a share. A local file or directory that has such a name comes first. */
export function isOnShare(text: string, directory: string | null): boolean {
  if (!isSharePath(text)) return false;
  return directory === null || !existsSync(path.join(directory, text.split('/')[0]!));
}

/**
 * Returns the current files, or undefined if they are not on a share. A reference from an earlier
 * run is listed again.
 * @throws FilesProblem
 */
export async function listGiven(
  given: GivenFiles,
  wanted: Wanted,
  directory: string | null,
  place: BlobPlace | undefined,
): Promise<FilesRef | undefined> {
  if (given.from === 'ref' && given.ref.share !== undefined)
    return listShare(shareFilesText(given.ref.share), wanted, place);
  if (given.from !== 'paths' || !given.paths.some((text) => isOnShare(text, directory)))
    return undefined;
  if (given.paths.length > 1)
    throw new FilesProblem(
      `has ${given.paths.length} paths, but files on a share take one; write a pattern such as share:NAME/{a,b}/*.txt`,
    );
  return listShare(given.paths[0]!, wanted, place);
}

/** @throws FilesProblem */
export async function listShare(
  text: string,
  wanted: Wanted,
  place: BlobPlace | undefined,
): Promise<FilesRef> {
  const where = readSharePath(text);
  const [found = { problem: 'only a node can look up' }] =
    'problem' in where ? [where] : ((await place?.shares?.list([{ ...where, ...wanted }])) ?? []);
  if ('problem' in found)
    throw new FilesProblem(`refers to ${quote(text)}, which ${found.problem}`);
  return found;
}
