/**
 * Manages the Raft log directories in a data directory. `log` is the active one, and replaced logs
 * are kept as `log-set-aside-TIME`. A replacement log is written under another name and renamed to
 * `log` when it is complete.
 */
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
} from 'node:fs';
import { basename, join } from 'node:path';

const LOG_FOLDER = 'log';
/** The temporary name of a complete replacement log, just before it is renamed to `log`. */
const NEXT_FOLDER = 'log-next';
const ASIDE_PREFIX = 'log-set-aside-';

/**
 * Returns the Raft log directory, and creates it on the first start. If a crash interrupted the
 * replacement of the log (`useLog`), this finishes the replacement.
 */
export function openLogDirectory(dataDir: string): string {
  const folder = logDirectory(dataDir);
  const next = join(dataDir, NEXT_FOLDER);
  if (!existsSync(folder) && existsSync(next)) renameSync(next, folder);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  return folder;
}

export function logDirectory(dataDir: string): string {
  return join(dataDir, LOG_FOLDER);
}

export function isAside(folder: string): boolean {
  return basename(folder).startsWith(ASIDE_PREFIX);
}

/** Returns the directories of earlier Raft logs that were replaced but kept, oldest first. */
export function setAsideLogs(dataDir: string): readonly string[] {
  return readdirSync(dataDir)
    .filter((name) => name.startsWith(ASIDE_PREFIX))
    .toSorted()
    .map((name) => join(dataDir, name));
}

/**
 * Makes the complete log in `folder` the active one, and sets the previous log aside.
 * @param now Wall-clock time in ms.
 * @returns The new path of the previous log, or '' if there was none.
 */
export function useLog(dataDir: string, folder: string, now: number): string {
  const present = logDirectory(dataDir);
  const next = join(dataDir, NEXT_FOLDER);
  // If `log-next` exists, an earlier process was interrupted while replacing the log. Move that
  // directory aside.
  if (existsSync(next)) renameSync(next, asideName(dataDir, now));
  // If this process is interrupted after this rename, the next start finds the new log as
  // `log-next`.
  renameSync(folder, next);
  const aside = existsSync(present) ? asideName(dataDir, now) : '';
  if (aside !== '') renameSync(present, aside);
  renameSync(next, present);
  syncFolder(dataDir);
  return aside;
}

/** Returns an unused directory name with a timestamp that is valid on every file system. */
function asideName(dataDir: string, now: number): string {
  const time = new Date(now).toISOString().slice(0, 19).replaceAll(':', '-');
  const name = join(dataDir, `${ASIDE_PREFIX}${time}`);
  let free = name;
  for (let i = 2; existsSync(free); i += 1) free = `${name}-${i}`;
  return free;
}

export function syncFolder(folder: string): void {
  // Windows cannot sync directories. Skipping the sync is safe there, because renames are
  // journalled.
  if (process.platform === 'win32') return;
  const file = openSync(folder, 'r');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}
