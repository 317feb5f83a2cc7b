/** An LRU cache of open file descriptors. */
import fs from 'node:fs';
import path from 'node:path';
import type { DiskDone } from '../../ports/disk.ts';

/**
 * The maximum number of cached file descriptors. It is enough for the current log segment, a
 * snapshot in transfer and a few other files.
 */
export const OPEN_FILES_MAX = 8;

type End = (error: Error | null) => void;
type Use = (fd: number, end: End) => void;

interface Handle {
  fd: number | undefined;
  /** The number of operations that are running or waiting for the file to open. */
  users: number;
  forgotten: boolean;
  waiting: Array<(error: Error | null) => void>;
}

export class FileHandles {
  readonly #folder: string;
  readonly #access: number;
  readonly #noTrace: boolean;
  /** The open files, least recently used first. */
  readonly #handles = new Map<string, Handle>();

  /**
   * @param mode `read` opens files read-only and preserves their access time where possible.
   * `synced` makes each write durable before it completes.
   */
  constructor(folder: string, mode: 'read' | 'write' | 'synced' = 'write') {
    const { O_RDONLY, O_RDWR, O_DSYNC } = fs.constants;
    this.#folder = folder;
    this.#access = { read: O_RDONLY, write: O_RDWR, synced: O_RDWR | O_DSYNC }[mode];
    this.#noTrace = mode === 'read' && process.platform === 'linux';
  }

  /**
   * Passes the file's descriptor to `use`, and calls `done` when `use` has finished.
   * @param create Whether to create a missing file (mode 0600) instead of failing.
   */
  use(name: string, create: boolean, done: DiskDone, use: Use): void {
    const handle = this.#handles.get(name) ?? this.#open(name, create);
    this.#handles.delete(name);
    this.#handles.set(name, handle);
    handle.users += 1;
    const end: End = (error) => {
      handle.users -= 1;
      this.#release(handle);
      done(error ?? undefined);
    };
    if (handle.fd !== undefined) use(handle.fd, end);
    else
      handle.waiting.push((error) =>
        error === null && handle.fd !== undefined ? use(handle.fd, end) : end(error),
      );
    this.#evict();
  }

  /** Drops the cached handle. Call this when the file is about to be replaced or deleted. */
  forget(name: string): void {
    const handle = this.#handles.get(name);
    if (handle === undefined) return;
    this.#handles.delete(name);
    handle.forgotten = true;
    this.#release(handle);
  }

  close(): void {
    for (const name of this.#handles.keys()) this.forget(name);
  }

  #open(name: string, create: boolean): Handle {
    const handle: Handle = { fd: undefined, users: 0, forgotten: false, waiting: [] };
    const flags = this.#access | (create ? fs.constants.O_CREAT : 0);
    const file = path.join(this.#folder, name);
    const opened = (error: NodeJS.ErrnoException | null, fd: number): void => {
      if (error === null) handle.fd = fd;
      else if (this.#handles.get(name) === handle) this.#handles.delete(name);
      for (const waiting of handle.waiting.splice(0)) waiting(error);
      this.#release(handle);
    };
    // Only the owner of a file may use O_NOATIME.
    if (this.#noTrace)
      fs.open(file, flags | fs.constants.O_NOATIME, 0o600, (error, fd) =>
        error?.code === 'EPERM' ? fs.open(file, flags, 0o600, opened) : opened(error, fd),
      );
    else fs.open(file, flags, 0o600, opened);
    return handle;
  }

  #evict(): void {
    for (const [name, handle] of this.#handles) {
      if (this.#handles.size <= OPEN_FILES_MAX) return;
      if (handle.users === 0) this.forget(name);
    }
  }

  #release(handle: Handle): void {
    if (!handle.forgotten || handle.users > 0 || handle.fd === undefined) return;
    const { fd } = handle;
    handle.fd = undefined;
    // Ignore close errors. They cannot affect synced data, and unsynced data was never guaranteed
    // to be durable.
    fs.close(fd, () => undefined);
  }
}
