/**
 * Recreates files from blobs, preserving permissions, timestamps, symlinks, directories and holes.
 */
import { constants, statSync, type Stats } from 'node:fs';
import { chmod, copyFile, link, rm, symlink } from 'node:fs/promises';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { SkeinError } from '../../errors.ts';
import { sameOnWindows, windowsProblem } from '../../protocol/blobs/tree-codec.ts';
import { isSealed, isUnsynced } from '../../io/blobs/layout.ts';
import { copyWithHoles } from '../../io/disk/sparse-files.ts';
import { applyFileMetadata } from '../../io/file-metadata.ts';
import { inParallel } from '../../io/in-parallel.ts';
import { LINKED_BYTES_MIN } from '../shared/linked-inputs.ts';
import type { PlacedFile, PlacedInput } from '../shared/messages.ts';
import { COPIED_BYTES_MAX, copyIfSmall, FILES_PER_TURN } from './copy-small.ts';
import { placedMode, refuseSymlinks } from './isolation/hand-over.ts';
import { isIsolated } from './isolation/module-user.ts';
import { makePath } from './make-path.ts';

/**
 * Blobs of at least this size take long enough to copy that they could change meanwhile. They are
 * checked for modification again after the copy.
 */
const LONG_BYTES_MIN = 256 * 1024;

/** The mode of hard-linked files. All links share it, so only world-readable files are linked. */
const SHARED_MODE = 0o444;

export function placeOf(root: string, where: string): string {
  return path.join(root, ...where.split('/'));
}

/** Creates directories with their parents, without the thread pool. Throws file-system errors. */
export async function makeDirectories(folders: readonly string[]): Promise<void> {
  refuseSymlinks(folders);
  for (const [at, folder] of [...new Set(folders)].entries()) {
    if ((at + 1) % FILES_PER_TURN === 0) await setImmediate();
    makePath(folder, placedMode());
  }
}

export class Placer {
  readonly #links: boolean;
  readonly #linkedBytesMin: number;
  /** Whether the file system can clone files. It is undefined until the first attempt. */
  #clones: boolean | undefined;
  /** The modification time of each hard-linked blob, by path. */
  readonly #linked = new Map<string, number>();
  /** The paths at which blobs were hard-linked. */
  readonly shared: string[] = [];

  /** @param links Whether large files may be hard-linked to the blob store. */
  constructor(links: boolean, linkedBytesMin = LINKED_BYTES_MIN) {
    this.#links = links;
    this.#linkedBytesMin = linkedBytesMin;
  }

  /**
   * Returns the path of a hard-linked blob that has been modified, or '' if there is none. A module
   * can modify a read-only blob, because it can change the file's mode.
   */
  changed(): string {
    for (const [file, mtimeMs] of this.#linked) {
      const stats = statSync(file, { throwIfNoEntry: false });
      if (stats !== undefined && stats.mtimeMs !== mtimeMs) return file;
    }
    return '';
  }

