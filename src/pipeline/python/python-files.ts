/** Where the Python bundler reads from: the local disk, or files that arrived with a request. */
import path from 'node:path';
import { isPythonPath } from '../fields/module/action/action.ts';
import { readFile, readdir, stat } from '../disk.ts';

/** Paths are absolute. */
export interface PythonFiles {
  /**
   * Returns the names of the Python files in a directory, and those of its subdirectories with a
   * final `/`. The list is empty if the directory does not exist.
   */
  list(directory: string): Promise<readonly string[]>;
  read(file: string): Promise<Uint8Array>;
}

export const filesOnDisk: PythonFiles = {
  async list(directory) {
    const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
    const names: string[] = [];
    for (const entry of entries) {
      const target = entry.isSymbolicLink()
        ? await stat(path.join(directory, entry.name)).catch(() => undefined)
        : entry;
      if (target?.isDirectory() === true) names.push(`${entry.name}/`);
      else if (target?.isFile() === true && isPythonPath(entry.name)) names.push(entry.name);
    }
    return names;
  },
  read: (file) => readFile(file),
};
