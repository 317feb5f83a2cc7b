/**
 * Lists the data directories that this user's nodes have used. An explicit `--data-dir` can be
 * anywhere, so the node records its path for the CLI to find. The records are in `named/`, beside
 * the default data directories.
 */
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { dataRoot, defaultDataDirNames } from '../paths.ts';
import { isDataRootShared, otherHostOf } from './host-dirs.ts';
import { temporaryDirs } from './temporary-dirs.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const NOTES_FOLDER = 'named';
/** The number of recorded paths to keep. The oldest are deleted first. */
const NOTES_MAX = 64;

/** Returns the directories of this host's nodes. */
export function knownDataDirs(env: Environment = process.env): string[] {
  return dataDirsOfAllHosts(env).filter((dir) => otherHostOf(dir) === undefined);
}

/**
 * Returns the default directories by number, then those of temporary nodes, and then the explicit
 * ones, most recently used first.
 */
export function dataDirsOfAllHosts(env: Environment): string[] {
  const root = dataRoot(env);
  const usual = defaultDataDirNames(root).map((name) => join(root, name));
  const named = notesIn(join(root, NOTES_FOLDER)).map(({ dir }) => dir);
  return [...new Set([...usual, ...temporaryDirs(env), ...named])];
}

/**
 * Records a data directory, on a best-effort basis. Without the record, the CLI needs `--data-dir`
 * each time.
 */
export function rememberDataDir(dir: string, env: Environment = process.env): void {
  const root = dataRoot(env);
  if (defaultDataDirNames(root).some((name) => join(root, name) === dir)) return;
  const folder = join(root, NOTES_FOLDER);
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const name = createHash('sha256').update(dir).digest('hex').slice(0, 24);
    writeFileSync(join(folder, name), `${dir}\n`);
    // In a shared home directory, a missing path may exist on another host.
    const isShared = isDataRootShared(env);
    const old = notesIn(folder).filter(
      (note, at) => at >= NOTES_MAX || (!isShared && !existsSync(note.dir)),
    );
    for (const { file } of old) rmSync(file, { force: true });
  } catch {
    // The home directory is read-only or missing.
  }
}

interface DirNote {
  readonly file: string;
  readonly dir: string;
  readonly writtenMs: number;
}

function notesIn(folder: string): DirNote[] {
  try {
    return readdirSync(folder)
      .flatMap((name) => noteOf(join(folder, name)))
      .toSorted((a, b) => b.writtenMs - a.writtenMs);
  } catch {
    return [];
  }
}

/**
 * Reads a file that records the path of a data directory. Returns an empty list on error, because
 * another node may have just deleted the file.
 */
function noteOf(file: string): DirNote[] {
  try {
    const dir = readFileSync(file, 'utf8').trimEnd();
    return isAbsolute(dir) ? [{ file, dir, writtenMs: statSync(file).mtimeMs }] : [];
  } catch {
    return [];
  }
}
