/**
 * Carries a module's stdout and stderr through one named pipe, so that lines stay in order and
 * `/dev/stderr` can be opened (the sockets that Node.js creates for `'pipe'` cannot be). Without
 * mkfifo it falls back to two sockets.
 */
import type { ChildProcess } from 'node:child_process';
import { chmodSync, chownSync, closeSync, constants, openSync, readSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { runProgramSync } from '../../process/run-program.ts';
import type { SecretMask } from '../shared/secret-mask.ts';

const MADE_AT_ONCE = 32;
/**
 * The delay before a read stream is created for the pipe. Streams are expensive, and a command that
 * exits sooner does not need one. A command that fills the pipe immediately blocks for this long.
 */
const UNREAD_MS = 10;
/** A read buffer with the capacity of a pipe. */
const scratch = Buffer.allocUnsafeSlow(64 * 1024);

/**
 * A pool of named pipes that no process has open. A pipe is returned only after its last writer has
 * closed it.
 */
export class PipePool {
  readonly #folder: string;
  readonly #group: number | undefined;
  #free: string[] = [];
  #made = 0;
  #usable = process.platform !== 'win32';

  /** @param group The group of the module user, who must be able to reopen a pipe as /dev/stderr. */
  constructor(folder: string, group?: number) {
    this.#folder = folder;
    this.#group = group;
  }

  /** Whether this system has named pipes. The first call finds out by creating some. */
  isAvailable(): boolean {
    try {
      if (this.#made === 0 && this.#usable) this.#make();
    } catch {
      // The node is short of resources. `take` tries again, and reports the error.
    }
    return this.#usable;
  }

  take(): string | undefined {
    if (this.#free.length === 0 && this.#usable) this.#make();
    return this.#free.pop();
  }

  give(path: string): void {
    this.#free.push(path);
  }

  /** Empties the pool. Call it when another program has deleted the pipes. */
  forget(): void {
    this.#free = [];
  }

  #make(): void {
    const paths = Array.from({ length: MADE_AT_ONCE }, () =>
      join(this.#folder, `pipe${this.#made++}`),
    );
    const result = runProgramSync('mkfifo', '-m', '600', ...paths);
    // A temporary lack of resources must not disable named pipes for all later executions.
    if (result.end === 'unstarted') throw result.error;
    this.#usable = result.ok;
    if (!this.#usable) return;
    if (this.#group !== undefined)
      for (const path of paths) {
        chownSync(path, -1, this.#group);
        chmodSync(path, 0o660);
      }
    this.#free = paths;
  }
}

/**
 * Opens a pipe from the pool. The path is undefined if named pipes are unavailable. Throws
 * file-system errors.
 */
export function openNamedPipe(
  stock: PipePool,
  access: number,
): [path: string | undefined, fd: number] {
  for (let isSecond = false; ; isSecond = true) {
    const path = stock.take();
    if (path === undefined) return [undefined, -1];
    try {
      return [path, openSync(path, access | constants.O_NONBLOCK)];
    } catch (error) {
      if (isSecond || (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      stock.forget();
    }
  }
}

export class OutputPipe {
  readonly #stock: PipePool;
  readonly #onData: (bytes: Buffer) => void;
  readonly #onEnd: () => void;
  /** Passes on the output that the mask holds back. */
  readonly #flush: () => void;
  #path: string | undefined;
  #readers: Readable[] = [];
  /** The read end of the pipe, until a stream takes it over. */
  #readFd = -1;
  #writeFd = -1;
  #timer: NodeJS.Timeout | undefined;
  #open = 0;
  #closed = false;

  /**
   * @param onEnd Called after every writer has closed the pipe and all output has been passed to
   * `onData`.
   */
  constructor(
    stock: PipePool,
    onData: (bytes: Uint8Array) => void,
    onEnd: () => void,
    mask?: SecretMask,
  ) {
    this.#stock = stock;
    const masked = mask?.stream();
    this.#onData = masked === undefined ? onData : (bytes) => onData(masked.write(bytes));
    this.#flush = () => masked && onData(masked.end());
    this.#onEnd = () => {
      this.#flush();
      onEnd();
    };
    const [path, readFd] = openNamedPipe(stock, constants.O_RDONLY);
    this.#path = path;
    if (path === undefined) return;
    try {
      this.#writeFd = openSync(path, constants.O_WRONLY);
    } catch (error) {
      closeSync(readFd);
      throw error;
    }
    this.#readFd = readFd;
    this.#open = 1;
  }

  /** The value to pass for stdout and stderr in the `stdio` option of `spawn`. */
  get target(): number | 'pipe' {
    return this.#writeFd < 0 ? 'pipe' : this.#writeFd;
  }

  /**
   * The pipe's path, for a process that opens it itself. It is undefined if named pipes are
   * unavailable.
   */
  get path(): string | undefined {
    return this.#path;
  }

  /** Starts reading. Call it after `spawn`, with undefined if `spawn` threw. */
  attach(child: ChildProcess | undefined): void {
    this.#closeWriter();
    if (this.#readFd >= 0) return this.#stream();
    const streams = [child?.stdout, child?.stderr];
    this.#read(streams.filter((stream) => stream !== null && stream !== undefined));
  }

  /** Calls back after each read of the attached pipe, including the one that finds its end. */
  onRead(callback: () => void): void {
    this.#readers[0]?.on('data', callback).once('end', callback);
  }

  /**
   * Use this instead of `attach` when a process will open `path` itself. The pipe stays open until
   * `release` is called.
   */
  lend(): void {
    this.#timer = setTimeout(() => this.#stream(), UNREAD_MS);
  }

  /**
   * Call this when the process that got the pipe through `lend` has exited. Usually all output is
   * in the pipe by then, and is read synchronously.
   */
  release(): void {
    this.#closeWriter();
    if (this.#readFd < 0) return;
    if (!this.#readToEnd()) return this.#stream();
    this.#closeReader();
    this.#readerClosed();
  }

  /** Whether every writer has closed the pipe. It is valid only after `attach` or `lend`. */
  get ended(): boolean {
    return this.#open === 0;
  }

  /** Stops reading until `resume`, so that writers block once the pipe is full. */
  pause(): void {
    for (const reader of this.#readers) reader.pause();
  }

  resume(): void {
    for (const reader of this.#readers) reader.resume();
  }

  /** Stops reading, even if a writer remains. */
  close(): void {
    if (this.#closed) return;
    this.#flush();
    this.#closed = true;
    this.#closeWriter();
    this.#closeReader();
    // A writer may still be alive, so delete the pipe instead of reusing it.
    if (this.#open > 0 && this.#path !== undefined) rmSync(this.#path, { force: true });
    if (this.#open > 0) this.#path = undefined;
    for (const reader of this.#readers) reader.destroy();
  }

  /** Tries to drain the pipe with two reads. Returns false if data or a writer remains. */
  #readToEnd(): boolean {
    try {
      const length = readSync(this.#readFd, scratch);
      if (length === 0) return true;
      this.#onData(Buffer.from(scratch.subarray(0, length)));
      const more = readSync(this.#readFd, scratch);
      if (more > 0) this.#onData(Buffer.from(scratch.subarray(0, more)));
      return more === 0;
    } catch {
      return false;
    }
  }

  #stream(): void {
    clearTimeout(this.#timer);
    const fd = this.#readFd;
    this.#readFd = -1;
    this.#read([new Socket({ fd, readable: true, writable: false })]);
  }

  #read(readers: Readable[]): void {
    this.#readers = readers;
    this.#open = readers.length;
    for (const reader of readers) {
      reader.on('data', this.#onData);
      reader.on('error', () => reader.destroy());
      reader.once('close', () => this.#readerClosed());
      reader.once('end', () => reader.destroy());
    }
    if (this.#open === 0) this.#onEnd();
  }

  #closeWriter(): void {
    if (this.#writeFd >= 0) closeSync(this.#writeFd);
    this.#writeFd = -1;
  }

  #closeReader(): void {
    clearTimeout(this.#timer);
    if (this.#readFd >= 0) closeSync(this.#readFd);
    this.#readFd = -1;
  }

  #readerClosed(): void {
    if (--this.#open > 0) return;
    if (this.#path !== undefined) this.#stock.give(this.#path);
    this.#path = undefined;
    if (!this.#closed) this.#onEnd();
  }
}
