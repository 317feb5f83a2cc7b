/** Makes files of blobs, as they were where they were taken: with their modes and times, links, folders and holes. */
import { constants, statSync, type Stats } from 'node:fs';
import { chmod, copyFile, link, mkdir, rm, stat, symlink } from 'node:fs/promises';
import path from 'node:path';
import { SkeinError } from '../../../errors.ts';
import { sameOnWindows, windowsProblem } from '../../../protocol/tree-codec.ts';
import { isSealed, isUnsynced } from '../../blobs/layout.ts';
import { copyWithHoles } from '../../disk/holes.ts';
import { mark } from '../../file-marks.ts';
import { inParallel } from '../../in-parallel.ts';
import type { PlacedFile, PlacedInput } from '../shared/messages.ts';

/**
 * Smaller files are copied where the disk cannot clone: a copy is the module's own, to write to as well. Of larger ones a
 * hundred modules would need a hundred times the room.
 */
const LINKED_BYTES_MIN = 256 * 1024 * 1024;

/** Copying so much takes a while, in which somebody may write to it. */
const LONG_BYTES_MIN = 256 * 1024;

/** Only what everybody may read can be shared, since its mode is that of all who share it. */
const SHARED_MODE = 0o444;

export function placeOf(root: string, where: string): string {
  return path.join(root, ...where.split('/'));
}

export class Placer {
  readonly #links: boolean;
  readonly #linkedBytesMin: number;
  /** Not every file system can. */
  #clones: boolean | undefined;
  /** Time of last change, by name, of what is shared. */
  readonly #linked = new Map<string, number>();

  /** @param links false: nothing is shared with the store. */
  constructor(links: boolean, linkedBytesMin = LINKED_BYTES_MIN) {
    this.#links = links;
    this.#linkedBytesMin = linkedBytesMin;
  }

  /** Whoever owns a file may give himself the right to write to it. @returns a shared file that was written to, or '' */
  changed(): string {
    for (const [file, mtimeMs] of this.#linked) {
      const stats = statSync(file, { throwIfNoEntry: false });
      if (stats !== undefined && stats.mtimeMs !== mtimeMs) return file;
    }
    return '';
  }

  /** Throws file-system errors, SkeinError INPUT_MISSING, and what `over` was aborted with. */
  async place(root: string, files: readonly PlacedFile[], over: AbortSignal): Promise<void> {
    const folders = files.filter(({ source, link: to }) => source === '' && to === undefined);
    const above = files.map((file) => path.dirname(placeOf(root, file.path)));
    for (const folder of new Set([root, ...above, ...folders.map((at) => placeOf(root, at.path))]))
      await mkdir(folder, { recursive: true });
    await inParallel(files, async (file) => {
      over.throwIfAborted();
      const target = placeOf(root, file.path);
      if (file.link !== undefined) await this.#link(file, file.link, target);
      else if (file.source !== '') await this.#file(file, target);
    });
    // Those within come first: nothing can be changed below a folder that is read-only.
    for (const { path: where, marks } of folders.toSorted((a, b) => b.path.length - a.path.length))
      await mark(placeOf(root, where), { executable: true, marks });
  }

  /** Relative: the place as a whole may be moved, and copied. */
  async #link(
    { path: where, source, ...file }: PlacedFile,
    to: string,
    target: string,
  ): Promise<void> {
    const text = path.posix.relative(path.posix.dirname(where), to) || '.';
    try {
      await symlink(text, target, source === '' ? 'dir' : 'file');
    } catch (error) {
      // Windows gives this right to few.
      if ((error as NodeJS.ErrnoException).code !== 'EPERM' || source === '') throw error;
      await this.#file({ path: where, source, ...file }, target);
    }
  }

  async #file({ source, executable, marks }: PlacedFile, target: string): Promise<void> {
    const stats = await intact(source);
    const mode = marks?.mode ?? SHARED_MODE;
    const isShared =
      this.#links &&
      !executable &&
      stats.size >= this.#linkedBytesMin &&
      (mode & SHARED_MODE) === SHARED_MODE;
    if (isShared && (await this.#share(source, target, stats))) return;
    await copyWithHoles(source, target, stats);
    // That takes a while.
    if (stats.size >= LONG_BYTES_MIN) await intact(source);
    await mark(target, { executable, marks });
  }

  /** @returns false when a copy is needed, or costs nothing. */
  async #share(source: string, target: string, { mode, mtimeMs }: Stats): Promise<boolean> {
    this.#clones ??= await isCloned(source, target);
    if (this.#clones) return false;
    if ((mode & 0o777) !== SHARED_MODE) await chmod(source, SHARED_MODE);
    try {
      await link(source, target);
    } catch {
      // Another disk, or too many links.
      return false;
    }
    this.#linked.set(source, mtimeMs);
    return true;
  }
}

/** Whether the disk lets two files share what they hold until one of them changes. */
async function isCloned(source: string, target: string): Promise<boolean> {
  try {
    await copyFile(source, target, constants.COPYFILE_FICLONE_FORCE);
    return true;
  } catch {
    await rm(target, { force: true });
    return false;
  }
}

/** What was fetched first may have waited long for the last, and others use it, too. */
export async function intact(source: string): Promise<Stats> {
  const stats = await stat(source).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ENOENT'
      ? new SkeinError(
          'INPUT_MISSING',
          `${path.basename(source)} was removed from this disk before the module began`,
        )
      : error;
  });
  if (!isSealed(stats) && !isUnsynced(stats))
    throw new SkeinError(
      'INPUT_MISSING',
      `somebody wrote to ${path.basename(source)} before the module began`,
    );
  return stats;
}

/** @throws SkeinError MODULE_INPUT: files that other machines made may have names that this one cannot give. */
export function checkForWindows({ variable, files }: PlacedInput): void {
  const paths = files.map((file) => file.path);
  const refuse = (where: string, why: string): SkeinError =>
    new SkeinError(
      'MODULE_INPUT',
      `input ${variable}: ${JSON.stringify(where.slice(0, 200))} cannot be a file on Windows: ${why}. Rename it where it is made, or require another system with \`os\``,
    );
  for (const where of paths) {
    const why = windowsProblem(where);
    if (why !== '') throw refuse(where, why);
  }
  const twice = sameOnWindows(paths);
  if (twice !== '') throw refuse(twice, 'another file of this input differs only in case');
}
