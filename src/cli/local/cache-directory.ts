/** The directory of `--cache-dir`, in which the cached results of `--local` outlast its node. */
import {
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { errorMessage, usageError } from '../../errors.ts';

export const RESULTS_FILE = 'results.cache';
/** The first line of the results. A later format has another number. */
export const SIGNATURE = 'skein results 1\n';
const SIGNATURE_START = 'skein results ';
/** The name of a save in progress, as `partialName` makes it. */
const PARTIAL_FILE = /^results\.cache\.\w{8}\.partial$/;
/** A save that has written nothing for this long was killed. */
const ABANDONED_MS = 3_600_000;
const IGNORE_FILE = '.gitignore';
/** The directory must not become a source, or saving the cache would change every cache key. */
const IGNORE_ALL = '# Skein keeps cached results in this directory.\n*\n';

/**
 * Creates the directory if it is missing, and removes the remains of killed saves.
 * @throws SkeinError OPTION_INVALID if it has other files, or is not writable.
 */
export function prepareCacheDirectory(directory: string): void {
  const names = attempt(directory, () => {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return readdirSync(directory);
  });
  const foreign = attempt(directory, () =>
    names.find((name) => !isOwnFile(directory, name, names)),
  );
  if (foreign !== undefined)
    throw usageError(
      `--cache-dir ${directory} has other files than the cache, such as ${foreign}`,
      'Nothing was changed. Choose a new or an empty directory.',
    );
  attempt(directory, () => {
    if (!names.includes(IGNORE_FILE)) writeFileSync(join(directory, IGNORE_FILE), IGNORE_ALL);
    for (const name of names) if (PARTIAL_FILE.test(name)) removeIfAbandoned(join(directory, name));
  });
}

/** Returns the name under which a node writes the results until they are complete. */
export function partialName(nodeId: string): string {
  return `${RESULTS_FILE}.${nodeId.slice(-8)}.partial`;
}

function isOwnFile(directory: string, name: string, names: readonly string[]): boolean {
  if (name !== RESULTS_FILE)
    return PARTIAL_FILE.test(name) || name === IGNORE_FILE || name === 'lost+found';
  // Damaged results may have lost their signature, and a CI system may not store `.gitignore`.
  return (
    hasSignature(join(directory, name)) ||
    (names.includes(IGNORE_FILE) &&
      readFileSync(join(directory, IGNORE_FILE), 'utf8') === IGNORE_ALL)
  );
}

function hasSignature(file: string): boolean {
  const start = Buffer.alloc(SIGNATURE_START.length);
  const descriptor = openSync(file, 'r');
  try {
    readSync(descriptor, start);
  } finally {
    closeSync(descriptor);
  }
  return start.toString() === SIGNATURE_START;
}

/** A recent file may belong to another run, which may also rename it at any moment. */
function removeIfAbandoned(file: string): void {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats !== undefined && Date.now() - stats.mtimeMs > ABANDONED_MS)
    rmSync(file, { force: true });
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
