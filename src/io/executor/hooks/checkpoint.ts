/**
 * The checkpoint folder of an execution: filled from what an earlier one had got, copied aside now and then while the module
 * runs. A copy during which something in the folder changed is thrown away and made again soon: what is kept was there all
 * at one time, as far as files show when they change.
 */
import type { BigIntStats } from 'node:fs';
import { access, mkdir, readdir, realpath, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { FILES_COUNT_MAX } from '../../../core/cell/spec/limits.ts';
import type { FileMarks } from '../../../core/cell/spec/types.ts';
import { isWithin, linkTarget } from '../../../pipeline/files/links.ts';
import { isSafePath } from '../../../protocol/tree-codec.ts';
import { copyWithHoles } from '../../disk/holes.ts';
import { readMarks } from '../../file-marks.ts';
import { inParallel } from '../../in-parallel.ts';
import { CHECKPOINT_AGAIN_MS, FILE_LIST_LENGTH_MAX } from '../shared/limits.ts';
import { placeOf, Placer } from '../workdir/place-files.ts';
import type { CheckpointHead, CheckpointTaken, TakenFile } from '../shared/messages.ts';
import { CHECKPOINT_VARIABLE } from '../shared/messages.ts';
import type { HookFactory } from './hook.ts';

export const checkpointHook: HookFactory = ({ checkpoint: head }, id, { folder, onCheckpoint }) => {
  if (head === undefined) return undefined;
  let checkpoints: Checkpoints | undefined;
  return {
    async beforeStart({ work }, over) {
      checkpoints = new Checkpoints({
        head,
        work,
        copyFolder: (n) => path.join(folder, `k${id}-${n}`),
        taken: (taken) => onCheckpoint(id, taken),
      });
      await checkpoints.start(over);
      return { [CHECKPOINT_VARIABLE]: checkpoints.folder };
    },
    close: () => checkpoints?.stop(),
  };
};

interface CheckpointsInit {
  readonly head: CheckpointHead;
  readonly work: string;
  /** Folder of the n-th copy; it belongs to whoever is told of it. */
  readonly copyFolder: (n: number) => string;
  /** A copy that differs from the one before, or why there is none: the same reason is given once. */
  readonly taken: (taken: CheckpointTaken) => void;
}

interface Found {
  readonly path: string;
  /** The same, but for a link: what it leads to in the end. */
  readonly behind: string;
  /** Changes with its content, as far as the file system says. */
  readonly mark: string;
  readonly isFile: boolean;
  readonly executable: boolean;
  readonly marks: FileMarks;
  readonly link?: string;
}

export class Checkpoints {
  readonly folder: string;
  readonly #init: CheckpointsInit;
  #timer: NodeJS.Timeout | undefined;
  #stopped = false;
  #count = 0;
  /** Of the copy that was kept last. */
  #seen = '';
  #last = '';
  #problem = '';

  constructor(init: CheckpointsInit) {
    this.#init = init;
    this.folder = path.join(init.work, ...init.head.folder.split('/'));
  }

  /** Puts there what an earlier execution had got, and begins to look for more. Throws file-system errors, and what `over` was aborted with. */
  async start(over: AbortSignal): Promise<void> {
    const { files, everyMs } = this.#init.head;
    over.throwIfAborted();
    // The files are the module's own: it writes to them.
    await new Placer(false).place(this.folder, files, over);
    this.#seen = stateOf(await list(this.folder));
    this.#plan(everyMs);
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }

  #plan(delayMs: number): void {
    if (!this.#stopped) this.#timer = setTimeout(() => void this.#take(), delayMs);
  }

  async #take(): Promise<void> {
    const again =
      (await this.#copied().catch((error: unknown) => this.#failed(error))) === 'changed';
    const { everyMs } = this.#init.head;
    this.#plan(again ? Math.min(CHECKPOINT_AGAIN_MS, everyMs) : everyMs);
  }

  /** Nothing of what goes wrong here is the module's fault, nor worth its end: the next copy may go well. */
  #failed(error: unknown): 'changed' | 'failed' {
    // Renamed or removed while it was looked at.
    if (error instanceof Changed || (error as NodeJS.ErrnoException).code === 'ENOENT')
      return 'changed';
    const problem = error instanceof Error ? error.message : String(error);
    if (problem !== this.#problem && !this.#stopped) this.#init.taken({ files: [], problem });
    this.#problem = problem;
    return 'failed';
  }

  async #copied(): Promise<'kept' | 'same' | 'busy'> {
    const { folder } = this;
    const { copyFolder, taken } = this.#init;
    // Whoever is told of a copy moves it away first: one at a time.
    if (this.#last !== '' && (await exists(this.#last))) return 'busy';
    const found = await list(folder);
    const state = stateOf(found);
    if (state === this.#seen || !found.some(({ isFile }) => isFile)) return 'same';
    const target = copyFolder((this.#count += 1));
    const places = new Map(
      found.flatMap(({ path: where, isFile }, at) =>
        isFile ? [[where, path.join(target, String(at))]] : [],
      ),
    );
    const files = found.map(({ path: where, behind, executable, marks, link }): TakenFile => ({
      output: '',
      path: where,
      // Of a link it is the copy of what it leads to; a folder has none.
      taken: places.get(behind) ?? '',
      executable,
      marks,
      ...(link === undefined ? {} : { link }),
    }));
    if (JSON.stringify(files).length > FILE_LIST_LENGTH_MAX)
      throw new Error(
        `the list of its files is longer than ${FILE_LIST_LENGTH_MAX} characters: keep fewer files, or shorter paths`,
      );
    await mkdir(target, { recursive: true, mode: 0o700 });
    try {
      await inParallel([...places], async ([where, copy]) => {
        const file = placeOf(folder, where);
        await copyWithHoles(file, copy, await stat(file));
      });
      if (stateOf(await list(folder)) !== state || this.#stopped) throw new Changed();
    } catch (error) {
      await rm(target, { recursive: true, force: true });
      throw error;
    }
    this.#seen = state;
    this.#last = target;
    this.#problem = '';
    taken({ files });
    return 'kept';
  }
}

/** While it was copied. */
class Changed extends Error {}

/** What is below the folder, by path. Links that lead out of it, and what is neither file nor folder, are left out. */
async function list(folder: string): Promise<Found[]> {
  const root = await realpath(folder);
  const found = new Map<string, Found>();
  for (const entry of await readdir(root, { recursive: true, withFileTypes: true })) {
    const file = path.join(entry.parentPath, entry.name);
    const behind = entry.isSymbolicLink() ? await realpath(file).catch(() => '') : file;
    const where = below(root, file);
    if (!isWithin(root, behind) || !isSafePath(where)) continue;
    const stats = await stat(behind, { bigint: true });
    if (!stats.isFile() && !stats.isDirectory()) continue;
    const link = entry.isSymbolicLink() ? await linkTarget(root, file, behind) : undefined;
    found.set(where, foundOf(where, below(root, behind), stats, link));
    if (found.size > FILES_COUNT_MAX)
      throw new Error(
        `it has more than ${FILES_COUNT_MAX} files: keep fewer, or one archive of them`,
      );
  }
  return [...found.values()]
    .filter(({ link }) => link === undefined || found.has(link))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}

function below(root: string, file: string): string {
  return path.relative(root, file).split(path.sep).join('/');
}

function foundOf(
  where: string,
  behind: string,
  stats: BigIntStats,
  link: string | undefined,
): Found {
  const { size, mtimeNs, ino, mode } = stats;
  const isFolder = stats.isDirectory();
  return {
    path: where,
    behind,
    // Whatever is made in a folder changes the time of the folder, and is seen itself.
    mark: isFolder || link !== undefined ? `${mode} ${link}` : `${size} ${mtimeNs} ${ino}`,
    isFile: !isFolder && link === undefined,
    executable: !isFolder && (Number(mode) & 0o111) !== 0,
    marks: readMarks(stats),
    ...(link === undefined ? {} : { link }),
  };
}

function stateOf(found: readonly Found[]): string {
  return found.map(({ path: where, mark }) => `${where}\0${mark}`).join('\n');
}

async function exists(file: string): Promise<boolean> {
  return access(file).then(
    () => true,
    () => false,
  );
}
