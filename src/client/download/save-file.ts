/** Atomic file writes: a file is either written completely or not at all. */
import { randomBytes } from 'node:crypto';
import { closeSync, futimesSync, openSync, writeFileSync } from 'node:fs';
import { mkdir, open, rename, rm, stat, symlink, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { FileMarks } from '../../core/cell/spec/types.ts';
import { errorMessage, isSkeinError, SkeinError } from '../../errors.ts';
import { writeStream } from '../../io/disk/sparse-files.ts';
import { secondsOf } from '../../io/file-metadata.ts';

/** The mode and modification time for a saved file. The user's umask applies to the mode. */
export type SavedAttributes = Partial<FileMarks>;

/**
 * Called just before the complete temporary file `from` is renamed to `to`. Any file still at `to`
 * afterwards is overwritten.
 */
export type BeforeRename = (from: string, to: string) => Promise<unknown>;

export class FileSaver {
  /**
   * Aborts all writes. Pass it to the source streams too, because a file is closed only when its
   * source ends.
   */
  readonly signal: AbortSignal;
  readonly #makeRoom: BeforeRename;
  readonly #isStaging: boolean;
  readonly #underWay = new Set<Promise<void>>();

  /**
   * @param signal When it aborts, no new write starts and partly written files are removed.
   * @param isStaging Whether all paths are new and temporary, so that small files need no rename.
   */
  constructor(
    signal: AbortSignal,
    makeRoom: BeforeRename = () => Promise.resolve(),
    isStaging = false,
  ) {
    this.#isStaging = isStaging;
    this.signal = signal;
    this.#makeRoom = makeRoom;
  }

  /**
   * Writes a stream to a temporary file and renames that to `file` once it is complete. A
   * SkeinError from `content` is passed on.
   * @throws SkeinError OPTION_INVALID if the file cannot be written
   */
  async saveStream(content: Readable, file: string, marks: SavedAttributes = {}): Promise<void> {
    try {
      await checkDestination(file);
      await this.#inPlace(file, marks, async (handle) => {
        await pipeline(content, (source: AsyncIterable<Buffer>) => writeStream(handle, source), {
          signal: this.signal,
        });
        // An aborted stream can look like a complete one to its reader.
        this.signal.throwIfAborted();
      });
    } finally {
      content.destroy();
    }
  }

  /**
   * Like `saveStream`, but `write` fills the temporary file.
   * @throws SkeinError OPTION_INVALID if the file cannot be written
   */
  async saveWith(
    write: (handle: FileHandle) => Promise<void>,
    file: string,
    marks: SavedAttributes = {},
  ): Promise<void> {
    if (!this.#isStaging) await checkDestination(file);
    await this.#inPlace(file, marks, write);
  }

  /**
   * Writes a buffer to a file atomically.
   * @throws SkeinError OPTION_INVALID if the file cannot be written
   */
  async saveBytes(bytes: Uint8Array, file: string, marks: SavedAttributes = {}): Promise<void> {
    if (!this.#isStaging) return this.#inPlace(file, marks, (handle) => handle.writeFile(bytes));
    this.signal.throwIfAborted();
    try {
      writeNew(bytes, file, marks);
    } catch (cause) {
      throw unwritable(file, cause);
    }
  }

  /**
   * Creates a symlink.
   * @returns False if the system does not allow symlinks.
   */
  async link(to: string, file: string, isFolder: boolean): Promise<boolean> {
    this.signal.throwIfAborted();
    const temporary = temporaryFor(file);
    try {
      await symlink(to, temporary, isFolder ? 'dir' : 'file');
      await this.#makeRoom(temporary, file);
      await rename(temporary, file);
      return true;
    } catch (cause) {
      await rm(temporary, { force: true }).catch(() => undefined);
      if ((cause as NodeJS.ErrnoException).code === 'EPERM') return false;
      throw unwritable(file, cause);
    }
  }

  /** Resolves when every write in progress has either completed or been cleaned up. */
  async settled(): Promise<void> {
    while (this.#underWay.size > 0) await Promise.allSettled(this.#underWay);
  }

  async #inPlace(
    file: string,
    marks: SavedAttributes,
    write: (handle: FileHandle) => Promise<void>,
  ): Promise<void> {
    this.signal.throwIfAborted();
    const writing = writeAndName(file, marks, write, this.#makeRoom);
    this.#underWay.add(writing);
    try {
      await writing;
    } finally {
      this.#underWay.delete(writing);
    }
  }
}

/**
 * Returns a random temporary path in the directory of `file`. Appending a suffix to `file` would
 * not work: its name may already have the maximum length, and another process may be downloading to
 * the same path.
 */
function temporaryFor(file: string): string {
  return path.join(path.dirname(file), `.skein-${randomBytes(6).toString('hex')}.part`);
}

/** For a small file, the thread pool would cost more than the system calls. */
function writeNew(
  bytes: Uint8Array,
  file: string,
  { mode = 0o666, changedUs }: SavedAttributes,
): void {
  const descriptor = openSync(file, 'wx', mode);
  try {
    writeFileSync(descriptor, bytes);
    if (changedUs !== undefined)
      futimesSync(descriptor, secondsOf(changedUs), secondsOf(changedUs));
  } finally {
    closeSync(descriptor);
  }
}

async function writeAndName(
  file: string,
  { mode = 0o666, changedUs }: SavedAttributes,
  write: (handle: FileHandle) => Promise<void>,
  makeRoom: BeforeRename,
): Promise<void> {
  const temporary = temporaryFor(file);
  let handle: FileHandle | undefined;
  try {
    handle = await open(temporary, 'wx', mode);
    await write(handle);
    if (changedUs !== undefined) {
      const seconds = secondsOf(changedUs);
      await handle.utimes(seconds, seconds);
    }
    await handle.close();
    await makeRoom(temporary, file);
    await rename(temporary, file);
  } catch (cause) {
    await handle?.close().catch(() => undefined);
    await rm(temporary, { force: true }).catch(() => undefined);
    throw unwritable(file, cause);
  }
}

/**
 * Checks that a file can be created at this path, before its content is fetched.
 * @throws SkeinError OPTION_INVALID
 */
export async function checkDestination(file: string): Promise<void> {
  const there = await stat(file).catch(() => undefined);
  if (there?.isDirectory() === true)
    throw new SkeinError(
      'OPTION_INVALID',
      `${file} is a directory; give the path of a file instead`,
    );
  // Renaming over a special file would replace it, for example /dev/null.
  if (there !== undefined && !there.isFile())
    throw new SkeinError(
      'OPTION_INVALID',
      `${file} exists and is not a regular file, so it will not be overwritten`,
    );
  const folder = path.dirname(file);
  const above = await stat(folder).catch(() => undefined);
  if (above?.isDirectory() !== true)
    throw new SkeinError(
      'OPTION_INVALID',
      `${file} could not be written: ${folder} is not a directory`,
    );
}

/**
 * Creates a directory and its parents one by one, because the recursive `mkdir` of Node.js loops
 * forever in places such as /proc.
 * @throws SkeinError OPTION_INVALID
 */
export async function ensureDirectory(folder: string): Promise<void> {
  const there = await stat(folder).catch(() => undefined);
  if (there?.isDirectory() === true) return;
  if (there !== undefined)
    throw new SkeinError('OPTION_INVALID', `${folder} exists and is not a directory`);
  const above = path.dirname(folder);
  if (above !== folder) await ensureDirectory(above);
  await mkdir(folder).catch((cause: NodeJS.ErrnoException) => {
    // EEXIST means that the directory was created concurrently.
    if (cause.code !== 'EEXIST') throw unwritable(folder, cause);
  });
}

function unwritable(file: string, cause: unknown): SkeinError {
  if (isSkeinError(cause)) return cause;
  return new SkeinError(
    'OPTION_INVALID',
    `${file} could not be written: ${errorMessage(cause)}`,
    {},
    { cause },
  );
}
