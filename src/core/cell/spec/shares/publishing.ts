/** The rules for the paths of published files, which the compiler and the worker both apply. */
import { Hasher } from '../../../lib/hash.ts';
import { submittedFiles, withoutLinked } from '../files/files.ts';
import { FILES_COUNT_MAX } from '../limits.ts';
import { filesOfRow, submittedRows } from '../lists/rows.ts';
import type { BlobFile, BlobFolder, FileTree, RunSpec } from '../types.ts';
import { shareFilesText } from './share-files.ts';
import { sharePathText, type SharePath } from './share-path.ts';
import { selectionOf } from './share-selection.ts';

/** The file in a destination that records which run has published each of the others. */
export const LEDGER_NAME = '.skein-published';

export function joinPath(directory: string, path: string): string {
  return [directory, path].filter(Boolean).join('/');
}

/** Reverses `joinPath`. */
export function pathBelow(directory: string, path: string): string {
  return directory === '' ? path : path.slice(directory.length + 1);
}

/** Returns `a` and `a/b` for `a/b/c`. */
export function parentsOf(path: string): string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

/** Many file servers ignore case and Unicode normalisation. */
export function foldedPath(path: string): string {
  return path.normalize().toLowerCase();
}

export function destinationId(destination: SharePath): string {
  return new Hasher().text(sharePathText(destination)).hex();
}

/** Linux also takes a path through more symlinks than this for a loop. */
const LINKS_PER_PATH_MAX = 40;

/**
 * Yields the entries of an output, with a copy of everything that its symlinks to directories lead
 * to. If that is too much, it yields a problem last, which continues a sentence about the output.
 */
export function* withLinksFollowed(tree: FileTree): Generator<BlobFile | BlobFolder | string> {
  const { files, folders } = withoutDangling(withoutLinked(tree));
  const linksTo = Map.groupBy(folders, ({ link }) => link);
  const queue = [...files, ...folders].map((entry) => ({ entry, links: 0 }));
  const lengthMax = queue.length + FILES_COUNT_MAX;
  for (const { entry, links } of queue) {
    yield entry;
    for (const target of parentsOf(entry.path))
      for (const { path } of linksTo.get(target) ?? []) {
        if (links === LINKS_PER_PATH_MAX || queue.length === lengthMax) {
          yield `has symlinks, such as ${path}, that form a loop or lead to more than ${FILES_COUNT_MAX} files and directories; remove them, or publish an archive`;
          return;
        }
        const copy = { ...entry, path: path + entry.path.slice(target.length) };
        queue.push({ entry: copy, links: links + 1 });
      }
  }
}

/** Leaves out the symlinks that lead to nothing, which have no content to copy. */
function withoutDangling({ files, folders }: FileTree): FileTree {
  const links = new Map(folders.flatMap(({ path, link }) => (link ? [[path, link]] : [])));
  if (links.size === 0) return { files, folders };
  const directories = new Set([
    ...[...files, ...folders].flatMap(({ path }) => parentsOf(path)),
    ...folders.flatMap(({ path, link }) => (link === undefined ? path : [])),
  ]);
  const isDangling = (path: string, followed: number): boolean => {
    const link = [...parentsOf(path), path].find((place) => links.has(place));
    if (link === undefined) return !directories.has(path);
    // A loop is reported when the symlinks are followed.
    if (followed === LINKS_PER_PATH_MAX) return false;
    return isDangling(links.get(link)! + path.slice(link.length), followed + 1);
  };
  return { files, folders: folders.filter(({ path }) => !isDangling(path, 0)) };
}

/** Words the error for the output that would be published. */
type Conflict = (module: string, output: string) => string;

/**
 * Returns a function that tells whether a run also reads a path from a share. Those files are listed
 * at submission, so the run would get the result of an earlier one.
 */
export function readConflicts({
  params,
  modules,
}: RunSpec): (share: string, path: string) => Conflict | undefined {
  const ofRows = modules.flatMap(submittedRows).flatMap(filesOfRow);
  const reads = Map.groupBy(
    [...submittedFiles(params).values(), ...ofRows.map(({ ref }) => ref)]
      .flatMap((ref) => ref?.share ?? [])
      .map((share) => ({ share, selects: selectionOf(share) })),
    ({ share }) => sharePathText(share),
  );
  return (name, path) => {
    const file = sharePathText({ name, path });
    for (const base of [...parentsOf(file), file]) {
      const below = file.slice(base.length + 1);
      const read = reads.get(base)?.find(({ selects }) => selects(below));
      if (read !== undefined)
        return (module, output) =>
          `the run would publish ${file}, but it also reads ${shareFilesText(read.share)}, which is listed before the run starts; publish to another directory, or read \${{ needs.${module}.outputs.${output} }} instead`;
    }
    return undefined;
  };
}