  /**
   * Creates the files under `root`. Throws file-system errors, SkeinError INPUT_MISSING, and the
   * abort reason of `over`.
   */
  async place(root: string, files: readonly PlacedFile[], over: AbortSignal): Promise<void> {
    const folders = files.filter(({ source, link: to }) => source === '' && to === undefined);
    const above = files.map((file) => path.dirname(placeOf(root, file.path)));
    await makeDirectories([root, ...above, ...folders.map((at) => placeOf(root, at.path))]);
    await inParallel(await this.#copySmall(root, files, over), async (file) => {
      over.throwIfAborted();
      const target = placeOf(root, file.path);
      if (file.link !== undefined) await this.#link(file, file.link, target);
      else if (file.source !== '') await this.#file(file, target);
    });
    // Set the modes of the deepest directories first, because nothing can be changed inside a
    // read-only directory.
    for (const { path: where, marks } of folders.toSorted((a, b) => b.path.length - a.path.length))
      await applyFileMetadata(placeOf(root, where), {
        executable: true,
        marks: marks && { ...marks, mode: placedMode(marks.mode) },
      });
  }

  /** Copies the small regular files without the thread pool, and returns the other entries. */
  async #copySmall(
    root: string,
    files: readonly PlacedFile[],
    over: AbortSignal,
  ): Promise<readonly PlacedFile[]> {
    if (this.#links && this.#linkedBytesMin <= COPIED_BYTES_MAX) return files;
    const left: PlacedFile[] = [];
    for (const [at, file] of files.entries()) {
      if ((at + 1) % FILES_PER_TURN === 0) await setImmediate();
      over.throwIfAborted();
      const isRegular = file.source !== '' && file.link === undefined;
      if (!isRegular || !copyIfSmall(file, placeOf(root, file.path))) left.push(file);
    }
    return left;
  }

  /** Creates a relative symlink, so that the whole tree can be moved or copied. */
  async #link(
    { path: where, source, ...file }: PlacedFile,
    to: string,
    target: string,
  ): Promise<void> {
    const text = path.posix.relative(path.posix.dirname(where), to) || '.';
    try {
      await symlink(text, target, source === '' ? 'dir' : 'file');
    } catch (error) {
      // Few Windows users may create symlinks, so fall back to a copy.
      if ((error as NodeJS.ErrnoException).code !== 'EPERM' || source === '') throw error;
      await this.#file({ path: where, source, ...file }, target);
    }
  }

  async #file({ source, executable, marks }: PlacedFile, target: string): Promise<void> {
    const stats = intact(source);
    const mode = marks?.mode ?? SHARED_MODE;
    const isShared =
      this.#links &&
      !executable &&
      stats.size >= this.#linkedBytesMin &&
      (mode & SHARED_MODE) === SHARED_MODE;
    if (isShared && (await this.#share(source, target, stats))) return;
    // A cache may have left a symlink here, which the copy would follow.
    if (isIsolated()) await rm(target, { force: true });
    await copyWithHoles(source, target, stats);
    // The blob may have been modified during a long copy.
    if (stats.size >= LONG_BYTES_MIN) intact(source);
    await applyFileMetadata(target, { executable, marks });
  }

  /**
   * Hard-links a blob to `target`. Returns false if linking fails, or if the file system supports
   * copy-on-write clones, which make a copy just as cheap.
   */
  async #share(source: string, target: string, { mode, mtimeMs }: Stats): Promise<boolean> {
    this.#clones ??= await isCloned(source, target);
    if (this.#clones) return false;
    if ((mode & 0o777) !== SHARED_MODE) await chmod(source, SHARED_MODE);
    try {
      await link(source, target);
    } catch {
      // The target is on another file system, or the blob has too many links.
      return false;
    }
    this.#linked.set(source, mtimeMs);
    this.shared.push(target);
    return true;
  }
}

/** Tries a copy-on-write clone, and returns whether the file system supports it. */
async function isCloned(source: string, target: string): Promise<boolean> {
  try {
    await copyFile(source, target, constants.COPYFILE_FICLONE_FORCE);
    return true;
  } catch {
    await rm(target, { force: true });
    return false;
  }
}

/**
 * Returns a blob's stats, or throws INPUT_MISSING if it was deleted or modified. It may have been
 * fetched long ago, and other modules use it too.
 */
export function intact(source: string): Stats {
  // The node has just looked the file up, so this takes less than a round trip to the thread pool.
  const stats = statSync(source, { throwIfNoEntry: false });
  if (stats === undefined)
    throw new SkeinError(
      'INPUT_MISSING',
      `blob ${path.basename(source)} was deleted from this node before the module started`,
    );
  if (!isSealed(stats) && !isUnsynced(stats))
    throw new SkeinError(
      'INPUT_MISSING',
      `blob ${path.basename(source)} was modified before the module started`,
    );
  return stats;
}

/**
 * Checks that an input's file names, which may come from another system, are valid on Windows.
 * @throws SkeinError MODULE_INPUT
 */
export function checkForWindows({ variable, files }: PlacedInput): void {
  const paths = files.map((file) => file.path);
  const refuse = (where: string, why: string): SkeinError =>
    new SkeinError(
      'MODULE_INPUT',
      `input ${variable}: ${JSON.stringify(where.slice(0, 200))} is not a valid file name on Windows: ${why}. Rename it in the module that creates it, or require another system with \`os\``,
    );
  for (const where of paths) {
    const why = windowsProblem(where);
    if (why !== '') throw refuse(where, why);
  }
  const twice = sameOnWindows(paths);
  if (twice !== '') throw refuse(twice, 'another file of this input differs only in case');
}
