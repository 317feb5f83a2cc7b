/**
 * Remembers which files `--out` downloaded into a directory, so that a later run can tell them from
 * the user's own files there. The record decides only about a warning, never about what is sent, so
 * it is kept in the cache directory and errors are ignored.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { tryOr } from '../../errors.ts';
import { cacheRoot } from '../../io/paths.ts';
import type { CliIo } from '../io.ts';

/** Beyond these limits, the oldest entries are forgotten. */
const DIRECTORIES_MAX = 256;
const FILES_MAX = 200_000;

export function recordDownloads(env: CliIo['env'], folder: string, files: readonly string[]): void {
  try {
    const record = recordOf(env, folder);
    const records = path.dirname(record);
    const stamps = new Set([...files.map(stampOf), ...readStamps(env, folder)]);
    fs.mkdirSync(records, { recursive: true, mode: 0o700 });
    fs.writeFileSync(record, [...stamps].slice(0, FILES_MAX).join('\n'));
    const newestFirst = fs
      .readdirSync(records)
      .map((name) => ({ name, writtenMs: fs.statSync(path.join(records, name)).mtimeMs }))
      .toSorted((a, b) => b.writtenMs - a.writtenMs);
    for (const { name } of newestFirst.slice(DIRECTORIES_MAX)) fs.rmSync(path.join(records, name));
  } catch {
    // The cache directory is read-only, or another command is changing it.
  }
}

/** Returns a test for whether a file was downloaded into `folder` and has not changed since. */
export function downloadedInto(env: CliIo['env'], folder: string): (file: string) => boolean {
  let stamps: ReadonlySet<string | undefined> | undefined;
  return (file) => (stamps ??= new Set(readStamps(env, folder))).has(stampOf(file));
}

function readStamps(env: CliIo['env'], folder: string): string[] {
  return tryOr(() => fs.readFileSync(recordOf(env, folder), 'utf8').split('\n'), []);
}

function recordOf(env: CliIo['env'], folder: string): string {
  const name = createHash('sha256').update(fs.realpathSync(folder)).digest('hex').slice(0, 24);
  return path.join(cacheRoot(env), 'downloads', name);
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
