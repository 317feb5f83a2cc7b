/** Builds the tree of source files that a module receives: all of them, or one subdirectory. */
import type { BlobFile, BlobFolder, FileTree } from '../../../core/cell/spec/types.ts';
import type { FoundSource, LocalFile } from './find-source.ts';
import type { NamedBlob } from '../params/param-files.ts';

/** The maximum number of symlinks to follow. A longer chain is treated as a loop. */
const STEPS_MAX = 40;

type SourceEntries = Pick<FoundSource, 'folders' | 'links'> & {
  readonly files: ReadonlyMap<string, Pick<LocalFile, 'executable' | 'marks'>>;
};

export function isIn(where: string, folder: string): boolean {
  return folder === '' || where.startsWith(`${folder}/`);
}

/**
 * @param folder A subdirectory of the source root, or '' for all files.
 * @param named The blob of each uploaded file, by path.
 */
export function sourceTree(
  folder: string,
  found: SourceEntries,
  named: ReadonlyMap<string, NamedBlob>,
): FileTree {
  const start = folder === '' ? 0 : folder.length + 1;
  const files: BlobFile[] = [];
  const folders: BlobFolder[] = [];
  const addFile = (path: string, from: string, link?: string): void => {
    const blob = named.get(from);
    const { executable, marks } = found.files.get(from)!;
    // A file that was deleted after it was found has no blob.
    if (blob !== undefined)
      files.push({ path, ...blob, executable, marks, ...(link === undefined ? {} : { link }) });
  };
  for (const path of found.files.keys()) if (isIn(path, folder)) addFile(path.slice(start), path);
  for (const [path, marks] of found.folders)
    if (isIn(path, folder)) folders.push({ path: path.slice(start), marks });
  for (const [path, to] of found.links) {
    const target = isIn(path, folder) ? behind(to, found) : undefined;
    if (target === undefined) continue;
    const own = path.slice(start);
    // A symlink that points outside the subdirectory is replaced with its target.
    const link = isIn(to, folder) ? to.slice(start) : undefined;
    if (found.files.has(target)) {
      addFile(own, target, link);
      continue;
    }
    folders.push({
      path: own,
      marks: found.folders.get(target)!,
      ...(link === undefined ? {} : { link }),
    });
    // Also add the linked directory's files, for nodes that do not create symlinks. Skip this if
    // the link points to one of its own ancestors, which would recurse forever.
    if (!isIn(path, target))
      for (const from of found.files.keys())
        if (isIn(from, target)) addFile(`${own}${from.slice(target.length)}`, from);
  }
  return { files, folders };
}

/** Follows a chain of symlinks to its file or directory. Returns undefined for a loop. */
function behind(to: string, { files, folders, links }: SourceEntries): string | undefined {
  let at = to;
  for (let steps = 0; steps < STEPS_MAX; steps++) {
    if (files.has(at) || folders.has(at)) return at;
    const next = links.get(at);
    if (next === undefined) return undefined;
    at = next;
  }
  return undefined;
}
