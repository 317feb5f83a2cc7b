/**
 * Moves an execution's output files to a staging directory, where no module can change them any
 * more.
 */
import { lstatSync, mkdirSync, opendirSync, realpathSync, renameSync } from 'node:fs';
import { chmod, lstat, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import type { FileMarks } from '../../core/cell/spec/types.ts';
import { copyWithHoles } from '../../io/disk/sparse-files.ts';
import { localMetadata } from '../../pipeline/files/local-metadata.ts';
import { inParallel } from '../../io/in-parallel.ts';
import { STAMPS_PER_TURN } from '../workdir/file-stamps.ts';
import {
  InvalidEntry,
  OutputFinder,
  OutputProblem,
  type FoundOutput,
} from '../workdir/find-outputs.ts';
import { watchFiles, type OriginOf } from '../workdir/unchanged-files.ts';
import { FILE_LIST_LENGTH_MAX } from '../shared/limits.ts';
import type { PlacedFile, StagedFile } from '../shared/messages.ts';
import type { Hook, HookFactory } from './hook.ts';
import { itemFilesOf } from './program.ts';
import { sourceFilesOf } from './source.ts';
import type { ResolvedOutput } from '../shared/computed-outputs.ts';
import { FOREIGN_TEXT, isForeign, isIsolated } from '../workdir/isolation/module-user.ts';
import { copyPinned, withPinned } from '../workdir/isolation/pinned-files.ts';

/** Up to this many files are staged without a directory of their own, and without the thread pool. */
const FEW_FILES_MAX = 8;

export const outputsHook: HookFactory = (head, id, { folder, onRemark }) => {
  const { outputs, outputsOnFailure, program } = head;
  if (outputs.length === 0) return undefined;
  const placed = [sourceFilesOf(head.inputs), itemFilesOf(head)];
  let originOf: OriginOf | undefined;
  const hook: Hook = {
    async afterExit({ work }, succeeded) {
      if (!succeeded && outputsOnFailure !== true) return undefined;
      // A program runs in a subdirectory, so its working directory is hardly ever empty.
      const mayBeEmpty = program === undefined && outputs.every(({ optional }) => optional);
      if (mayBeEmpty && isEmptyDirectory(work)) return undefined;
      const files = await collectOutputs(work, outputs, path.join(folder, `t${id}`), {
        isWhole: succeeded,
        skipsInvalid: !succeeded && program !== undefined,
        originOf,
        omitsUnchanged: program?.omitsUnchanged === true,
        report: (remark) => onRemark?.(id, { remark }),
      });
      return process.platform === 'win32' ? withPlacedModes(files, placed.flat()) : files;
    },
  };
  // A cache or a checkpoint may have replaced a file before it could be stamped.
  if (head.caches !== undefined || head.checkpoint !== undefined) return hook;
  if (placed.every((files) => files.length === 0)) return hook;
  return {
    ...hook,
    async beforeStart({ work }) {
      const tests = outputs.map(mayMatch);
      const watched = placed.flatMap((files) =>
        files.filter((file) => tests.some((test) => test(file.path))),
      );
      originOf = await watchFiles(work, watched);
      return undefined;
    },
  };
};

/**
 * Gives files the modes with which they were placed, which Windows cannot store. Otherwise
 * `skein exec` would take each difference for a change, and apply it to the user's own file.
 */
function withPlacedModes(
  files: readonly StagedFile[],
  placed: readonly PlacedFile[],
): StagedFile[] {
  const originals = new Map(placed.map((file) => [file.path, file]));
  return files.map((file) => {
    const original = originals.get(file.path);
    if (original?.marks === undefined || original.source === '' || file.taken === '') return file;
    const marks = { ...file.marks, mode: original.marks.mode };
    return { ...file, executable: original.executable, marks };
  });
}

/**
 * Returns a quick test for the paths that an output may include, from the literal start and end of
 * its pattern. A file that it misses is only hashed again.
 */
function mayMatch({ pattern }: ResolvedOutput): (where: string) => boolean {
  const [start = '', ...rest] = pattern.replace(/^\.(?:\/|$)/, '').split(/[*?[\]{}()]/);
  const end = rest.at(-1) ?? '';
  return (where) => where.startsWith(start) && where.endsWith(end);
}

/** Returns false if the directory cannot be read, so that the search for outputs reports why. */
function isEmptyDirectory(directory: string): boolean {
  try {
    const entries = withPinned(directory, directory, opendirSync);
    try {
      return entries.readSync() === null;
    } finally {
      entries.closeSync();
    }
  } catch {
    return false;
  }
}

interface Source {
  readonly target: string;
  readonly origin: StagedFile['origin'];
  readonly executable: boolean;
  readonly marks: FileMarks;
  /**
   * Whether the file has other hard links, as when an input is also declared as an output. Such a
   * file is copied instead of moved, so that the blob stays in place.
   */
  readonly shared: boolean;
}

/** The setuid and setgid bits of a file mode. */
const OTHER_USER_BITS = 0o6000;

interface CollectOptions {
  /** If false, outputs that are missing or invalid are skipped. */
  readonly isWhole?: boolean;
  /** Whether only the invalid entries of an output are skipped, instead of all of it. */
  readonly skipsInvalid?: boolean;
  readonly originOf?: OriginOf | undefined;
  /** Whether files that have an origin are left out. */
  readonly omitsUnchanged?: boolean;
  /** Receives a remark for each output whose wildcards passed over hidden files or directories. */
  readonly report?: (remark: string) => void;
}

/**
 * Moves the outputs out of the working directory `work`.
 * @param taken An unused path. Many files go into a new directory there, and a few beside it, with
 * names that begin like it. The caller owns them.
 * @returns The files and then the directories of each output.
 * @throws OutputProblem if a required output has no file or contains a special file. Also throws
 * file-system errors.
 */
export async function collectOutputs(
  work: string,
  outputs: readonly ResolvedOutput[],
  taken: string,
  { isWhole = true, skipsInvalid = false, originOf, omitsUnchanged, report }: CollectOptions = {},
): Promise<StagedFile[]> {
  const finder = new OutputFinder(realDirectory(work), skipsInvalid);
  // Find all files before moving any, because one file may belong to several outputs.
  const all = new Map<string, FoundOutput>();
  for (const output of outputs) {
    const { name } = output;
    const found = await finder.find(output).catch((error: unknown) => {
      if (isWhole || !(error instanceof OutputProblem)) throw error;
    });
    if (found !== undefined)
      all.set(name, omitsUnchanged && originOf ? await changesOf(found, originOf) : found);
  }
  const count = [...all.values()].reduce((sum, { files }) => sum + files.size, 0);
  // A module user can enter the supervisor's directory, so its files need a private one.
  const isFew = count <= FEW_FILES_MAX && !isIsolated();
  const sources = await sourcesOf(all, isFew ? `${taken}-` : taken + path.sep, {
    skipsInvalid,
    originOf,
  });
  const list = new TakenList();
  for (const [name, found] of all) list.add(name, found, sources);
  const kept = new Set(list.files.map((file) => file.path));
  await reportNotices(outputs, (name) => finder.directoryNotice(name, kept), report);
  await reportNotices(outputs, (name) => finder.hiddenNotice(name, kept), report);
  try {
    if (isFew) for (const [real, source] of sources) await move(real, source, renameSync);
    else if (sources.size > 0) {
      mkdirSync(taken, { recursive: true, mode: 0o700 });
      await inParallel([...sources], ([real, source]) =>
        isIsolated() ? copyOut(work, real, source) : move(real, source, rename),
      );
    }
  } catch (error) {
    for (const staged of isFew ? Array.from(sources.values(), ({ target }) => target) : [taken])
      await rm(staged, { recursive: true, force: true }).catch(() => undefined);
    throw error;
  }
  return list.files;
}

async function reportNotices(
  outputs: readonly { readonly name: string }[],
  noticeOf: (output: string) => Promise<string>,
  report: CollectOptions['report'],
): Promise<void> {
  let isFirst = true;
  for (const { name } of outputs) {
    const notice = await noticeOf(name);
    if (notice === '') continue;
    // A module's note has room for only one list of names of each kind.
    report?.(isFirst ? `output "${name}" ${notice}` : `so does "${name}"`);
    isFirst = false;
  }
}

function realDirectory(work: string): string {
  try {
    const real = realpathSync.native(work);
    if (real === work || !isIsolated()) return real;
    throw new OutputProblem('the module replaced its working directory with a symlink');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    throw new OutputProblem('the module deleted its working directory, including its outputs');
  }
}

/** Leaves out the unchanged files, except those that a symlink needs. */
async function changesOf(found: FoundOutput, originOf: OriginOf): Promise<FoundOutput> {
  if ([...found.folders.values()].some(({ link }) => link !== undefined)) return found;
  const linked = new Set(Array.from(found.files.values(), ({ link }) => link));
  const files = new Map(found.files);
  for (const [at, where] of [...files.keys()].entries()) {
    if ((at + 1) % STAMPS_PER_TURN === 0) await setImmediate();
    if (!linked.has(where) && originOf(where) !== undefined) files.delete(where);
  }
  return { files, folders: files.size === 0 ? new Map() : found.folders };
}

/**
 * Returns the sources by real path. Symlinks to the same file share one.
 * @param prefix Each source is staged under this prefix and a number.
 */
async function sourcesOf(
  all: ReadonlyMap<string, FoundOutput>,
  prefix: string,
  { skipsInvalid, originOf }: CollectOptions,
): Promise<Map<string, Source>> {
  const sources = new Map<string, Source>();
  let seen = 0;
  for (const [name, { files }] of all)
    for (const [where, { real }] of files) {
      if (++seen % STAMPS_PER_TURN === 0) await setImmediate();
      if (sources.has(real)) continue;
      try {
        sources.set(real, {
          ...sourceOf(name, where, real),
          target: prefix + sources.size,
          origin: originOf?.(where),
        });
      } catch (error) {
        if (skipsInvalid !== true || !(error instanceof InvalidEntry)) throw error;
      }
    }
  return sources;
}

function sourceOf(output: string, where: string, real: string): Omit<Source, 'target' | 'origin'> {
  const problem = (why: string): InvalidEntry =>
    new InvalidEntry(`output "${output}": ${JSON.stringify(where.slice(0, 200))} ${why}`);
  const stats = lstatSync(real, { bigint: true, throwIfNoEntry: false });
  // Invalid UTF-8 in a name is decoded as U+FFFD, so the decoded name does not exist.
  if (stats === undefined)
    throw problem(
      where.includes('\ufffd')
        ? 'has a name that is not UTF-8: rename it'
        : 'disappeared while the outputs were being collected',
    );
  if (isForeign(stats)) throw problem(FOREIGN_TEXT);
  if ((Number(stats.mode) & OTHER_USER_BITS) !== 0)
    throw problem(
      'has the setuid or setgid bit, which artifacts cannot have: run `chmod ug-s` on it, or pack it into an archive',
    );
  return { ...localMetadata(real, stats), shared: stats.nlink > 1n };
}

/**
 * Collects the output files and bounds the size of their list. An oversized message would kill the
 * supervisor and every module under it.
 */
class TakenList {
  readonly files: StagedFile[] = [];
  #length = 0;

  add(output: string, { files, folders }: FoundOutput, sources: ReadonlyMap<string, Source>): void {
    for (const [where, { real, link }] of files) {
      const source = sources.get(real);
      if (source === undefined) continue;
      const { target, executable, marks, origin } = source;
      const file = { output, path: where, taken: target, executable, marks };
      this.#add(origin === undefined ? file : { ...file, origin }, link);
    }
    for (const [where, { marks, link }] of folders)
      this.#add({ output, path: where, taken: '', executable: false, marks }, link);
  }

  #add(known: StagedFile, link: string | undefined): void {
    const file = link === undefined ? known : { ...known, link };
    this.#length += JSON.stringify(file).length + 1;
    if (this.#length > FILE_LIST_LENGTH_MAX)
      throw new OutputProblem(
        `output "${known.output}": the list of all outputs is longer than ${FILE_LIST_LENGTH_MAX} characters: use fewer files, shorter paths, or fewer overlapping outputs`,
      );
    this.files.push(file);
  }
}

/**
 * Stages a copy. The file itself must not become a blob, because a process of the module user may
 * have it open for writing.
 */
async function copyOut(work: string, file: string, { target }: Source): Promise<void> {
  if (await copyPinned(work, file, target)) return;
  throw new OutputProblem(
    `${JSON.stringify(path.relative(work, file).slice(0, 200))} was still being written after the module exited: make the module wait for the process that writes it`,
  );
}

type Rename = (from: string, to: string) => Promise<void> | void;

async function move(file: string, source: Source, renameFile: Rename): Promise<void> {
  if (!source.shared) {
    try {
      return await moveOut(file, source.target, renameFile);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    }
  }
  await copyWithHoles(file, source.target, await lstat(file));
  if (!source.shared) await rm(file, { force: true });
}

/**
 * Renames a file, first making its directory writable if needed. Package managers leave read-only
 * directories.
 */
async function moveOut(file: string, target: string, renameFile: Rename): Promise<void> {
  try {
    await renameFile(file, target);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EACCES' && code !== 'EPERM') throw error;
    await chmod(path.dirname(file), 0o700);
    await renameFile(file, target);
  }
}
