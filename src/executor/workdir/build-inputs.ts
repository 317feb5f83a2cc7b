/**
 * Reconciles an execution's source and input files with its restored caches, for tools such as make
 * that compare modification times. A file that is the same as when a cache was saved gets the time
 * that it had then, so it is rebuilt exactly if it was out of date then. Every other file becomes
 * newer than everything restored.
 */
import { lstatSync, lutimesSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { basename, dirname, join, posix } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { SOURCE_VARIABLE } from '../../core/cell/spec/files/source.ts';
import { isWithin } from '../../pipeline/files/links.ts';
import { isSafePath } from '../../protocol/blobs/tree-codec.ts';
import { removeTree } from '../../io/disk/remove-tree.ts';
import { copyWithHoles } from '../../io/disk/sparse-files.ts';
import { applyFileMetadata, secondsOf } from '../../io/file-metadata.ts';
import type { PlacedFile, PlacedInput } from '../shared/messages.ts';
import type { CacheOrigin, OriginFile } from './cache-origin.ts';
import { copyFiles } from './copy-files.ts';
import { fileTimeAfter, isSameStamp, readStamp, type Stamp } from './file-stamps.ts';
import { placeOf } from './place-files.ts';
import { handOverFiles, refuseSymlinks } from './isolation/hand-over.ts';

const FILES_PER_TURN = 500;
/** The longest wait for a tick of the file system's clock. The coarsest, FAT's, takes 2 s. */
const TICK_MS_MAX = 2_100;
/** The number of characters of a CID that identify a file's content in a `CacheOrigin`. */
const DIGEST_LENGTH = 24;
const WORK = 'work/';

export class BuildInputs {
  readonly #folder: string;
  /** The files and symlinks, by their path in the execution's directory. */
  readonly #files = new Map<string, PlacedFile>();
  readonly #stamps = new Map<string, Stamp | undefined>();
  /** The source files that a cache has replaced with a version that the module wrote. */
  readonly #replaced = new Set<string>();
  #visited = 0;

  /** @param folder The execution's directory, in which the inputs have been placed. */
  constructor(folder: string, inputs: readonly PlacedInput[]) {
    this.#folder = folder;
    for (const { variable, files } of inputs) {
      const prefix = variable === SOURCE_VARIABLE ? WORK : `in/${variable}/`;
      for (const file of files)
        if (file.source !== '' || file.link !== undefined)
          this.#files.set(prefix + file.path, file);
    }
  }

  /** Records the files' present state, as the reference for `reconcile` and `describe`. */
  async stamp(): Promise<void> {
    if (this.#files.size === 0) return;
    await handOverFiles(this.#folder);
    let newestMs = 0;
    for (const path of this.#files.keys()) {
      await this.#pace();
      const stamp = this.#stampOf(path);
      this.#stamps.set(path, stamp);
      newestMs = Math.max(newestMs, stamp?.ctimeMs ?? 0);
    }
    await fileTimeAfter(this.#folder, newestMs, TICK_MS_MAX);
  }

  /** Returns the record to save with a cache after the module has exited. */
  async describe(): Promise<OriginFile[]> {
    const files: OriginFile[] = [];
    for (const [path, file] of this.#files) {
      await this.#pace();
      const isOriginal = this.#isUntouched(path) && !this.#replaced.has(path);
      const modifiedUs = isOriginal ? microsecondsOf(this.#stamps.get(path)!.mtimeMs) : null;
      files.push([path, digestOf(file), modifiedUs]);
    }
    return files;
  }

  /**
   * Sets the files' times after caches were unpacked, and undoes what the caches did to changed
   * source files. Throws file-system errors and the abort reason of `over`.
   * @param origins One for each unpacked cache. It is undefined if the archive has no record.
   */
  async reconcile(origins: readonly (CacheOrigin | undefined)[], over: AbortSignal): Promise<void> {
    refuseSymlinks(Array.from(this.#files.keys(), (path) => dirname(placeOf(this.#folder, path))));
    const records = origins.map((origin) => origin?.files ?? []);
    const removed = records.flat().filter(([path]) => !this.#files.has(path));
    for (const [path, , modifiedUs] of removed) if (modifiedUs !== null) await this.#delete(path);
    if (this.#files.size === 0) return;
    const times = this.#savedTimes(records);
    await this.#undoOverwrites(times, over);
    const newUs = await this.#timeAfterCaches();
    // No file's time can express that a file was removed or that a symlink has a new target, so
    // then everything counts as changed. Git's own files come and go all the time.
    const isAllNew =
      removed.some(([path]) => !path.startsWith(`${WORK}.git/`)) ||
      [...this.#files].some(([path, { link }]) => link !== undefined && !times.has(path));
    const changedFolders = new Set<string>();
    for (const [path, file] of this.#files) {
      await this.#pace();
      over.throwIfAborted();
      if (this.#replaced.has(path) || file.link !== undefined) continue;
      const timeUs = isAllNew ? newUs : Math.min(times.get(path) ?? newUs, newUs);
      await this.#setTime(path, file, timeUs);
      if (timeUs === newUs) changedFolders.add(posix.dirname(path));
    }
    for (const path of changedFolders) setTime(placeOf(this.#folder, path), newUs);
  }

  /**
   * Returns the latest recorded time of each file that all caches were built from. It is Infinity
   * if a module changed the file.
   */
  #savedTimes(records: readonly (readonly OriginFile[])[]): Map<string, number> {
    const byPath = records.map((files) => new Map(files.map((file) => [file[0], file])));
    const times = new Map<string, number>();
    for (const [path, file] of this.#files) {
      const saved = byPath.map((files) => files.get(path));
      const digest = digestOf(file);
      if (saved.every((each) => each?.[1] === digest))
        times.set(path, Math.max(...saved.map((each) => each![2] ?? Infinity)));
    }
    return times;
  }

  /** Places again each changed source file that a cache has overwritten with an old version. */
  async #undoOverwrites(times: ReadonlyMap<string, number>, over: AbortSignal): Promise<void> {
    const overwritten: PlacedFile[] = [];
    for (const [path, file] of this.#files) {
      await this.#pace();
      if (!path.startsWith(WORK) || this.#isUntouched(path)) continue;
      if (times.get(path) === Infinity) this.#replaced.add(path);
      if (times.has(path)) continue;
      await removeTree(placeOf(this.#folder, path));
      overwritten.push(file);
    }
    await copyFiles(join(this.#folder, WORK), overwritten, over);
  }

  /** Deletes a former source file that a cache has brought back. */
  async #delete(path: string): Promise<void> {
    if (!path.startsWith(WORK) || !isSafePath(path)) return;
    const file = placeOf(this.#folder, path);
    if (this.#stampOf(path) === undefined || lstatSync(file).isDirectory()) return;
    const parent = realpathSync(dirname(file));
    if (isWithin(realpathSync(this.#folder), parent)) await rm(join(parent, basename(file)));
  }

  /**
   * Returns a present time that is later than that of every file in the working directory. Files
   * dated in the future, as by a node with a fast clock, are set to the present first.
   */
  async #timeAfterCaches(): Promise<number> {
    const nowMs = await fileTimeAfter(this.#folder, 0, 0);
    let newestMs = 0;
    const waiting = [Buffer.from(join(this.#folder, WORK))];
    for (let folder = waiting.pop(); folder !== undefined; folder = waiting.pop()) {
      // Names are bytes, because those of cached files need not be UTF-8.
      for (const name of readdirSync(folder, 'buffer')) {
        await this.#pace();
        const file = Buffer.concat([folder, name]);
        const stats = lstatSync(file);
        if (stats.isDirectory()) waiting.push(Buffer.concat([file, Buffer.from('/')]));
        if (stats.mtimeMs > nowMs) setTime(file, microsecondsOf(nowMs));
        newestMs = Math.max(newestMs, Math.min(stats.mtimeMs, nowMs));
      }
    }
    // The margin covers the rounding to microseconds.
    return microsecondsOf(await fileTimeAfter(this.#folder, newestMs + 0.01, TICK_MS_MAX));
  }

  async #setTime(path: string, file: PlacedFile, timeUs: number): Promise<void> {
    const target = placeOf(this.#folder, path);
    const { mtimeMs, nlink } = lstatSync(target);
    if (microsecondsOf(mtimeMs) === timeUs) return;
    if (nlink > 1 && !path.startsWith(WORK)) {
      // A large input is a hard link to its blob, whose time must not change.
      const copy = join(this.#folder, 'input-copy');
      await copyWithHoles(target, copy, statSync(target));
      await applyFileMetadata(copy, file);
      await rename(copy, target);
    }
    setTime(target, timeUs);
  }

  #isUntouched(path: string): boolean {
    return isSameStamp(this.#stamps.get(path), this.#stampOf(path));
  }

  #stampOf(path: string): Stamp | undefined {
    try {
      return readStamp(placeOf(this.#folder, path));
    } catch {
      // A directory above the file has been replaced or made unreadable.
      return undefined;
    }
  }

  /** Lets the event loop run now and then. */
  #pace(): Promise<void> | undefined {
    return ++this.#visited % FILES_PER_TURN === 0 ? setImmediate() : undefined;
  }
}

/** A blob's file is named after its CID. */
function digestOf({ source, executable, link }: PlacedFile): string {
  if (link !== undefined) return `>${link}`;
  return `${basename(source).slice(-DIGEST_LENGTH)}${executable ? '*' : ''}`;
}

function microsecondsOf(timeMs: number): number {
  return Math.round(timeMs * 1000);
}

function setTime(file: string | Buffer, timeUs: number): void {
  lutimesSync(file, secondsOf(timeUs), secondsOf(timeUs));
}
