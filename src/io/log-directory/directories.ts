/**
 * Manages the Raft log directories of a data directory: the active `log` and those that were set
 * aside. A replacement log is written under another name and renamed last.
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
/** A complete log that is about to be renamed to `log`. */
const NEXT_FOLDER = 'log-next';
const ASIDE_PREFIX = 'log-set-aside-';

/** Returns the log directory, creating it on the first start. Completes an interrupted `useLog`. */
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

/** Returns the log directories that were set aside, oldest first. */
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
  // An earlier process was interrupted between these steps.
  if (existsSync(next)) renameSync(next, asideName(dataDir, now));
  // If this process is interrupted from here on, the next start finds the log under this name.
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

function syncFolder(folder: string): void {
  // Windows cannot open directories for syncing, but journals its renames.
  if (process.platform === 'win32') return;
  const file = openSync(folder, 'r');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}
