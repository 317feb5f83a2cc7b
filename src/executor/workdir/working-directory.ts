/**
 * The private directory of one execution. It holds the working directory, the inputs, and the files
 * through which the module communicates with Skein.
 */
import {
  closeSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmdirSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { rmdir, unlink } from 'node:fs/promises';
import { join, sep } from 'node:path';
import type { CacheCopy } from './cache-copies/layout.ts';
import { DirectoryPool } from './directory-pool.ts';
import { removeModuleTree } from './isolation/hand-over.ts';
import { isIsolated } from './isolation/module-user.ts';
import { makePath } from './make-path.ts';

export interface ExecutionDirectory {
  readonly path: string;
  readonly work: string;
  /** The directory for input files. */
  readonly inputs: string;
  readonly output: string;
  readonly env: Readonly<Record<string, string>>;
  /** The directory that the module sees at the fixed path. All other members are the node's paths. */
  readonly fixedRoot?: string;
  /** With the fixed path, receives the caches that the module sees under `work`. */
  readonly mountedCaches?: CacheCopy[];
}

const FILES = ['output', 'progress', 'summary.md', 'params.json', 'command.sh'] as const;
const KEPT_FOLDERS = ['in', 'out'] as const;
const FOLDERS = ['work', ...KEPT_FOLDERS] as const;

/**
 * Returns the directory of one supervisor process. It contains the directories of that supervisor's
 * executions.
 */
export function supervisorDirectoryPath(workDir: string, boot: string): string {
  return join(workDir, `s-${boot}`);
}

/** Returns the directory in which the npm packages of functions are unpacked. */
export function npmDirectoryPath(workDir: string): string {
  return join(workDir, 'npm');
}

export function isSupervisorDirectoryName(name: string): boolean {
  return /^s-[0-9a-f]+$/.test(name);
}

/**
 * Returns the private directory of an execution.
 * @param folder The supervisor's directory.
 */
export function executionDirectoryPath(folder: string, id: number): string {
  return join(folder, `x${id}`);
}

/**
 * Returns the value of `paths` in expressions. The separator is `/` on Windows too, as in
 * SKEIN_WORK_DIR.
 * @param folder The execution's directory.
 */
export function executionPaths(folder: string): { readonly work: string; readonly temp: string } {
  const base = folder.replaceAll(sep, '/');
  return { work: `${base}/work`, temp: `${base}/temp` };
}

/**
 * Replaces the values of `paths` that the node evaluated, if the supervisor chose another directory
 * (`stable-paths.ts`). A container has only the real one.
 */
export function withMovedPaths(
  env: Readonly<Record<string, string>>,
  usual: string,
  real: string,
): Readonly<Record<string, string>> {
  if (usual === real) return env;
  const [from, to] = [executionPaths(usual), executionPaths(real)];
  const moved = (value: string): string =>
    value.replaceAll(from.work, () => to.work).replaceAll(from.temp, () => to.temp);
  return Object.fromEntries(Object.entries(env).map(([name, value]) => [name, moved(value)]));
}

/**
 * Returns the path at which an input file is placed.
 * @param where The file's path within the input, with `/` as separator.
 */
export function inputPath(folder: string, variable: string, where: string): string {
  return join(folder, 'in', variable, ...where.split('/'));
}

/** Returns the path of the SKEIN_SUMMARY file in the directory of an execution or a step. */
export function summaryPath(folder: string): string {
  return `${folder}${sep}summary.md`;
}

/**
 * Creates an execution's directory and files. Throws file-system errors.
 * @param params JSON text.
 * @param isProgram Whether it is for a program of `skein exec`.
 */
export function makeExecutionDirectory(
  path: string,
  params: string,
  isProgram = false,
): ExecutionDirectory {
  const pool = isProgram ? spareOfPrograms : spare;
  if (!pool.take(path)) {
    makePath(path, 0o700);
    for (const name of KEPT_FOLDERS) mkdirSync(join(path, name));
    pool.learn(path);
  }
  const work = join(path, 'work');
  mkdirSync(work);
  const output = join(path, 'output');
  const summary = summaryPath(path);
  const paramsFile = join(path, 'params.json');
  const progress = join(path, 'progress');
  for (const file of [output, summary, progress]) closeSync(openSync(file, 'w'));
  writeFileSync(paramsFile, params);
  const inputs = join(path, 'in');
  return {
    path,
    work,
    inputs,
    output,
    // Skein never reads SKEIN_OUTPUT_DIR. Without it, a stored `rm -rf "$SKEIN_OUTPUT_DIR"/*` would
    // delete from the root directory.
    env: {
      SKEIN_WORK_DIR: work,
      SKEIN_INPUT_DIR: inputs,
      SKEIN_OUTPUT_DIR: join(path, 'out'),
      SKEIN_PARAMS_FILE: paramsFile,
      SKEIN_OUTPUT: output,
      SKEIN_SUMMARY: summary,
      SKEIN_PROGRESS: progress,
    },
  };
}

/**
 * Creates an execution's directory with nothing but the working directory, for a function without
 * inputs. Throws file-system errors.
 * @param pool A pool from `bareDirectoryPool`, which is tried first.
 */
export function makeBareDirectory(path: string, pool?: DirectoryPool): ExecutionDirectory {
  const work = join(path, 'work');
  if (pool?.take(path) !== true) {
    makePath(path, 0o700);
    mkdirSync(work);
    pool?.learn(path);
  }
  return { path, work, inputs: join(path, 'in'), output: join(path, 'output'), env: {} };
}

/** Returns a pool for directories from `makeBareDirectory`, working directory included. */
export function bareDirectoryPool(): DirectoryPool {
  return new DirectoryPool(['work'], removeBareDirectory);
}

/** Deletes a directory from `makeBareDirectory` in the background. */
export function removeBareDirectory(path: string): void {
  leftovers.remove({ path, dispose: removeSmall, folders: ['work'] });
}

/**
 * Deletes an execution's directory. Skein's own files, such as the parameters, are deleted
 * immediately, and the rest in the background. The next supervisor deletes anything that remains.
 * @param isAbandoned Whether no process can refer to the directory any more, so that it may be
 * renamed and reused.
 * @param isProgram Whether it was made for a program of `skein exec`.
 */
export function removeExecutionDirectory(
  path: string,
  isAbandoned = false,
  isProgram = false,
): void {
  for (const name of FILES) {
    try {
      unlinkSync(join(path, name));
    } catch {
      // The file was never created, was deleted by the module, or will be deleted with its
      // directory.
    }
  }
  const keep = isProgram ? keepForProgram : keepUntouched;
  leftovers.remove({ path, dispose: isAbandoned ? keep : removeSmall, folders: FOLDERS });
}

interface Leftover {
  readonly path: string;
  /** Deletes the directory or puts it into a pool. If it rejects, the whole tree is deleted. */
  readonly dispose: (path: string) => Promise<void>;
  /** The subdirectories that it was created with. */
  readonly folders: readonly string[];
}

/**
 * Deletes the directories of finished modules in the background, a few at a time. On a disk mounted
 * with `discard`, a synchronous deletion would block the supervisor for 3 ms, delaying other
 * modules.
 */
class Leftovers {
  readonly #waiting: Leftover[] = [];
  #lanes = 0;

  remove(leftover: Leftover): void {
    // If directories pile up faster than they are deleted, delete synchronously to apply
    // backpressure.
    if (this.#waiting.length >= WAITING_MAX && removedNow(leftover)) return;
    this.#waiting.push(leftover);
    if (this.#lanes < LANES) void this.#work();
  }

  async #work(): Promise<void> {
    this.#lanes += 1;
    for (let next = this.#waiting.pop(); next !== undefined; next = this.#waiting.pop()) {
      const { path, dispose } = next;
      // Deleting a large directory may take long, so `removeFilled` is not awaited.
      await dispose(path).catch(() => removeFilled(path));
    }
    this.#lanes -= 1;
  }
}

/**
 * The number of concurrent deletions. It is half of libuv's thread pool, leaving the rest for logs
 * and file copies.
 */
const LANES = 2;
const WAITING_MAX = 1000;
/** The limits of a directory that `removeSmall` deletes. */
const SMALL_ENTRIES_MAX = 64;
const SMALL_DIRECTORY_BYTES_MAX = 4096;
const SMALL_FILE_BYTES_MAX = 16 * 1024 * 1024;
const leftovers = new Leftovers();
const spare = new DirectoryPool(KEPT_FOLDERS, removeFilled);
/** A program may have run for long, so its directory never goes to a module that gets inputs there. */
const spareOfPrograms = new DirectoryPool(KEPT_FOLDERS, removeFilled);

function removeFilled(path: string): void {
  removeModuleTree(path).catch(() => {});
}

/** Puts a directory into the pool. Rejects if its working directory is not empty. */
async function keepUntouched(path: string): Promise<void> {
  await rmdir(join(path, 'work'));
  spare.give(path);
}

/** Deletes a program's working directory, and pools the rest. Rejects like `removeSmall`. */
async function keepForProgram(path: string): Promise<void> {
  await removeSmall(join(path, 'work'));
  spareOfPrograms.give(path);
}

/**
 * Deletes a small directory with one call of the thread pool per entry, where `removeTree` needs
 * several. Rejects if the directory is large, or on any error.
 */
async function removeSmall(path: string): Promise<void> {
  if (isIsolated()) return await removeModuleTree(path);
  const entries: { readonly path: string; readonly isDirectory: boolean }[] = [];
  const add = (entry: string): void => {
    const stats = lstatSync(entry);
    const isDirectory = stats.isDirectory();
    // The size of a directory grows with its entries, so a long one is never read here.
    const bytesMax = isDirectory ? SMALL_DIRECTORY_BYTES_MAX : SMALL_FILE_BYTES_MAX;
    if (entries.push({ path: entry, isDirectory }) > SMALL_ENTRIES_MAX || stats.size > bytesMax)
      throw new Error('the directory is large');
    if (isDirectory) for (const name of readdirSync(entry)) add(`${entry}${sep}${name}`);
  };
  add(path);
  for (const entry of entries.toReversed()) await (entry.isDirectory ? rmdir : unlink)(entry.path);
}

/**
 * Deletes a directory synchronously if it holds only its empty subdirectories. Returns whether it
 * did.
 */
function removedNow({ path, folders }: Leftover): boolean {
  try {
    for (const name of folders) rmdirSync(join(path, name));
    rmdirSync(path);
    return true;
  } catch {
    return false;
  }
}

/** Returns the home directory that the shells of a module with `home: temporary` share. */
export function temporaryHomeOf({ work }: ExecutionDirectory): string {
  return join(work, '../home');
}
