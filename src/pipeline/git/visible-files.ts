/** Asks git which files it sees: the tracked ones, and the untracked ones that are not ignored. */
import { homedir } from 'node:os';
import path from 'node:path';
import { GitFailure, recordsOf, runGit } from './run-git.ts';

/** The mode of a submodule in the index. */
export const SUBMODULE_MODE = '160000';

/** On these systems, a name on disk may differ from git's in case or in Unicode normalisation. */
const isFolding = process.platform === 'darwin' || process.platform === 'win32';

function keyOf(where: string): string {
  return isFolding ? where.normalize().toLowerCase() : where;
}

/** The files of one or more nested checkouts. Paths are relative to `top` and separated by `/`. */
export class VisibleFiles {
  readonly #top: string;
  readonly #listed = new Set<string>();
  /** These two sets also hold the parent directories of their files. */
  readonly #tracked = new Set<string>();
  readonly #untracked = new Set<string>();
  readonly #submodules = new Set<string>();

  constructor(top: string) {
    this.#top = top;
  }

  /**
   * Adds the files below a directory, except those of the checkouts that are nested in it.
   * @throws GitFailure
   */
  async list(folder: string): Promise<void> {
    if (this.#listed.has(folder)) return;
    const directory = path.join(this.#top, folder);
    const [index, others] = await Promise.all([
      runGit(directory, ['ls-files', '-z', '--stage']),
      runGit(directory, ['ls-files', '-z', '--others', '--exclude-standard']),
    ]);
    const prefix = folder === '' ? '' : `${folder}/`;
    for (const entry of recordsOf(index, '\0')) {
      const key = keyOf(prefix + entry.slice(entry.indexOf('\t') + 1));
      addWithParents(this.#tracked, key);
      if (entry.startsWith(SUBMODULE_MODE)) this.#submodules.add(key);
    }
    // An untracked checkout is listed as one entry that ends with a slash.
    for (const name of recordsOf(others, '\0'))
      addWithParents(this.#untracked, keyOf(prefix + name.replace(/\/$/, '')));
    this.#listed.add(folder);
  }

  /** Whether the path is a tracked file, or a directory that contains one. */
  isTracked(where: string): boolean {
    return this.#tracked.has(keyOf(where));
  }

  /** Whether the path is an untracked file that is not ignored, or a directory that contains one. */
  isUntracked(where: string): boolean {
    return this.#untracked.has(keyOf(where));
  }

  isSubmodule(where: string): boolean {
    return this.#submodules.has(keyOf(where));
  }
}

function addWithParents(paths: Set<string>, where: string): void {
  let at = where;
  while (at !== '' && !paths.has(at)) {
    paths.add(at);
    at = at.slice(0, Math.max(0, at.lastIndexOf('/')));
  }
}

/** Returns the path of the user's global ignore file, which may not exist. */
export async function globalIgnoreFile(directory: string): Promise<string> {
  try {
    const named = await runGit(directory, ['config', '-z', '--path', 'core.excludesFile']);
    return path.resolve(directory, named.slice(0, -1));
  } catch (error) {
    // The setting is absent, or git is not installed.
    if (!(error instanceof GitFailure)) throw error;
    const config = process.env['XDG_CONFIG_HOME'] || path.join(homedir(), '.config');
    return path.join(config, 'git', 'ignore');
  }
}
