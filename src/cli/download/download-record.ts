/**
 * Remembers which files were downloaded into a directory, so that a later run can tell them from the
 * user's own files there. Without a record nothing is removed, and the same files are sent, so it is
 * kept in the cache directory.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { SavedResult } from '../../core/cell/spec/shares/result-identity.ts';
import { tryOr } from '../../errors.ts';
import { cacheRoot } from '../../io/paths.ts';
import { isResultRecord } from '../../io/results/leftovers/result-record.ts';
import type { CliIo } from '../io.ts';

/** Beyond these limits, the oldest entries are forgotten. */
const DIRECTORIES_MAX = 256;
const FILES_MAX = 200_000;

/** The directories for each kind of record. */
const STAMPS = 'downloads';
const RESULTS = 'downloaded-results';
const OWN_PATHS = 'result-directories';

type OwnPath = readonly [path: string, identity: string];

export function recordDownloads(env: CliIo['env'], folder: string, files: readonly string[]): void {
  try {
    const stamps = new Set([...files.map(stampOf), ...readStamps(env, folder)]);
    writeRecord(recordOf(env, folder), [...stamps].slice(0, FILES_MAX).join('\n'));
  } catch {
    // The cache directory is read-only, or another command is changing it.
  }
}

/** Returns a test for whether a file was downloaded into `folder` and has not changed since. */
export function downloadedInto(env: CliIo['env'], folder: string): (file: string) => boolean {
  let stamps: ReadonlySet<string | undefined> | undefined;
  return (file) => (stamps ??= new Set(readStamps(env, folder))).has(stampOf(file));
}

/** Returns which module and item each downloaded file came from. */
export function readResults(env: CliIo['env'], folder: string): SavedResult[] {
  const read = (): unknown => JSON.parse(fs.readFileSync(recordOf(env, folder, RESULTS), 'utf8'));
  const results = tryOr(read, undefined);
  return isResultRecord(results) ? results : [];
}

export function writeResults(
  env: CliIo['env'],
  folder: string,
  results: readonly SavedResult[],
): void {
  writeRecord(recordOf(env, folder, RESULTS), JSON.stringify(results));
}

/** Returns the directories and symlinks that a command of `skein exec` has made from `folder`. */
export function readOwnPaths(env: CliIo['env'], folder: string, command: string): OwnPath[] {
  const read = (): unknown =>
    JSON.parse(fs.readFileSync(recordOf(env, folder, OWN_PATHS, command), 'utf8'));
  const entries = tryOr(read, undefined);
  const isOwnPath = (entry: unknown): entry is OwnPath =>
    Array.isArray(entry) && entry.length === 2;
  return Array.isArray(entries) ? entries.filter(isOwnPath) : [];
}

export function writeOwnPaths(
  env: CliIo['env'],
  folder: string,
  command: string,
  entries: readonly OwnPath[],
): void {
  writeRecord(recordOf(env, folder, OWN_PATHS, command), JSON.stringify(entries));
}

function writeRecord(record: string, text: string): void {
  const records = path.dirname(record);
  const temporary = `${record}.${process.pid}`;
  fs.mkdirSync(records, { recursive: true, mode: 0o700 });
  fs.writeFileSync(temporary, text);
  fs.renameSync(temporary, record);
  const newestFirst = fs
    .readdirSync(records)
    .map((name) => path.join(records, name))
    .map((file) => ({ file, writtenMs: tryOr(() => fs.statSync(file).mtimeMs, 0) }))
    .toSorted((a, b) => b.writtenMs - a.writtenMs);
  for (const { file } of newestFirst.slice(DIRECTORIES_MAX)) fs.rmSync(file, { force: true });
}

function readStamps(env: CliIo['env'], folder: string): string[] {
  return tryOr(() => fs.readFileSync(recordOf(env, folder), 'utf8').split('\n'), []);
}

function recordOf(env: CliIo['env'], folder: string, kind = STAMPS, key = ''): string {
  const name = createHash('sha256')
    .update(fs.realpathSync(folder) + key)
    .digest('hex')
    .slice(0, 24);
  return path.join(cacheRoot(env), kind, name);
}

/** A file keeps its stamp when it is renamed to a numbered backup. */
function stampOf(file: string): string | undefined {
  try {
    const { ino, size, mtimeMs } = fs.lstatSync(file);
    return `${ino} ${size} ${mtimeMs}`;
  } catch {
    return undefined;
  }
}
