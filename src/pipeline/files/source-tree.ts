/** The files beside a pipeline as a module gets them: all, or those of one folder. */
import type { BlobFile, BlobFolder, FileTree } from '../../core/cell/spec/types.ts';
import type { FoundSource } from './find-source.ts';
import type { NamedBlob } from './param-files.ts';

/** Links that lead to links; more of them go round in a circle. */
const STEPS_MAX = 40;

export function isIn(where: string, folder: string): boolean {
  return folder === '' || where.startsWith(`${folder}/`);
}

/** @param folder below the sources, '' for all of them. @param named what the files became, by path. */
export function sourceTree(
  folder: string,
  found: FoundSource,
  named: ReadonlyMap<string, NamedBlob>,
): FileTree {
  const start = folder === '' ? 0 : folder.length + 1;
  const files: BlobFile[] = [];
  const folders: BlobFolder[] = [];
  const addFile = (path: string, from: string, link?: string): void => {
    const blob = named.get(from);
    const { executable, marks } = found.files.get(from)!;
    // Gone since it was found.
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
    // One that leads out of the folder is as good as what it leads to.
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
    // For whoever makes no links. What it lies in itself has no end.
    if (!isIn(path, target))
      for (const from of found.files.keys())
        if (isIn(from, target)) addFile(`${own}${from.slice(target.length)}`, from);
  }
  return { files, folders };
}

/** @returns the file or folder that a link leads to in the end; undefined for a circle. */
function behind(to: string, { files, folders, links }: FoundSource): string | undefined {
  let at = to;
  for (let steps = 0; steps < STEPS_MAX; steps++) {
    if (files.has(at) || folders.has(at)) return at;
    const next = links.get(at);
    if (next === undefined) return undefined;
    at = next;
  }
  return undefined;
}
