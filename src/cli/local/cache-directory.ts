/** The directory of `--cache-dir`, in which the cached results of `--local` outlast its node. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessage, usageError } from '../../errors.ts';

export const RESULTS_FILE = 'results.cache';
const IGNORE_FILE = '.gitignore';
/** The directory must not become a source, or saving the cache would change every cache key. */
const IGNORE_ALL = '# Skein keeps cached results in this directory.\n*\n';

/**
 * Creates the directory if it is missing.
 * @throws SkeinError OPTION_INVALID if it has other files, or is not writable.
 */
export function prepareCacheDirectory(directory: string): void {
  const names = attempt(directory, () => {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return readdirSync(directory);
  });
  const foreign = names.find((name) => !isOwnFile(name));
  if (foreign !== undefined)
    throw usageError(
      `--cache-dir ${directory} has other files than the cache, such as ${foreign}`,
      'Nothing was changed. Choose a new or an empty directory.',
    );
  if (!names.includes(IGNORE_FILE))
    attempt(directory, () => writeFileSync(join(directory, IGNORE_FILE), IGNORE_ALL));
}

/** The names of unfinished files begin with that of the results. */
function isOwnFile(name: string): boolean {
  return name.startsWith(RESULTS_FILE) || name === IGNORE_FILE || name === 'lost+found';
}

function attempt<T>(directory: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw usageError(
      `--cache-dir ${directory} cannot be used: ${errorMessage(error)}`,
      'Choose a directory that you may write to.',
    );
  }
}
