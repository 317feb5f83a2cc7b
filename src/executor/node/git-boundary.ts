/**
 * Stops git in a module from finding a repository that contains the node's data directory, where
 * `git reset --hard` would destroy the owner's work.
 */
import { existsSync, realpathSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const BARRIER = 'Skein wrote this file so that git in a module cannot reach a repository above.\n';

/**
 * Returns the environment variable that ends git's search below the node's directories and the
 * temporary directory. A module may clear its environment, and the variable cannot hold a path with
 * a colon. So if a repository could be reached, this also writes an invalid `.git` file, at which
 * git stops with an error. Throws file-system errors.
 * @param workDir The real path of the directory that contains all working directories.
 */
export function confineGit(workDir: string, inherited = ''): Record<string, string> {
  const barrier = path.join(workDir, '.git');
  const isExposed = workDir.includes(path.delimiter) || isBelowRepository(workDir);
  if (isExposed && !existsSync(barrier)) writeFileSync(barrier, BARRIER);
  // git ignores a ceiling that is its current directory, so the parents are listed too.
  const ceilings = [workDir, existsSync(tmpdir()) ? realpathSync(tmpdir()) : tmpdir()]
    .flatMap((directory) => [directory, path.dirname(directory)])
    .filter((directory) => !directory.includes(path.delimiter));
  // The inherited entries come last, because an empty one stops git from resolving later symlinks.
  const all = inherited === '' ? ceilings : [...ceilings, inherited];
  return { GIT_CEILING_DIRECTORIES: all.join(path.delimiter) };
}

function isBelowRepository(directory: string): boolean {
  const parent = path.dirname(directory);
  if (parent === directory) return false;
  return existsSync(path.join(parent, '.git')) || isBelowRepository(parent);
}
