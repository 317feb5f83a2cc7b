/**
 * A local file to upload. The upload may take several attempts, and the file must not change
 * between attempts.
 */
import { createReadStream, type Stats } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { mayBeSparse } from '../disk/sparse-files.ts';
import { errorMessage, SkeinError } from '../../errors.ts';

/** The size of each read. */
const READ_BYTES = 1024 * 1024;

export class SourceFile {
  readonly #file: string;
  readonly #handle: FileHandle;
  readonly size: number;
  /** The space that the file takes on a node. It is unknown for a sparse file, whose holes stay. */
  readonly storedBytes: number | undefined;
  readonly #modifiedMs: number;

  private constructor(file: string, handle: FileHandle, stats: Stats) {
    this.#file = file;
    this.#handle = handle;
    this.size = stats.size;
    this.storedBytes = mayBeSparse(stats) ? undefined : stats.size;
    this.#modifiedMs = stats.mtimeMs;
  }

  /** @throws SkeinError OPTION_INVALID if the path is not a readable file. */
  static async open(file: string): Promise<SourceFile> {
    const handle = await open(file, 'r').catch((cause: unknown) => refuse(file, cause));
    try {
      const stats = await handle.stat();
      if (!stats.isFile()) throw new SkeinError('OPTION_INVALID', `${file} is not a file`);
      return new SourceFile(file, handle, stats);
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  /**
   * Streams the file from `offset`. The stream fails with SkeinError OPTION_INVALID if the file is
   * unreadable or has changed since it was opened.
   */
  from(offset: number): Readable {
    return Readable.from(this.#pieces(offset), { objectMode: false });
  }

  async *#pieces(offset: number): AsyncGenerator<Buffer, void, void> {
    const unchanged = async (): Promise<void> => {
      const { size, mtimeMs } = await this.#handle.stat();
      if (size !== this.size || mtimeMs !== this.#modifiedMs)
        throw new SkeinError(
          'OPTION_INVALID',
          `${this.#file} changed during the upload: retry when nothing is writing to it`,
          { hint: 'To use a file that keeps changing, copy it first and pass the copy.' },
        );
    };
    try {
      await unchanged();
      if (offset < this.size)
        yield* createReadStream(this.#file, {
          fd: this.#handle,
          start: offset,
          autoClose: false,
          highWaterMark: READ_BYTES,
        }) as AsyncIterable<Buffer>;
      await unchanged();
    } catch (cause) {
      refuse(this.#file, cause);
    }
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

function refuse(file: string, cause: unknown): never {
  if (cause instanceof SkeinError) throw cause;
  throw new SkeinError(
    'OPTION_INVALID',
    `${file} cannot be read: ${errorMessage(cause)}`,
    {},
    { cause },
  );
}
