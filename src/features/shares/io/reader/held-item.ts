/**
 * Keeps an item of `skein exec` open while its command runs, so that the file can be restored after
 * the command has replaced or removed it. A hard link would make `gzip` refuse the file.
 */
import { randomUUID } from 'node:crypto';
import fs, { type BigIntStats } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { systemErrorName } from '../../../../core/lib/system-error.ts';
import { errorMessage, tryOr } from '../../../../errors.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import { wasDiskFull } from '../../../../ports/disk.ts';
import type { ItemChange, ItemHold, RestoredItem } from '../../../../ports/shares.ts';
import { measureShare } from './share-space.ts';
import type { ShareView } from './share-view.ts';

const CHUNK_BYTES = 1024 * 1024;
const SYNC_BYTES = 64 * CHUNK_BYTES;
/** Other commands may take the space that an original needs. Its copy waits this long for more. */
const SPACE_WAIT_MS = 60_000;
const SPACE_CHECK_MS = 100;

/** The `statfs` types on which an open file cannot be replaced: SMB, and Windows below a guest. */
const LOCKS_OPEN_FILES = new Set([0x517b, 0xff534d42, 0xfe534d42, 0x01021997, 0x786f4256]);
/** NFS and FUSE give a removed file a hidden name while it is open, so its directory is not empty. */
const HIDES_OPEN_FILES = new Set([0x6969, 0x65735546]);
const HIDDEN_NAME = /^\.(?:skein-|nfs|fuse_hidden|smbdelete)/;

const [read, write, fsync] = [promisify(fs.read), promisify(fs.write), promisify(fs.fsync)];

export class HeldItem {
  readonly #root: string;
  readonly #place: string;
  /** The target of the item, if it is a symlink. */
  readonly #link: string | undefined;
  readonly #real: string;
  readonly #before: BigIntStats;
  /** The names beside the item, if the share was full from the start. */
  readonly #neighbours: ReadonlySet<string> | undefined;
  readonly #heldAtMs = Date.now();
  readonly #view: ShareView;
  #descriptor: number | undefined;
  #restored: Promise<RestoredItem> | undefined;

  constructor(view: ShareView, { item, mayRemoveDirectory }: ItemHold) {
    this.#view = view;
    this.#root = view.root;
    this.#place = view.placeOf(item.path);
    this.#link = tryOr(() => fs.readlinkSync(this.#place), undefined);
    const { real, kind } = view.find(item.path);
    this.#real = real;
    if (kind === 'file' && canStayOpen(real, mayRemoveDirectory))
      this.#descriptor = tryOr(() => fs.openSync(real, 'r'), undefined);
    this.#before = fs.statSync(real, { bigint: true });
    this.#neighbours = this.#isShareFull() ? namesIn(this.#directory) : undefined;
  }

  #isShareFull(): boolean {
    const space = measureShare(this.#view, undefined);
    return space !== undefined && wasDiskFull(space);
  }

