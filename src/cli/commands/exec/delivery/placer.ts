/**
 * Moves the results of `skein exec` to their local paths, as their items finish. A result that cannot
 * safely take its place is set aside in a separate directory, so nothing is lost. If a later result
 * collides with one that is already in place, that one is taken back and set aside too.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { cp, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { fileVersion } from '../../../../io/blobs/by-path/import-request.ts';
import { isOutOfSpace } from './local-space.ts';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { formatCount } from '../../../../core/text/count.ts';
import { errorMessage, tryOr } from '../../../../errors.ts';
import { hashFile } from '../../../../io/blobs/import-file.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import {
  clashText,
  findOverwrites,
  foldedPath,
  withParents,
} from '../../../../pipeline/files/name-clashes.ts';
import { backUpExisting, isSame, pathExists } from '../../../download/backup-file.ts';
import { checkDestination, ensureDirectory } from '../../../../client/download/save-file.ts';
import { OwnFiles } from '../../../download/own-files.ts';
import type { Staging } from '../../../download/staging.ts';
import { line, type CliIo } from '../../../io.ts';
import { oneLine } from '../../../output/format.ts';
import type { Batch, Placement, Writer } from '../batches/batch.ts';
import { DurablePaths } from './durable-paths.ts';
import { nameOf, type SentFile } from './layout.ts';
import { applyAccess, type FileAccess } from './file-access.ts';

/** A copy on another file system may have a slightly different time. */
const TIME_ROUNDING_MS = 1;

/** From this size, the version of an edited input is recorded, so that `--resume` need not read it. */
const VERSIONED_BYTES_MIN = 1024 * 1024;

/** A result that has been downloaded. Paths are absolute. */
export interface Result {
  readonly staged: string;
  readonly target: string;
  readonly writer: Writer;
  /** For a symlink, the local path of its target. */
  readonly link: string | undefined;
  /** The local file that was sent to this path, if any. */
  readonly original: SentFile | undefined;
  /** The permissions that the command left. */
  readonly mode?: number | undefined;
  /** Whether the result waits if its disk is full, instead of being set aside. */
  readonly waitsForSpace?: boolean;
}

export interface PlacerInit {
  readonly io: CliIo;
  readonly batch: Batch;
  /** The directory in which the command was typed, or the one that takes its place. */
  readonly home: string;
  /** Whether symlinks must not lead out of `home`, because someone else may have started the run. */
  readonly isConfined?: boolean;
}

export class Placer {
  /** The directories below which results may be placed. */
  readonly allowed = new Set<string>();
  /** The name of the directory for results that cannot take their place. */
  aside = '';
  /** The number of files that were set aside, by directory. */
  readonly setAside = new Map<string, number>();
  /** The directories and symlinks that were created as results, or for them. */
  readonly made = new Set<string>();
  hasFailedWrites = false;
  readonly #init: PlacerInit;
  readonly #staging: Staging;
  readonly #ownFiles: OwnFiles;
  /** The edits that were set aside before a resume, and whose inputs the user has deleted. */
  readonly #unwanted = new Set<Writer>();
  /** The files that were placed, set aside or changed. */
  readonly written = new DurablePaths();
  /** The relative paths of all results and their parents, by `foldedPath`. */
  readonly #spellings = new Map<string, Set<string>>();

  constructor(init: PlacerInit, staging: Staging) {
    this.#init = init;
    this.#staging = staging;
    this.#ownFiles = new OwnFiles(init.io.env, init.home);
    for (const [target, { placement, writers }] of init.batch.results) {
      this.#similarTo(target);
      if (placement === undefined && writers[0]?.isChange === true && !pathExists(target))
        this.#unwanted.add(writers[0]);
      // A process that was killed has not synced its last results.
      this.written.add(placement?.real ?? target);
    }
  }

