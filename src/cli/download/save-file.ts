/** Files that the command line writes: whole, or not at all. */
import { randomBytes } from 'node:crypto';
import { mkdir, open, rename, rm, stat, symlink, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { FileMarks } from '../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { writeStream } from '../../io/disk/holes.ts';
import { secondsOf } from '../../io/file-marks.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import type { CliIo } from '../io.ts';

/** Does `work`, which writes files, until it is done or interrupted: then nothing stays of what is half written. */
export async function savingFiles(
  io: CliIo,
  work: (saver: FileSaver) => Promise<ExitCode>,
  makeRoom?: MakeRoom,
): Promise<ExitCode> {
  const over = new AbortController();
  const interrupted = Promise.withResolvers<ExitCode>();
  const interrupt = (): void => {
    interrupted.resolve(exitCodes.interrupted);
    over.abort();
  };
  const offs = (['SIGINT', 'SIGTERM'] as const).map((signal) => io.onSignal(signal, interrupt));
  const saver = new FileSaver(over.signal, makeRoom);
  try {
    return await Promise.race([work(saver), interrupted.promise]);
  } finally {
    // After an error what else is on its way is of no use: it is not waited for.
    over.abort();
    await saver.settled();
    for (const off of offs) off();
  }
}

/** What is known of a file that is saved. Of its mode that stays which the user's umask allows. */
export type SavedMarks = Partial<FileMarks>;

/** Called when `from` is whole and about to take the name `to`. What has that name still is replaced. */
export type MakeRoom = (from: string, to: string) => Promise<unknown>;

export class FileSaver {
  /** Also for what the bytes come from: it has to end for the file to be closed. */
  readonly signal: AbortSignal;
  readonly #makeRoom: MakeRoom;
  readonly #underWay = new Set<Promise<void>>();

  /** @param signal nothing is begun after it, and what is under way is removed. */
  constructor(signal: AbortSignal, makeRoom: MakeRoom = () => Promise.resolve()) {
    this.signal = signal;
    this.#makeRoom = makeRoom;
  }

  /**
   * A file that is half written never has the name that was asked for.
   * @throws SkeinError OPTION_INVALID when it cannot be written; what `content` ends with as it is
   */
  async whole(content: Readable, file: string, marks: SavedMarks = {}): Promise<void> {
    try {
      await checkPlace(file);
      await this.#inPlace(file, marks, async (handle) => {
        await pipeline(content, (source: AsyncIterable<Buffer>) => writeStream(handle, source), {
          signal: this.signal,
        });
        // Whoever reads a stream that was ended takes what has come for all of it.
        this.signal.throwIfAborted();
      });
    } finally {
      content.destroy();
    }
  }

  /** The same of one that is in memory. @throws SkeinError OPTION_INVALID when it cannot be written */
  small(bytes: Uint8Array, file: string, marks: SavedMarks = {}): Promise<void> {
    return this.#inPlace(file, marks, (handle) => handle.writeFile(bytes));
  }

  /** A symbolic link. @returns false where none can be made */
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

  /** Resolves when all that was begun has its name, or is gone. */
  async settled(): Promise<void> {
    while (this.#underWay.size > 0) await Promise.allSettled(this.#underWay);
  }

  async #inPlace(
    file: string,
    marks: SavedMarks,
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

/** A name of its own: that of the file may be as long as names can be, and somebody else may download to the same place. */
function temporaryFor(file: string): string {
  return path.join(path.dirname(file), `.skein-${randomBytes(6).toString('hex')}.part`);
}

async function writeAndName(
  file: string,
  { mode = 0o666, changedUs }: SavedMarks,
  write: (handle: FileHandle) => Promise<void>,
  makeRoom: MakeRoom,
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

/** Whether a file can have this name: known before its bytes are fetched. @throws SkeinError OPTION_INVALID */
export async function checkPlace(file: string): Promise<void> {
  const there = await stat(file).catch(() => undefined);
  if (there?.isDirectory() === true)
    throw new SkeinError(
      'OPTION_INVALID',
      `${file} is a folder, which no file replaces: name a file in it, or another place`,
    );
  // A file would take the place of /dev/null.
  if (there !== undefined && !there.isFile())
    throw new SkeinError('OPTION_INVALID', `${file} is there and is no file: it is not replaced`);
  const folder = path.dirname(file);
  const above = await stat(folder).catch(() => undefined);
  if (above?.isDirectory() !== true)
    throw new SkeinError('OPTION_INVALID', `${file} could not be written: ${folder} is no folder`);
}

/** With those above it, one by one: where none can be made, as in /proc, Node.js tries for ever to make all of them. @throws SkeinError OPTION_INVALID */
export async function makeFolder(folder: string): Promise<void> {
  const there = await stat(folder).catch(() => undefined);
  if (there?.isDirectory() === true) return;
  if (there !== undefined)
    throw new SkeinError('OPTION_INVALID', `${folder} is there and is no folder`);
  const above = path.dirname(folder);
  if (above !== folder) await makeFolder(above);
  await mkdir(folder).catch((cause: NodeJS.ErrnoException) => {
    // Somebody else was faster.
    if (cause.code !== 'EEXIST') throw unwritable(folder, cause);
  });
}

function unwritable(file: string, cause: unknown): SkeinError {
  if (isSkeinError(cause)) return cause;
  return new SkeinError(
    'OPTION_INVALID',
    `${file} could not be written: ${cause instanceof Error ? cause.message : String(cause)}`,
    {},
    { cause },
  );
}