  get #directory(): string {
    return this.#before.isDirectory() ? this.#real : dirname(this.#place);
  }

  /** Returns what the command has done to the item. */
  change(): ItemChange {
    const now = statsOf(this.#place);
    const movedTo = now === undefined ? this.#newPlace() : undefined;
    if (movedTo !== undefined) return { type: 'moved', to: relative(this.#root, movedTo) };
    const before = this.#neighbours;
    const names = before === undefined ? [] : [...namesIn(this.#directory)];
    const hasNewNeighbour = names.some((name) => before?.has(name) === false);
    const isKept = this.#descriptor !== undefined && now?.ino !== this.#before.ino;
    const freedBytes = isKept ? 0 : Number(this.#before.size);
    if (now === undefined) return { type: 'removed', hasNewNeighbour, freedBytes };
    if (!isKept && (now.isDirectory() || isSameVersion(now, this.#before)))
      return { type: 'none', hasNewNeighbour };
    return { type: 'edited', freedBytes };
  }

  /** Puts the original back, and closes it. */
  restore(): Promise<RestoredItem> {
    return (this.#restored ??= this.#restore());
  }

  /** Completes a restore, or makes the one that is due, when the node can no longer judge the item. */
  async rescue(): Promise<void> {
    const isLost = (): boolean => ['edited', 'removed'].includes(this.change().type);
    if (this.#restored !== undefined || (this.#isShareFull() && isLost())) await this.restore();
  }

  async #restore(): Promise<RestoredItem> {
    if (this.#descriptor === undefined)
      return { problem: 'this share cannot keep a replaced file', kept: [] };
    const kept: string[] = [];
    try {
      for (const place of new Set([this.#real, this.#place]))
        if (this.#hasOlderFile(place)) kept.push(renameToBackup(place));
      return { problem: await this.#putBack(this.#descriptor), kept };
    } catch (error) {
      return { problem: errorMessage(error), kept };
    }
  }

  /**
   * Whether the file that has replaced the item may be older than the command, as after
   * `mv {.}.small {}`. It may be the only copy, so a restore must not delete it.
   */
  #hasOlderFile(place: string): boolean {
    const now = tryOr(() => fs.lstatSync(place, { bigint: true }), undefined);
    if (now === undefined || now.ino === this.#before.ino || now.isSymbolicLink()) return false;
    // Without birth times, the system reports 0 or the change time, which a renaming sets.
    const bornMs = now.birthtimeNs === now.ctimeNs ? 0n : now.birthtimeMs;
    return now.mtimeMs <= this.#heldAtMs && bornMs <= this.#heldAtMs;
  }

  /** Returns a clause that says what went wrong, or ''. */
  async #putBack(descriptor: number): Promise<string> {
    const stats = fs.fstatSync(descriptor, { bigint: true });
    if (statsOf(this.#real)?.ino !== stats.ino && !this.#moveBack()) {
      const problem = await this.#copyBack(descriptor, stats);
      if (problem !== '') return problem;
    }
    this.close();
    const link = this.#link;
    if (link !== undefined && tryOr(() => fs.readlinkSync(this.#place), '') !== link) {
      fs.rmSync(this.#place, { force: true });
      fs.symlinkSync(link, this.#place);
    }
    return isSameVersion(stats, this.#before) ? '' : 'the command has written into the file itself';
  }

  close(): void {
    const descriptor = this.#descriptor;
    this.#descriptor = undefined;
    if (descriptor !== undefined) tryOr(() => fs.closeSync(descriptor), undefined);
  }

  /** Returns the path to which the command has renamed the item. Only Linux tells. */
  #newPlace(): string | undefined {
    const place = tryOr(() => fs.readlinkSync(`/proc/self/fd/${this.#descriptor ?? ''}`), '');
    const isRenamed = place !== '' && place !== this.#real && !HIDDEN_NAME.test(basename(place));
    return isRenamed && isWithin(this.#root, place) && statsOf(place)?.ino === this.#before.ino
      ? place
      : undefined;
  }

  #moveBack(): boolean {
    const place = this.#newPlace();
    return place !== undefined && tryOr(() => (fs.renameSync(place, this.#real), true), false);
  }

  /**
   * A removed file cannot be linked again, and a full share has no space for it and its copy. So
   * the content waits on this node's disk while closing the file frees its space.
   */
  async #copyBack(original: number, stats: BigIntStats): Promise<string> {
    const spare = await spareCopy(original, basename(this.#real));
    const part = join(dirname(this.#real), `.skein-restored-${randomUUID()}`);
    const source = spare === undefined ? original : fs.openSync(spare, 'r');
    // Without a spare copy, the descriptor is all that is left, so a failure must not close it.
    if (spare === undefined) this.#descriptor = undefined;
    else this.close();
    try {
      fs.mkdirSync(dirname(part), { recursive: true });
      tryOr(() => fs.unlinkSync(this.#real), undefined);
      await copy(source, part, SPACE_WAIT_MS);
      copyAttributes(stats, part);
      fs.renameSync(part, this.#real);
    } catch (error) {
      tryOr(() => fs.unlinkSync(part), undefined);
      const why = `it could not be written (${systemErrorName(error) || errorMessage(error)})`;
      if (spare === undefined)
        return `${why}; copy it from /proc/${process.pid}/fd/${source} before this node stops`;
      fs.closeSync(source);
      return `${why}; copy it from ${spare} on this node`;
    }
    fs.closeSync(source);
    if (spare !== undefined) fs.rmSync(dirname(spare), { recursive: true, force: true });
    return '';
  }
}

/** Whether holding the file open leaves the command free to do what it would do otherwise. */
function canStayOpen(file: string, mayRemoveDirectory: boolean): boolean {
  if (process.platform !== 'linux') return process.platform !== 'win32' && !mayRemoveDirectory;
  const type = Number(fs.statfsSync(file, { bigint: true }).type & 0xffffffffn);
  return !LOCKS_OPEN_FILES.has(type) && !(mayRemoveDirectory && HIDES_OPEN_FILES.has(type));
}

/** Returns the file's new name. */
function renameToBackup(file: string): string {
  let number = 1;
  while (fs.lstatSync(`${file}.~${number}~`, { throwIfNoEntry: false })) number++;
  fs.renameSync(file, `${file}.~${number}~`);
  return `${basename(file)}.~${number}~`;
}

function statsOf(file: string): BigIntStats | undefined {
  return tryOr(() => fs.statSync(file, { bigint: true }), undefined);
}

function isSameVersion(a: BigIntStats, b: BigIntStats): boolean {
  return a.size === b.size && a.mtimeNs === b.mtimeNs;
}

function namesIn(directory: string): Set<string> {
  const names = tryOr(() => fs.readdirSync(directory), []);
  return new Set(names.filter((name) => !HIDDEN_NAME.test(name)));
}

/** Returns the path of a copy on this node, or undefined if no temporary directory can take it. */
async function spareCopy(source: number, name: string): Promise<string | undefined> {
  // Unlike /tmp, /var/tmp is rarely in memory, and outlasts a restart.
  for (const parent of ['/var/tmp', tmpdir()]) {
    const directory = tryOr(() => fs.mkdtempSync(join(parent, 'skein-original-')), undefined);
    if (directory === undefined) continue;
    try {
      await copy(source, join(directory, name), 0);
      return join(directory, name);
    } catch {
      fs.rmSync(directory, { recursive: true, force: true });
    }
  }
  return undefined;
}

/** @param waitMs How long to wait for space after the last progress. */
async function copy(source: number, file: string, waitMs: number): Promise<void> {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  let target: number | undefined;
  let position = 0;
  /** NFS reports a lack of space only at a sync, so only the bytes up to here are known to be written. */
  let synced = 0;
  let waitedMs = 0;
  try {
    for (;;)
      try {
        target ??= fs.openSync(file, 'wx', 0o600);
        const { bytesRead } = await read(source, buffer, 0, buffer.length, position);
        position += (await write(target, buffer, 0, bytesRead, position)).bytesWritten;
        if (bytesRead > 0 && position - synced < SYNC_BYTES) continue;
        await fsync(target);
        if (bytesRead === 0) return;
        [synced, waitedMs] = [position, 0];
      } catch (error) {
        if (!['ENOSPC', 'EDQUOT'].includes(systemErrorName(error)) || waitedMs >= waitMs)
          throw error;
        position = synced;
        waitedMs += SPACE_CHECK_MS;
        await sleep(SPACE_CHECK_MS);
      }
  } finally {
    if (target !== undefined) fs.closeSync(target);
  }
}

/** The file keeps its stamp, so that `--resume` sees an unchanged item. */
function copyAttributes({ uid, gid, mode, atimeNs, mtimeNs }: BigIntStats, file: string): void {
  // Half a microsecond keeps the rounding of the number from changing the stamp.
  const seconds = (ns: bigint): number => (Number(ns / 1000n) + 0.5) / 1e6;
  tryOr(() => fs.utimesSync(file, seconds(atimeNs), seconds(mtimeNs)), undefined);
  tryOr(() => fs.chownSync(file, -1, Number(gid)), undefined);
  tryOr(() => fs.chownSync(file, Number(uid), -1), undefined);
  tryOr(() => fs.chmodSync(file, Number(mode & 0o7777n)), undefined);
}