  /**
   * Delivers a result of a command that succeeded.
   * @param beforeMove Called when nothing but a rename is left to do, unless the result is set aside.
   * @throws If a result that `waitsForSpace` has none. It is then still staged, and not recorded.
   */
  async place(result: Result, beforeMove?: () => void): Promise<void> {
    const { batch } = this.#init;
    const { target, writer } = result;
    const earlier = batch.results.get(target);
    if (isBytecode(target)) {
      if (this.#isAllowed(result) && (earlier?.writers.length ?? 0) === 0)
        await this.#putInPlace(result, beforeMove).catch(() => undefined);
      return;
    }
    let problem: string | undefined;
    if (earlier !== undefined && earlier.writers.length > 0) {
      if (earlier.placement !== undefined && !collide(earlier.writers[0]!, writer)) {
        batch.add({ type: 'result', path: target, writer });
        return fs.rmSync(result.staged);
      }
      await this.#takeBack(target, undefined);
    } else
      try {
        problem = await this.#problemOf(result);
        if (problem === undefined) return await this.#putInPlace(result, beforeMove);
      } catch (error) {
        const isRecorded = (batch.results.get(target)?.writers.length ?? 0) > 0;
        if (result.waitsForSpace === true && isOutOfSpace(error) && !isRecorded) throw error;
        problem = errorMessage(error);
        this.hasFailedWrites = true;
      }
    batch.add({ type: 'result', path: target, writer, problem });
    await this.putAside(result.staged, writer);
  }

  /** Delivers a result that was set aside, and returns whether its problem is gone. */
  async placeAgain(result: Result): Promise<boolean> {
    try {
      if ((await this.#problemOf(result)) !== undefined) return false;
      await this.#putInPlace(result);
      return true;
    } catch (error) {
      this.hasFailedWrites = true;
      const problem = errorMessage(error);
      this.#init.batch.add({ type: 'takenBack', path: result.target, problem });
      return false;
    }
  }

  /** Applies a command's `chmod` to the file that it was sent. Returns the problem, if any. */
  async changeMode(original: SentFile, mode: number): Promise<string | undefined> {
    const { home, isConfined } = this.#init;
    const failure = `the mode of ${path.relative(home, original.path)} was not set to ${mode.toString(8)}`;
    if (isConfined === true && !(isWithin(home, original.path) && pathExists(original.path)))
      return undefined;
    try {
      if (!(await isAsSent(original))) return `${failure}, because the file has changed meanwhile`;
      fs.chmodSync(original.path, mode);
      this.written.add(original.path);
      return undefined;
    } catch (error) {
      return `${failure}: ${errorMessage(error)}`;
    }
  }

  /** Moves a file to the separate directory, under another name if its own is taken. */
  async putAside(staged: string, { number, argument, aside }: Writer): Promise<void> {
    const own = path.join(this.aside, argument === undefined ? '' : String(number));
    const parts = [...own.split(path.sep), ...aside.split('/')];
    this.setAside.set(own, (this.setAside.get(own) ?? 0) + 1);
    let to = this.#init.home;
    for (const [at, part] of parts.entries()) {
      const wanted = path.join(to, part);
      to = wanted;
      for (let again = 2; pathExists(to); to = `${wanted}~${again++}`)
        if (at < parts.length - 1 ? fs.lstatSync(to).isDirectory() : await isSame(staged, to))
          break;
    }
    await moveFile(staged, to);
    this.written.add(to);
  }

  /** Describes the results that are not in their place, and the identical ones that were merged. */
  findings(): { readonly problems: string[]; readonly merged: string[] } {
    const problems = new Set<string>();
    const merged: string[] = [];
    for (const [target, { writers, placement, problem }] of this.#init.batch.results) {
      if (writers.length === 0) continue;
      if (writers.length === 1 && (placement !== undefined || this.#unwanted.has(writers[0]!)))
        continue;
      const shown = path.relative(this.#init.home, target);
      const [first, ...others] = writers.toSorted((a, b) => a.number - b.number);
      const other = others.find((each) => collide(first!, each));
      if (other !== undefined)
        problems.add(
          `${nameOf(first!)} and ${nameOf(other)} both wrote ${shown}; give each item its own file with {} or {.}`,
        );
      else if (placement === undefined) problems.add(problem ?? `${shown} was set aside earlier`);
      else
        merged.push(
          `warning: ${formatCount(writers.length, 'item')} each created the same ${shown}, and one copy was kept; items do not share files, so what they append is not combined`,
        );
    }
    return { problems: [...problems], merged };
  }

  #isAllowed({ target, link }: Result): boolean {
    const { home, batch, isConfined = false } = this.#init;
    if (!isBelowAny(this.allowed, target)) return false;
    // A path below another result may pass through a symlink.
    return !isConfined || (isWithin(home, link ?? home) && !isBelowAny(batch.results, target));
  }

  async #problemOf(result: Result): Promise<string | undefined> {
    const { home, isConfined } = this.#init;
    if (this.#isAllowed(result))
      return (await this.#outdatedInput(result)) ?? this.#resolveClashes(result.target);
    const wrote = `${nameOf(result.writer)} wrote ${path.relative(home, result.target)}`;
    return isConfined === true
      ? `${wrote}, which leads out of ${home}`
      : `${wrote}, which is neither in this directory nor beside a file that was sent; name it with --out`;
  }

  /** Returns the problem if a result would replace an input that is no longer what the command got. */
  async #outdatedInput({ staged, target, writer, original }: Result): Promise<string | undefined> {
    const { home, isConfined } = this.#init;
    // A download may go to any directory, which need not have the inputs.
    if (original === undefined || isConfined === true || (await isAsSent(original)))
      return undefined;
    const isGone = !pathExists(target);
    if (!isGone && (await isSame(staged, target))) return undefined;
    const what = isGone ? 'was deleted or renamed' : 'has changed';
    return `${path.relative(home, target)} ${what} since it was sent, so the result of ${nameOf(writer)} does not replace it`;
  }

  /**
   * Takes back the results that this disk cannot tell from `target` or one of its parents. Returns
   * the problem if `target` is such a result itself.
   */
  async #resolveClashes(target: string): Promise<string | undefined> {
    const { home, batch } = this.#init;
    const absolute = (relative: string): string => path.join(home, relative);
    const isFile = (where: string): boolean =>
      absolute(where) === target || (batch.results.get(absolute(where))?.writers.length ?? 0) > 0;
    let own: string | undefined;
    for (const similar of this.#similarTo(target)) {
      const files = similar.filter(isFile);
      for (const clash of files.length === 0 ? [] : await findOverwrites(home, files, similar)) {
        const problem = `this disk cannot tell ${clashText(clash)} apart; give them different names`;
        for (const file of clash.filter(isFile).map(absolute))
          if (file === target) own = problem;
          else await this.#takeBack(file, problem);
      }
    }
    return own;
  }

  /** Notes a path and its parents, and returns the other spellings of each that has any. */
  #similarTo(target: string): string[][] {
    const relative = path.relative(this.#init.home, target).replaceAll(path.sep, '/');
    return [...withParents([relative])].flatMap((where) => {
      const all = getOrCreate(this.#spellings, foldedPath(where), () => new Set()).add(where);
      return all.size > 1 ? [[...all]] : [];
    });
  }

  /** A result is first copied to the disk of its place, so that a full disk changes nothing there. */
  async #putInPlace(result: Result, beforeMove?: () => void): Promise<void> {
    const { staged, target, link, original } = result;
    const there = tryOr(() => fs.lstatSync(target, { throwIfNoEntry: false }), undefined);
    if (there === undefined) await this.#createDirectory(path.dirname(target));
    else if (!there.isFile() && (link === undefined || !there.isSymbolicLink()))
      await checkDestination(target);
    // A command that changes a file through a symlink changes the link's target.
    const isThroughLink =
      there?.isSymbolicLink() === true &&
      original !== undefined &&
      (link ?? original.link) === undefined;
    const real = isThroughLink ? tryOr(() => fs.realpathSync(target), target) : target;
    const isOnOtherDisk = fs.statSync(path.dirname(real)).dev !== fs.lstatSync(staged).dev;
    if (!isOnOtherDisk || (there !== undefined && (await isSame(staged, target))))
      return this.#replace(result, there, real, beforeMove);
    const copy = partialPath(real);
    try {
      await copyFile(staged, copy);
      await this.#replace({ ...result, staged: copy }, there, real, beforeMove);
    } finally {
      await rm(copy, { force: true });
    }
    fs.rmSync(staged);
  }

  /**
   * A local file is replaced without a backup only if it is still the one that the command got.
   * @param real The file that a change of the command's input would replace.
   */
  async #replace(
    { staged, target, writer, link, original, mode }: Result,
    there: fs.Stats | undefined,
    real: string,
    beforeMove?: () => void,
  ): Promise<void> {
    const { io, batch } = this.#init;
    let how: Pick<Placement, 'real' | 'replaced' | 'kept'> = {};
    let access: FileAccess | undefined;
    if (there !== undefined && original !== undefined && (await isAsSent(original))) {
      how = { real, replaced: 'input', kept: await this.#keep(real) };
      const { uid, gid } = fs.lstatSync(real);
      access = { uid, gid, mode };
    } else if (pathExists(target) && !isBytecode(target)) {
      const { uid, gid } = fs.lstatSync(target);
      const made = await backUpExisting(io, staged, target, this.#ownFiles);
      if (made === 'same') how = { replaced: made };
      else if (made !== undefined) how = { replaced: 'other', kept: made.backup };
      access = { uid, gid };
    }
    const { size, mtimeMs } = fs.lstatSync(how.replaced === 'same' ? target : staged);
    const placement = { ...how, size, modifiedMs: mtimeMs };
    batch.add({ type: 'result', path: target, writer, placement });
    beforeMove?.();
    if (how.replaced === 'same') fs.rmSync(staged);
    else await moveFile(staged, how.real ?? target, access);
    if (link !== undefined && original === undefined) this.made.add(target);
    this.written.add(how.real ?? target);
    if (how.replaced !== 'input' || size < VERSIONED_BYTES_MIN) return;
    const version = fileVersion(fs.lstatSync(real, { bigint: true }));
    batch.add({ type: 'result', path: target, writer, placement: { ...placement, version } });
  }

  async #createDirectory(directory: string): Promise<void> {
    if (tryOr(() => fs.statSync(directory).isDirectory(), false)) return;
    for (let missing = directory; !pathExists(missing); missing = path.dirname(missing))
      this.made.add(missing);
    await ensureDirectory(directory);
  }

  /** Returns a second name or a copy of the file, which lasts until the command ends. */
  async #keep(file: string, mayLink = true): Promise<string> {
    const kept = this.#staging.newPath();
    const link = (): boolean => (fs.linkSync(file, kept), true);
    // On macOS, a hard link to a symlink follows it.
    if (!(mayLink && fs.lstatSync(file).isFile() && tryOr(link, false))) {
      await copyFile(file, kept).catch(async (error: unknown) => {
        await rm(kept, { force: true });
        throw error;
      });
      applyAccess(kept, fs.lstatSync(file));
    }
    return kept;
  }

  /** Sets aside the results that are at `target`, and restores what they replaced. */
  async #takeBack(target: string, problem: string | undefined): Promise<void> {
    const { io, batch, home } = this.#init;
    const { writers, placement } = batch.results.get(target)!;
    if (placement === undefined) return;
    const { real = target, replaced, kept, size, modifiedMs } = placement;
    const say = (text: string): void =>
      line(io.stderr, oneLine(`skein: ${path.relative(home, target)} ${text}`));
    const there = tryOr(() => fs.lstatSync(real), undefined);
    if (there?.size !== size || Math.abs(there.mtimeMs - modifiedMs) > TIME_ROUNDING_MS)
      say(`has changed since ${nameOf(writers[0]!)} wrote it, so it is left as it is`);
    else {
      for (const writer of writers) await this.putAside(await this.#keep(real, false), writer);
      if (kept !== undefined && !pathExists(kept))
        say(
          `keeps the result of ${nameOf(writers[0]!)}, because the file that it replaced is gone`,
        );
      else if (kept !== undefined) await moveFile(kept, real, fs.lstatSync(kept));
      else if (replaced === undefined) this.#remove(real);
      if (replaced === 'other' && !pathExists(kept!)) say('has its earlier content again');
    }
    batch.add({ type: 'takenBack', path: target, problem });
  }

  /** Deletes a result, and the directories that were created only for it. */
  #remove(file: string): void {
    fs.rmSync(file);
    for (let above = path.dirname(file); this.made.has(above); above = path.dirname(above))
      if (!tryOr(() => (fs.rmdirSync(above), true), false)) return;
  }
}

/** Equal new files are harmless, but of two equal changes to a file only one would be kept. */
function collide(one: Writer, other: Writer): boolean {
  return one.isChange || other.isChange || one.content !== other.content;
}

/**
 * Whether Python wrote the file as a cache. Each item writes its own version, and any of them will
 * do, because Python checks it against the source.
 */
export function isBytecode(file: string): boolean {
  return file.endsWith('.pyc') && path.basename(path.dirname(file)) === '__pycache__';
}

function isBelowAny(directories: Pick<ReadonlySet<string>, 'has'>, file: string): boolean {
  const parent = path.dirname(file);
  return parent !== file && (directories.has(parent) || isBelowAny(directories, parent));
}

async function isAsSent({ path: file, cid, size, modifiedNs }: SentFile): Promise<boolean> {
  const there = tryOr(() => fs.statSync(file, { bigint: true }), undefined);
  if (there?.size !== BigInt(size)) return false;
  return String(there.mtimeNs) === modifiedNs || (await hashFile(file)).cid === cid;
}

function copyFile(from: string, to: string): Promise<void> {
  return cp(from, to, { preserveTimestamps: true, verbatimSymlinks: true });
}

function partialPath(to: string): string {
  return path.join(path.dirname(to), `.skein-${randomBytes(6).toString('hex')}.part`);
}

/** Moves a file so that `to` is never partial, even on another file system. */
export async function moveFile(from: string, to: string, access?: FileAccess): Promise<void> {
  if (!pathExists(path.dirname(to))) await ensureDirectory(path.dirname(to));
  if (access !== undefined) applyAccess(from, access);
  try {
    fs.renameSync(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    const copy = partialPath(to);
    try {
      await copyFile(from, copy);
      if (access !== undefined) applyAccess(copy, access);
      await rename(copy, to);
    } finally {
      await rm(copy, { force: true });
    }
  }
}
