/** Lists the files and directories that are sent for some local paths. */
import { statSync } from 'node:fs';
import path from 'node:path';
import type { BlobFolder } from '../../../../core/cell/spec/types.ts';
import { usageError } from '../../../../errors.ts';
import {
  FilesProblem,
  findDirectory,
  findFiles,
  type FoundFile,
  type FoundTree,
} from '../../../../pipeline/files/params/find-files.ts';

/** All paths in it are absolute. */
export interface SentTree extends FoundTree {
  /** The directories that were named, which `folders` does not include. */
  readonly tops: readonly BlobFolder[];
}

/**
 * @param subject Begins the message of an error.
 * @throws SkeinError OPTION_INVALID
 */
export async function sentTreeOf(subject: string, paths: readonly string[]): Promise<SentTree> {
  const files = new Map<string, FoundFile>();
  const folders = new Map<string, BlobFolder>();
  const tops: BlobFolder[] = [];
  const skipped: string[] = [];
  const refuse = (error: unknown): never => {
    throw error instanceof FilesProblem ? usageError(`${subject} ${error.message}`) : error;
  };
  for (const local of paths) {
    if (statSync(local, { throwIfNoEntry: false })?.isDirectory() !== true) {
      const [file] = (await findFiles([local], local, 'files').catch(refuse)).files;
      files.set(local, { ...file!, path: local });
      continue;
    }
    const found = await findDirectory(local).catch(refuse);
    const absolute = <T extends { path: string; link?: string }>(entry: T): T => ({
      ...entry,
      path: path.join(local, entry.path),
      ...(entry.link !== undefined && { link: path.join(local, entry.link) }),
    });
    for (const file of found.files.map(absolute)) files.set(file.path, file);
    for (const folder of found.folders.map(absolute)) folders.set(folder.path, folder);
    for (const name of found.skipped ?? []) skipped.push(path.join(local, name));
    tops.push(absolute(found.top));
  }
  return { files: [...files.values()], folders: [...folders.values()], tops, skipped };
}

/** Returns an absolute path and each of its parents. */
export function upwardsFrom(local: string): string[] {
  const paths = [local];
  for (let above = path.dirname(local); above !== paths.at(-1); above = path.dirname(above))
    paths.push(above);
  return paths;
}

export function isWithinAny(paths: ReadonlySet<string>, local: string): boolean {
  return paths.size > 0 && upwardsFrom(local).some((above) => paths.has(above));
}
