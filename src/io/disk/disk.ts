/**
 * Implements the `Disk` port on one directory with node:fs. src/runtime/storage decides what to
 * write and when.
 */
import fs from 'node:fs';
import path from 'node:path';
import { storeInSteps, type Disk, type DiskDone, type DiskSpace } from '../../ports/disk.ts';
import { diskSpaceFromStatfs } from './disk-space.ts';
import { needsSyncs } from './durability.ts';
import { FileHandles } from './file-handles.ts';

export class DirectoryDisk implements Disk {
  readonly path: string;
  readonly #handles: FileHandles;
  /**
   * File handles opened with O_DSYNC, so that one call both writes and syncs. They are used only on
   * Linux, where O_DSYNC is known to be as durable as a separate sync.
   */
  readonly #synced: FileHandles | undefined;
  /** The number of changes and syncs in progress. */
  #pending = 0;
  readonly #idleWaiters: Array<() => void> = [];

  /** @param folder Created with mode 0700 if missing. */
  constructor(folder: string) {
    this.path = path.resolve(folder);
    fs.mkdirSync(this.path, { recursive: true, mode: 0o700 });
    this.#handles = new FileHandles(this.path);
    if (process.platform === 'linux') this.#synced = new FileHandles(this.path, 'synced');
  }

  list(): string[] {
    const entries = fs.readdirSync(this.path, { withFileTypes: true });
    return entries
      .filter((entry) => entry.isFile())
      .map((entry) => entry.name)
      .sort();
  }

  read(name: string): Uint8Array {
    return fs.readFileSync(this.#file(name));
  }

  writeAt(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void {
    this.#handles.use(name, true, this.#tracked(done), (fd, end) =>
      writeAll(fd, bytes, 0, offset, end),
    );
  }

  truncate(name: string, length: number, done: DiskDone): void {
    this.#handles.use(name, false, this.#tracked(done), (fd, end) => fs.ftruncate(fd, length, end));
  }

  /** Uses fdatasync, which makes the content and length durable but skips the timestamps. */
  sync(name: string, done: DiskDone): void {
    if (!needsSyncs()) return void setImmediate(this.#tracked(done));
    this.#handles.use(name, false, this.#tracked(done), (fd, end) =>
      fs.fdatasync(fd, (error) => end(error ?? this.#deleted(name, fd))),
    );
  }

  store(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void {
    if (!needsSyncs()) return this.writeAt(name, offset, bytes, done);
    if (this.#synced === undefined) return storeInSteps(this, name, offset, bytes, done);
    this.#synced.use(name, true, this.#tracked(done), (fd, end) =>
      writeAll(fd, bytes, 0, offset, (error) => end(error ?? this.#deleted(name, fd))),
    );
  }

  /**
   * Returns an error if the open file was deleted. Writes to such a file succeed, but are lost when
   * the process exits.
   *
   * The path is checked first because `fstat` reads the timestamps. Linux then updates them on the
   * next write, which makes a small synced write about a third slower.
   */
  #deleted(name: string, fd: number): Error | null {
    try {
      if (fs.existsSync(this.#file(name)) || fs.fstatSync(fd).nlink > 0) return null;
    } catch (error) {
      return error as Error;
    }
    return new Error(
      `${this.#file(name)} was deleted while the node was running. That directory holds the cluster's state, not text logs. Start the node again: it gets a new copy from the other nodes, if there are any`,
    );
  }

  rename(from: string, to: string, done: DiskDone): void {
    this.#forget(to);
    this.#forget(from);
    const end = this.#tracked(done);
    fs.rename(this.#file(from), this.#file(to), (error) => end(error ?? undefined));
  }

  remove(name: string, done: DiskDone): void {
    this.#forget(name);
    const end = this.#tracked(done);
    fs.unlink(this.#file(name), (error) => end(error ?? undefined));
  }

  syncFolder(done: DiskDone): void {
    const end = this.#tracked(done);
    if (!needsSyncs()) return void setImmediate(end);
    fs.open(this.path, 'r', (openError, fd) => {
      if (openError !== null) {
        end(openError);
        return;
      }
      fs.fsync(fd, (error) =>
        fs.close(fd, () => end(error !== null && canSyncFolders ? error : undefined)),
      );
    });
  }

  space(done: (error?: Error, room?: DiskSpace) => void): void {
    fs.statfs(this.path, (error, disk) =>
      error === null ? done(undefined, diskSpaceFromStatfs(disk)) : done(error),
    );
  }

  /** Closes the files once their pending operations have finished. */
  close(): void {
    this.#handles.close();
    this.#synced?.close();
  }

  /** Resolves when no change is in progress, including those that the callbacks of others begin. */
  async idle(): Promise<void> {
    if (this.#pending > 0) await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
  }

  #tracked(done: DiskDone): DiskDone {
    this.#pending++;
    return (error) => {
      this.#pending--;
      done(error);
      if (this.#pending === 0) for (const resolve of this.#idleWaiters.splice(0)) resolve();
    };
  }

  #forget(name: string): void {
    this.#handles.forget(name);
    this.#synced?.forget(name);
  }

  #file(name: string): string {
    return path.join(this.path, name);
  }
}

/** Directory syncs fail on Windows. That is safe to ignore, because Windows journals renames. */
const canSyncFolders = process.platform !== 'win32';

export function writeAll(
  fd: number,
  bytes: Uint8Array,
  from: number,
  position: number,
  done: (error: Error | null) => void,
): void {
  fs.write(fd, bytes, from, bytes.length - from, position, (error, written) => {
    if (error !== null || from + written >= bytes.length) done(error);
    else if (written === 0) done(new Error('the disk accepted no data (0 bytes written)'));
    else writeAll(fd, bytes, from + written, position + written, done);
  });
}
