/**
 * Where a module's stdout and stderr go: one named pipe for both, so that their lines stay in order and `/dev/stderr`
 * can be opened (the sockets that Node.js makes for `'pipe'` cannot). Falls back to two sockets without mkfifo.
 */
import { spawnSync } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { closeSync, constants, openSync, readSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import type { Readable } from 'node:stream';

const MADE_AT_ONCE = 32;
/** A command that ends sooner needs no stream, which is costly to make. One that fills its pipe at once waits so long. */
const UNREAD_MS = 10;
/** As much as a pipe holds. */
const scratch = Buffer.allocUnsafeSlow(64 * 1024);

/** Names of pipes that nobody has open. A pipe returns here only when its last writer has closed it. */
export class PipeStock {
  readonly #folder: string;
  #free: string[] = [];
  #made = 0;
  #usable = process.platform !== 'win32';

  constructor(folder: string) {
    this.#folder = folder;
  }

  take(): string | undefined {
    if (this.#free.length === 0 && this.#usable) this.#make();
    return this.#free.pop();
  }

  give(path: string): void {
    this.#free.push(path);
  }

  /** Somebody has removed them. */
  forget(): void {
    this.#free = [];
  }

  #make(): void {
    const paths = Array.from({ length: MADE_AT_ONCE }, () =>
      join(this.#folder, `pipe${this.#made++}`),
    );
    const { status, error } = spawnSync('mkfifo', ['-m', '600', ...paths], { stdio: 'ignore' });
    // What the node lacks for a moment must not take the pipes from all that comes.
    if (error !== undefined && (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    this.#usable = status === 0;
    if (this.#usable) this.#free = paths;
  }
}

/** @returns no path where there are no named pipes. Throws file-system errors. */
function openForReading(stock: PipeStock): [path: string | undefined, fd: number] {
  for (let isSecond = false; ; isSecond = true) {
    const path = stock.take();
    if (path === undefined) return [undefined, -1];
    try {
      return [path, openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)];
    } catch (error) {
      if (isSecond || (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      stock.forget();
    }
  }
}

export class OutputPipe {
  readonly #stock: PipeStock;
  readonly #onData: (bytes: Buffer) => void;
  readonly #onEnd: () => void;
  #path: string | undefined;
  #readers: Readable[] = [];
  /** Until a stream reads it. */
  #readFd = -1;
  #writeFd = -1;
  #timer: NodeJS.Timeout | undefined;
  #open = 0;
  #closed = false;

  /** @param onEnd every writer has closed it: all output was given to `onData`. */
  constructor(stock: PipeStock, onData: (bytes: Buffer) => void, onEnd: () => void) {
    this.#stock = stock;
    this.#onData = onData;
    this.#onEnd = onEnd;
    const [path, readFd] = openForReading(stock);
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

  /** For stdout and stderr in `spawn`'s `stdio`. */
  get target(): number | 'pipe' {
    return this.#writeFd < 0 ? 'pipe' : this.#writeFd;
  }

  /** For a process that opens it itself; undefined where there are no named pipes. */
  get path(): string | undefined {
    return this.#path;
  }

  /** Call after `spawn`, also when it failed (without a child). */
  attach(child: ChildProcess | undefined): void {
    this.#closeWriter();
    if (this.#readFd >= 0) return this.#stream();
    const streams = [child?.stdout, child?.stderr];
    this.#read(streams.filter((stream) => stream !== null && stream !== undefined));
  }

  /** In the place of `attach`: a process will open `path`. The pipe does not end before `release`, whenever that is. */
  lend(): void {
    this.#timer = setTimeout(() => this.#stream(), UNREAD_MS);
  }

  /** The process that it was lent to has ended. Mostly all is there then, and is read at once. */
  release(): void {
    this.#closeWriter();
    if (this.#readFd < 0) return;
    if (!this.#readToEnd()) return this.#stream();
    this.#closeReader();
    this.#readerClosed();
  }

  /** Whether every writer has closed it. Asked after `attach` or `lend`. */
  get ended(): boolean {
    return this.#open === 0;
  }

  /** Writers have to wait, when the pipe is full, until `resume`. */
  pause(): void {
    for (const reader of this.#readers) reader.pause();
  }

  resume(): void {
    for (const reader of this.#readers) reader.resume();
  }

  /** Stops reading, whoever still writes. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#closeWriter();
    this.#closeReader();
    // A writer may live on: the name is not used again.
    if (this.#open > 0 && this.#path !== undefined) rmSync(this.#path, { force: true });
    if (this.#open > 0) this.#path = undefined;
    for (const reader of this.#readers) reader.destroy();
  }

  /** @returns false when there is more than two reads give, or a writer is left. */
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
