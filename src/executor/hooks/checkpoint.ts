/**
 * Restores an execution's checkpoint directory, and copies it periodically while the module runs.
 * If the directory changes during a copy, the copy is discarded and retried soon. A checkpoint is
 * therefore a consistent snapshot, as far as file metadata reveals changes.
 */
import type { BigIntStats, Dirent } from 'node:fs';
import { access, lstat, mkdir, readdir, realpath, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { FILES_COUNT_MAX } from '../../core/cell/spec/limits.ts';
import type { FileMarks } from '../../core/cell/spec/types.ts';
import { errorMessage, SkeinError } from '../../errors.ts';
import { isWithin, linkTarget } from '../../pipeline/files/links.ts';
import { isSafePath } from '../../protocol/blobs/tree-codec.ts';
import { localMetadata } from '../../pipeline/files/local-metadata.ts';
import { inParallel } from '../../io/in-parallel.ts';
import { CHECKPOINT_AGAIN_MS, FILE_LIST_LENGTH_MAX } from '../shared/limits.ts';
import { followFixedLinks } from '../workdir/fixed-links.ts';
import { checkNames } from '../workdir/check-names.ts';
import { makeDirectories, placeOf, Placer } from '../workdir/place-files.ts';
import type { CheckpointHead, CheckpointTaken, StagedFile } from '../shared/messages.ts';
import { CHECKPOINT_VARIABLE } from '../shared/messages.ts';
import type { HookFactory, StopKind } from './hook.ts';
import { copyPinned, listPinned } from '../workdir/isolation/pinned-files.ts';
import { isForeign, isIsolated } from '../workdir/isolation/module-user.ts';

export const checkpointHook: HookFactory = (
  { checkpoint: head },
  id,
  { folder, onCheckpoint, diskPressure },
) => {
  if (head === undefined) return undefined;
  const createdAt = performance.now();
  let checkpoints: Checkpoints | undefined;
  return {
    async beforeStart({ work }, over) {
      checkpoints = new Checkpoints({
        head,
        work,
        copyFolder: (n) => path.join(folder, `k${id}-${n}`),
        taken: (taken) => onCheckpoint(id, taken),
        fullDisk: () => diskPressure?.fullSince(createdAt) ?? '',
      });
      await checkpoints.start(over);
      return { [CHECKPOINT_VARIABLE]: checkpoints.folder };
    },
    async afterStop(stop, print) {
      const line = await checkpoints?.finish(stop);
      if (line !== undefined) print(line);
    },
    close: () => checkpoints?.stop(),
  };
};

interface CheckpointsInit {
  readonly head: CheckpointHead;
  readonly work: string;
  /**
   * Returns the directory for the n-th copy of the checkpoint. Once the copy has been passed to
   * `taken`, the callee owns that directory.
   */
  readonly copyFolder: (n: number) => string;
  /**
   * Called with each new copy of the checkpoint, or with the reason copying failed. Unchanged
   * checkpoints and repeated errors are not reported.
   */
  readonly taken: (taken: CheckpointTaken) => void;
  /** Describes the measurement if the disk has been full since the execution began, or returns ''. */
  readonly fullDisk?: () => string;
}

interface Found {
  readonly path: string;
  /** The path of the final target if the entry is a symlink; otherwise the same as `path`. */
  readonly behind: string;
  /** A fingerprint of the entry's metadata, used to detect changes. */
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
  /** Whether the module has exited, so that only the last copy remains to be made. */
  #isFinishing = false;
  #taking: Promise<void> | undefined;
  #count = 0;
  /** The fingerprint of the directory at the last checkpoint. */
  #seen = '';
  #last = '';
  #problem = '';

  constructor(init: CheckpointsInit) {
    this.#init = init;
    this.folder = path.join(init.work, ...init.head.folder.split('/'));
  }

  /**
   * Restores the previous checkpoint and schedules the first copy. Throws file-system errors and
   * the abort reason of `over`.
   */
  async start(over: AbortSignal): Promise<void> {
    const { folder, files, everyMs } = this.#init.head;
    over.throwIfAborted();
    // A client can submit a compiled pipeline, whose paths no compiler has checked.
    if (isIsolated() && !isWithin(this.#init.work, this.folder))
      throw new SkeinError(
        'MODULE_INPUT',
        `the checkpoint directory ${JSON.stringify(folder)} is outside the working directory`,
      );
    await makeDirectories([this.folder]);
    await checkNames('checkpoint', this.folder, files);
    // Never hard-link to the blob store, because the module writes to these files.
    await new Placer(false).place(this.folder, files, over);
    // The directory is still the node's own.
    this.#seen = stateOf(await list(this.folder, (at) => readdir(at, { withFileTypes: true })));
    this.#plan(everyMs);
  }

  #list(): Promise<Found[]> {
    return list(this.folder, (directory) => listPinned(this.#init.work, directory));
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }

  /**
   * Makes the last copy after the module was stopped. A killed module may have left a file half
   * written, which must not replace a sound checkpoint.
   * @returns A line for the module's log, unless there was nothing to save.
   */
  async finish(stop: StopKind): Promise<string | undefined> {
    this.#isFinishing = true;
    clearTimeout(this.#timer);
    if (stop !== 'orderly') this.stop();
    const unsaved = 'warning: the latest changes to the checkpoint were not saved';
    try {
      // The cluster accepts no checkpoint after a cancellation, not even a periodic copy.
      if (stop === 'cancelled')
        return this.#last === '' && stateOf(await this.#list()) === this.#seen
          ? undefined
          : 'warning: changes to the checkpoint since its last copy before the cancellation were not saved';
      await this.#taking;
      if (stop === 'orderly') {
        await this.#copied();
        return this.#last === '' ? undefined : 'saving the checkpoint';
      }
      if (stateOf(await this.#list()) === this.#seen) return undefined;
      return `${unsaved}, because they may be incomplete. Handle SIGTERM and exit with code 0, or return from the function, within \`grace\`; in a script, start the program with \`exec\``;
    } catch (error) {
      const why = error instanceof Changed ? 'it was still changing' : (error as Error).message;
      return `${unsaved}: ${why}`;
    }
  }

  #plan(delayMs: number): void {
    if (this.#stopped || this.#isFinishing) return;
    this.#timer = setTimeout(() => void (this.#taking = this.#take()), delayMs);
  }

  async #take(): Promise<void> {
    const again =
      (await this.#copied().catch((error: unknown) => this.#failed(error))) === 'changed';
    const { everyMs } = this.#init.head;
    this.#plan(again ? Math.min(CHECKPOINT_AGAIN_MS, everyMs) : everyMs);
  }

  /**
   * Handles a failure to copy the checkpoint. The module keeps running, because it is not at fault
   * and the next copy may succeed.
   */
  #failed(error: unknown): 'changed' | 'failed' {
    // ENOENT means that a file was renamed or deleted during the copy.
    if (error instanceof Changed || (error as NodeJS.ErrnoException).code === 'ENOENT')
      return 'changed';
    const problem = errorMessage(error);
    if (problem !== this.#problem && !this.#stopped) this.#init.taken({ files: [], problem });
    this.#problem = problem;
    return 'failed';
  }

  async #copied(): Promise<'kept' | 'same' | 'busy'> {
    const { folder } = this;
    const { work, copyFolder, taken } = this.#init;
    // If the previous copy still exists, the node has not picked it up yet. Skip this round, so
    // that at most one periodic copy is pending.
    if (!this.#isFinishing && this.#last !== '' && (await exists(this.#last))) return 'busy';
    // The module has not started until the working directory is its own.
    if (isIsolated() && isForeign(await lstat(work))) return 'busy';
    const found = await this.#list();
    const state = stateOf(found);
    if (state === this.#seen || !found.some(({ isFile }) => isFile)) return 'same';
    // A file that was cut off then can stay in the directory, so no later state is trusted either.
    const fullDisk = this.#init.fullDisk?.() ?? '';
    if (fullDisk !== '') throw new Error(`it may be incomplete, because ${fullDisk}`);
    const target = copyFolder((this.#count += 1));
    const places = new Map(
      found.flatMap(({ path: where, isFile }, at) =>
        isFile ? [[where, path.join(target, String(at))]] : [],
      ),
    );
    const files = found.map(({ path: where, behind, executable, marks, link }): StagedFile => ({
      output: '',
      path: where,
      // A symlink refers to the copy of its target, and a directory has no copy.
      taken: places.get(behind) ?? '',
      executable,
      marks,
      ...(link === undefined ? {} : { link }),
    }));
    if (JSON.stringify(files).length > FILE_LIST_LENGTH_MAX)
      throw new Error(
        `the checkpoint's file list is longer than ${FILE_LIST_LENGTH_MAX} characters: use fewer files or shorter paths`,
      );
    await mkdir(target, { recursive: true, mode: 0o700 });
    try {
      await inParallel([...places], async ([where, copy]) => {
        if (!(await copyPinned(work, placeOf(folder, where), copy))) throw new Changed();
      });
      if (stateOf(await this.#list()) !== state || this.#stopped) throw new Changed();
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

/** Thrown when the checkpoint directory changed while it was being copied. */
class Changed extends Error {}

/**
 * Lists a directory recursively, sorted by path. It skips special files, and symlinks that point
 * outside the directory.
 */
async function list(folder: string, read: Read): Promise<Found[]> {
  const root = await realpath(followFixedLinks(folder));
  const found = new Map<string, Found>();
  for await (const [file, entry] of entriesBelow(folder, root, read)) {
    const behind = entry.isSymbolicLink()
      ? await realpath(followFixedLinks(file)).catch(() => '')
      : file;
    const where = below(root, file);
    if (!isWithin(root, behind) || !isSafePath(where)) continue;
    const stats = await stat(behind, { bigint: true });
    if (!stats.isFile() && !stats.isDirectory()) continue;
    const link = entry.isSymbolicLink() ? await linkTarget(root, file, behind) : undefined;
    found.set(where, foundOf(root, where, behind, stats, link));
    if (found.size > FILES_COUNT_MAX)
      throw new Error(
        `the checkpoint has more than ${FILES_COUNT_MAX} files: use fewer files or pack them into an archive`,
      );
  }
  return [...found.values()]
    .filter(({ link }) => link === undefined || found.has(link))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}

type Read = (directory: string) => Promise<readonly Dirent[]>;

/**
 * Yields each entry below a directory with its real path.
 * @param real The directory's path with all symlinks resolved.
 */
async function* entriesBelow(
  directory: string,
  real: string,
  read: Read,
): AsyncGenerator<readonly [string, Dirent]> {
  for (const entry of await read(directory)) {
    const file = path.join(real, entry.name);
    yield [file, entry];
    if (entry.isDirectory()) yield* entriesBelow(file, file, read);
  }
}

function below(root: string, file: string): string {
  return path.relative(root, file).split(path.sep).join('/');
}

function foundOf(
  root: string,
  where: string,
  behind: string,
  stats: BigIntStats,
  link: string | undefined,
): Found {
  const { size, mtimeNs, ino, mode } = stats;
  const isFolder = stats.isDirectory();
  return {
    path: where,
    behind: below(root, behind),
    // A directory's fingerprint omits its modification time. That time changes when an entry is
    // added, and the new entry has its own fingerprint.
    mark: isFolder || link !== undefined ? `${mode} ${link}` : `${size} ${mtimeNs} ${ino}`,
    isFile: !isFolder && link === undefined,
    ...localMetadata(behind, stats),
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
