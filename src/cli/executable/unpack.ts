/**
 * Writes the files that the single executable carries into a directory. Worker threads, child
 * processes and esbuild need real files.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { privateDirectory } from '../private-directory.ts';

export interface PackedFile {
  /** The path within the directory, with forward slashes. */
  readonly path: string;
  readonly size: number;
  readonly isExecutable: boolean;
}

/**
 * Writes the files that are missing or have the wrong size. Each file appears atomically and is
 * the same for every writer, so concurrent calls need no lock.
 * @param isReadable Whether other users may read the files.
 * @returns The directory's path without symbolic links, which is the one that was checked.
 * @throws Error if the directory cannot be written, or if other users could replace its files
 */
export function unpack(
  directory: string,
  files: readonly PackedFile[],
  contentOf: (path: string) => Uint8Array,
  isReadable = false,
): string {
  const root = privateDirectory(resolve(directory), isReadable);
  const mode = isReadable ? 0o755 : 0o700;
  for (const { path, size, isExecutable } of files) {
    const target = join(root, path);
    const isPresent = (): boolean => statSync(target, { throwIfNoEntry: false })?.size === size;
    if (isPresent()) continue;
    const temporary = `${target}.${randomBytes(6).toString('hex')}.tmp`;
    mkdirSync(dirname(target), { recursive: true, mode });
    try {
      // Without the flush, a power failure could leave a file of the right size without its content.
      writeFileSync(temporary, contentOf(path), {
        mode: isExecutable ? mode : mode & 0o666,
        flush: true,
      });
      renameSync(temporary, target);
    } catch (error) {
      rmSync(temporary, { force: true });
      // Windows cannot replace a file that another process has just written and is using.
      if (!isPresent()) throw error;
    }
  }
  return root;
}
