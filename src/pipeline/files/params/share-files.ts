/** Lists the files of a parameter that is given as `share:NAME/PATH`. */
import path from 'node:path';
import { shareFilesText } from '../../../core/cell/spec/shares/share-files.ts';
import { isSharePath, readSharePath } from '../../../core/cell/spec/shares/share-path.ts';
import {
  withDirectoriesMark,
  withoutDirectoriesMark,
} from '../../../core/cell/spec/shares/share-selection.ts';
import type { FilesRef } from '../../../core/cell/spec/types.ts';
import { FilesProblem, hasPattern, systemFilesChoice } from './find-files.ts';
import { descends } from '../glob.ts';
import type { BlobPlace, LeftOut, ShareQuery } from './param-files.ts';
import type { GivenFiles } from '../../params/given-files.ts';
import { quote } from '../../text/problems.ts';
import { existsSync } from '../../disk.ts';

interface Wanted {
  /** With `any`, the result is a tree unless the path names one file. */
  readonly type: ShareQuery['type'] | 'any';
  readonly checksum: boolean;
  /** Whether the files become items, so that a matching directory does not bring its own. */
  readonly isItems?: boolean;
}

export interface Lister {
  readonly place?: BlobPlace | undefined;
  /** Whether a placeholder will do if there is no node to ask. */
  readonly isOnlySeen?: boolean | undefined;
  readonly warn?: ((warning: string) => void) | undefined;
  /** Receives the CID of each listed tree that has a `sidecar`. */
  readonly sidecars?: Set<string> | undefined;
}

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
  lister: Lister,
): Promise<FilesRef | undefined> {
  const takesDirectories = wanted.type === 'files' && wanted.isItems !== true;
  const list = takesDirectories ? listWithDirectories : listShare;
  if (given.from === 'ref' && given.ref.share !== undefined)
    return list(shareFilesText(given.ref.share), wanted, lister);
  if (given.from !== 'paths' || !given.paths.some((text) => isOnShare(text, directory)))
    return undefined;
  if (given.paths.length > 1)
    throw new FilesProblem(
      `has ${given.paths.length} paths, but files on a share take one; write a pattern such as share:NAME/{a,b}/*.txt`,
    );
  return list(given.paths[0]!, wanted, lister);
}

/** Is like `listShare`, but a matching directory brings its files. */
export function listWithDirectories(
  text: string,
  wanted: Wanted,
  lister: Lister,
): Promise<FilesRef> {
  const mayMatchDirectory = hasPattern(text) && !descends(text);
  return listShare(mayMatchDirectory ? withDirectoriesMark(text) : text, wanted, lister);
}

/** @throws FilesProblem */
export async function listShare(
  text: string,
  { type, checksum }: Wanted,
  { place, isOnlySeen, warn, sidecars }: Lister,
): Promise<FilesRef> {
  const shown = quote(withoutDirectoriesMark(text));
  const refuse = (problem: string): never => {
    throw new FilesProblem(`refers to ${shown}, which ${problem}`);
  };
  // The path is first tried as a file's name, and only a node can tell if a directory matches.
  const isMarked = type === 'files' && place?.shares !== undefined;
  const share = readSharePath(isMarked ? text : withoutDirectoriesMark(text));
  if ('problem' in share) return refuse(share.problem);
  if (place?.shares === undefined) {
    if (isOnlySeen !== true) return refuse('only a node can look up');
    const unknown = { cid: 'unknown' as FilesRef['cid'], size: 0, count: 1, share };
    return type === 'file'
      ? { ...unknown, kind: 'file', name: 'unknown' }
      : { ...unknown, kind: 'tree', name: '' };
  }
  const found = (
    await place.shares.list([{ ...share, type: type === 'any' ? 'file' : type, checksum }])
  )[0]!;
  if (!('problem' in found)) {
    const { leftOut, sidecar, ...ref } = found;
    if (sidecar !== undefined) sidecars?.add(ref.cid);
    for (const notice of leftOut ? noticesOf(leftOut, refuse) : []) warn?.(`${shown} ${notice}`);
    return ref;
  }
  if (type !== 'any') return refuse(found.problem);
  const tree = await listShare(text, { type: 'files', checksum }, { place, warn });
  // A file that has only just become readable must not be given as a directory.
  return tree.share?.patterns && !hasPattern(share.path) ? refuse(found.problem) : tree;
}

function noticesOf({ hidden, system }: LeftOut, refuse: (problem: string) => never): string[] {
  const notices = hidden === '' ? [] : [hidden];
  if (system === '' || systemFilesChoice() === 'skip') return notices;
  const notice = `has system files that are not listed: ${system}. Name them in a pattern, or set SKEIN_SYSTEM_FILES to \`skip\``;
  // Reruns and triggers list the share again on a node, which does not have the user's variables.
  if (systemFilesChoice() === 'send') refuse(`${notice}; \`send\` does not apply to shares`);
  return [...notices, notice];
}
