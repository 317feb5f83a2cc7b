/**
 * A temporary directory for files whose final paths are not known yet. It is inside the destination,
 * so that a rename puts a file in place.
 */
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { DownloadFile } from '../../io/results/result-tree.ts';
import type { Client } from '../../client/client.ts';
import type { CliIo } from '../io.ts';
import { saveAll } from '../../client/download/download.ts';
import { FileSaver } from '../../client/download/save-file.ts';

type Content = Omit<DownloadFile, 'link'>;

/** Matches the names of staging directories. */
export const STAGING_NAME = /^\.skein-[\da-f]{12}$/;

export class Staging {
  readonly directory: string;
  readonly #io: CliIo;
  readonly #client: Client;
  readonly #closed = new AbortController();
  readonly #saver: FileSaver;
  /** The complete files that nobody has taken, by content and attributes. */
  readonly #ready = new Map<string, string[]>();
  readonly #downloads = new Set<Promise<unknown>>();
  #count = 0;

  /** The directory is created by the first download. */
  constructor(io: CliIo, client: Client, parent: string) {
    this.directory = path.join(parent, `.skein-${randomBytes(6).toString('hex')}`);
    this.#io = io;
    this.#client = client;
    this.#saver = new FileSaver(this.#closed.signal, undefined, true);
  }

  /** Aborts when the directory is removed. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  /** Returns an unused path in the directory. */
  newPath(): string {
    return path.join(this.directory, String(this.#count++));
  }

  /**
   * Downloads a copy of each file, for `take`.
   * @param isQuiet Whether to omit the progress of slow transfers between nodes.
   */
  async add(files: readonly Content[], isQuiet = false): Promise<void> {
    if (files.length === 0) return;
    this.signal.throwIfAborted();
    const named = files.map((file) => ({ ...file, path: String(this.#count++), shown: file.path }));
    const download = saveAll(
      {
        io: this.#io,
        client: this.#client,
        saver: this.#saver,
        folder: this.directory,
        isQuiet,
        onSaved: (file, saved) => void getOrCreate(this.#ready, keyOf(file), () => []).push(saved),
      },
      named,
    );
    this.#downloads.add(download);
    await download.finally(() => this.#downloads.delete(download));
  }

  /** Like `add`, but counts the copies that are already here. */
  addMissing(files: readonly Content[], isQuiet = false): Promise<void> {
    const alike = [...Map.groupBy(files, keyOf)];
    return this.add(
      alike.flatMap(([key, all]) => all.slice(this.#ready.get(key)?.length ?? 0)),
      isQuiet,
    );
  }

  /** Returns the path of a copy of the file, which then belongs to the caller. */
  take(file: Content): string | undefined {
    const key = keyOf(file);
    const copies = this.#ready.get(key);
    if (copies?.length === 1) this.#ready.delete(key);
    return copies?.pop();
  }

  /** Undoes `take`. */
  giveBack(file: Content, copy: string): void {
    getOrCreate(this.#ready, keyOf(file), () => []).push(copy);
  }

  /** Ends all downloads. */
  abort(): void {
    this.#closed.abort();
  }

  /** Ends all downloads, and deletes the directory. */
  async remove(): Promise<void> {
    this.abort();
    await Promise.allSettled(this.#downloads);
    await this.#saver.settled();
    await rm(this.directory, { recursive: true, force: true });
  }
}

function keyOf({ cid, executable, marks }: Content): string {
  return `${cid} ${executable} ${marks?.mode} ${marks?.changedUs}`;
}
