/** The private folder of one `run:` module: its working directory, and the files through which it speaks with Skein. */
import { closeSync, mkdirSync, openSync, rmdirSync, unlinkSync, writeFileSync } from 'node:fs';
import { rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { removeTree } from '../../disk/remove-tree.ts';
import { SpareFolders } from './directory-pool.ts';

export interface WorkFolder {
  readonly path: string;
  readonly work: string;
  /** Where input files are put. */
  readonly inputs: string;
  readonly output: string;
  readonly env: Readonly<Record<string, string>>;
}

const FILES = ['output', 'progress', 'summary.md', 'params.json', 'command.sh'] as const;
const KEPT_FOLDERS = ['in', 'out'] as const;
const FOLDERS = ['work', ...KEPT_FOLDERS] as const;

/** Of one start of the supervisor, with all that it executes. */
export function supervisorFolder(workDir: string, boot: string): string {
  return join(workDir, `s-${boot}`);
}

/** @param folder of the supervisor. */
export function commandFolder(folder: string, id: number): string {
  return join(folder, `x${id}`);
}

/** Where a file of an input is put. @param where its path in the input, with `/`. */
export function inputPath(folder: string, variable: string, where: string): string {
  return join(folder, 'in', variable, ...where.split('/'));
}

/** @param params JSON text. Throws file-system errors. */
export function makeWorkFolder(path: string, params: string): WorkFolder {
  if (!spare.take(path)) {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    for (const name of KEPT_FOLDERS) mkdirSync(join(path, name));
    spare.learn(path);
  }
  const work = join(path, 'work');
  mkdirSync(work);
  const output = join(path, 'output');
  const summary = join(path, 'summary.md');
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
    // Nobody reads what is left in SKEIN_OUTPUT_DIR and SKEIN_SUMMARY: they are for commands written for the first release.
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
 * What the module was told goes at once, its folders in the background. What cannot be removed goes at the next start of
 * the supervisor.
 * @param isAbandoned nobody is left who knows it, so that it may serve another module under another name.
 */
export function removeWorkFolder(path: string, isAbandoned = false): void {
  for (const name of FILES) {
    try {
      unlinkSync(join(path, name));
    } catch {
      // It was not made, the module has removed it, or it goes with its folder.
    }
  }
  leftovers.remove({ path, isAbandoned });
}

interface Leftover {
  readonly path: string;
  readonly isAbandoned: boolean;
}

/**
 * Folders of modules that have ended, removed a few at a time. Where the disk is told of each block that is free again
 * (`discard`) one folder takes 3 ms, in which no module would begin or end.
 */
class Leftovers {
  readonly #waiting: Leftover[] = [];
  #lanes = 0;

  remove(leftover: Leftover): void {
    // Who makes folders faster than they can be removed waits for the disk.
    if (this.#waiting.length >= WAITING_MAX && removedNow(leftover.path)) return;
    this.#waiting.push(leftover);
    if (this.#lanes < LANES) void this.#work();
  }

  async #work(): Promise<void> {
    this.#lanes += 1;
    for (let next = this.#waiting.pop(); next !== undefined; next = this.#waiting.pop()) {
      const { path, isAbandoned } = next;
      // A filled one may take long: nobody waits for it.
      await (isAbandoned ? keepUntouched(path) : removeUntouched(path)).catch(() =>
        removeFilled(path),
      );
    }
    this.#lanes -= 1;
  }
}

/** Half of the system's threads: the others write logs and copy files meanwhile. */
const LANES = 2;
const WAITING_MAX = 1000;
const leftovers = new Leftovers();
const spare = new SpareFolders(KEPT_FOLDERS, removeFilled);

function removeFilled(path: string): void {
  removeTree(path).catch(() => {});
}

/** Rejects when there is something in its working directory. */
async function keepUntouched(path: string): Promise<void> {
  await rmdir(join(path, 'work'));
  spare.give(path);
}

/** Rejects when there is something in it. */
async function removeUntouched(path: string): Promise<void> {
  for (const name of FOLDERS) await rmdir(join(path, name));
  await rmdir(path);
}

/** @returns whether it was empty, and is gone. */
function removedNow(path: string): boolean {
  try {
    for (const name of FOLDERS) rmdirSync(join(path, name));
    rmdirSync(path);
    return true;
  } catch {
    return false;
  }
}
