/** Creates and checks one-line files that only their owner may read, such as keys and tokens. */
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { shellQuoteFile } from '../../core/text/shell-quote.ts';

/**
 * Writes a temporary file and hard-links it to `path`. `link` fails if the name exists, so exactly
 * one process wins and readers never see a partial line. Throws file system errors.
 * @returns False if another process created the file first.
 */
export function createSecretFile(path: string, text: string): boolean {
  const temporary = temporaryName(path);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeSynced(temporary, `${text}\n`);
  try {
    linkSync(temporary, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  } finally {
    unlinkSync(temporary);
  }
}

/**
 * Creates or replaces a file atomically, and syncs it to disk. After a crash, the file has either
 * its old or its new content. Throws file system errors.
 */
export function replaceSecretFile(path: string, text: string): void {
  const temporary = temporaryName(path);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  try {
    writeSynced(temporary, `${text}\n`);
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
  // Windows cannot sync directories, but it journals renames.
  if (process.platform === 'win32') return;
  const directory = openSync(dirname(path), 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

function temporaryName(path: string): string {
  return `${path}.${process.pid}.${randomBytes(4).toString('hex')}`;
}

function writeSynced(path: string, content: string): void {
  const file = openSync(path, 'wx', 0o600);
  try {
    writeFileSync(file, content);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/**
 * Returns warnings if other users can read or replace the file.
 * @param what The name of the secret, for the messages.
 */
export function secretFileWarnings(path: string, what: string): string[] {
  if (process.platform === 'win32') return [];
  const { mode, uid } = statSync(path);
  const own = process.geteuid?.();
  const warnings: string[] = [];
  if ((mode & 0o077) !== 0)
    warnings.push(
      `the ${what} ${path} is readable by other users (mode 0${(mode & 0o777).toString(8)}); fix it with: chmod 600 ${shellQuoteFile(path)}`,
    );
  if (own !== undefined && uid !== own && uid !== 0)
    warnings.push(
      `the ${what} ${path} belongs to another user (uid ${uid}), who can read and change it`,
    );
  return warnings;
}
