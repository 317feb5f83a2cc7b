/**
 * Moves an execution's output files to a staging directory, where no module can change them any
 * more.
 */
import { opendirSync } from 'node:fs';
import { chmod, lstat, mkdir, realpath, rename, rm, rmdir } from 'node:fs/promises';
import path from 'node:path';
import type { FileMarks } from '../../core/cell/spec/types.ts';
import { copyWithHoles } from '../../io/disk/sparse-files.ts';
import { readFileMetadata } from '../../io/file-metadata.ts';
import { inParallel } from '../../io/in-parallel.ts';
import {
  NothingFound,
  OutputFinder,
  OutputProblem,
  type FoundOutput,
} from '../workdir/find-outputs.ts';
import { FILE_LIST_LENGTH_MAX } from '../shared/limits.ts';
import type { StagedFile } from '../shared/messages.ts';
import type { HookFactory } from './hook.ts';
import type { ResolvedOutput } from '../shared/computed-outputs.ts';

export const outputsHook: HookFactory = (
  { outputs, outputsOnFailure },
  id,
  { folder, onRemark },
) => {
  if (outputs.length === 0) return undefined;
  return {
    async afterExit({ work }, succeeded) {
      if (!succeeded && outputsOnFailure !== true) return undefined;
      if (outputs.every(({ optional }) => optional) && isEmptyDirectory(work)) return undefined;
      const taken = path.join(folder, `t${id}`);
      try {
        return await collectOutputs(work, outputs, taken, succeeded, (remark) =>
          onRemark?.(id, { remark }),
        );
      } catch (error) {
        await rm(taken, { recursive: true, force: true }).catch(() => undefined);
        throw error;
      }
    },
  };
};

/** Returns false if the directory cannot be read, so that the search for outputs reports why. */
function isEmptyDirectory(directory: string): boolean {
  try {
    const entries = opendirSync(directory);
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

/**
 * Moves the outputs from the working directory `work` to `taken`.
 * @param taken A directory to create. The caller owns its content.
 * @param isWhole If false, outputs that are missing or invalid are skipped.
 * @param report Receives a remark for each output whose wildcards passed over hidden files.
 * @returns The files and then the directories of each output.
 * @throws OutputProblem if a required output has no file or contains a special file. Also throws
 * file-system errors.
 */
export async function collectOutputs(
  work: string,
  outputs: readonly ResolvedOutput[],
  taken: string,
  isWhole = true,
  report?: (remark: string) => void,
): Promise<StagedFile[]> {
  await mkdir(taken, { recursive: true, mode: 0o700 });
  const finder = new OutputFinder(
    await realpath(work).catch((error: unknown) => refuseNoFolder(error)),
  );
  const list = new TakenList();
  // Find all files before moving any, because one file may belong to several outputs.
  const sources = new Map<string, Source>();
  for (const { name, pattern, pieces, optional } of outputs) {
    const found = await finder.find(name, pattern, pieces).catch((error: unknown) => {
      const isFine = optional === true && error instanceof NothingFound;
      if (!isFine && (isWhole || !(error instanceof OutputProblem))) throw error;
    });
    if (found === undefined) continue;
    // Symlinks to the same file share one source. Each source gets a numbered file in `taken`.
    const places = new Map(Array.from(found.files, ([where, { real }]) => [real, where]));
    await inParallel(
      [...places].filter(([real]) => !sources.has(real)),
      async ([real, where]) => {
        const source = await sourceOf(name, where, real);
        sources.set(real, { ...source, target: path.join(taken, String(sources.size)) });
      },
    );
    list.add(name, found, sources);
  }
  const kept = new Set(list.files.map((file) => file.path));
  let isFirst = true;
  for (const { name } of outputs) {
    const notice = await finder.hiddenNotice(name, kept);
    if (notice === '') continue;
    // A module's note has room for only one list of names.
    report?.(isFirst ? `output "${name}" ${notice}` : `so does "${name}"`);
    isFirst = false;
  }
  if (sources.size === 0) await rmdir(taken);
  await inParallel([...sources], ([real, source]) => move(real, source));
  return list.files;
}

function refuseNoFolder(error: unknown): never {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  throw new OutputProblem('the module deleted its working directory, including its outputs');
}

async function sourceOf(
  output: string,
  where: string,
  real: string,
): Promise<Omit<Source, 'target'>> {
  const problem = (why: string): OutputProblem =>
    new OutputProblem(`output "${output}": ${JSON.stringify(where.slice(0, 200))} ${why}`);
  const stats = await lstat(real, { bigint: true }).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    // Invalid UTF-8 in a name is decoded as U+FFFD, so the decoded name does not exist.
    throw problem(
      where.includes('\ufffd')
        ? 'has a name that is not UTF-8: rename it'
        : 'disappeared while the outputs were being collected',
    );
  });
  if ((Number(stats.mode) & OTHER_USER_BITS) !== 0)
    throw problem(
      'has the setuid or setgid bit, which artifacts cannot have: run `chmod ug-s` on it, or pack it into an archive',
    );
  return {
    executable: (Number(stats.mode) & 0o111) !== 0,
    marks: readFileMetadata(stats),
    shared: stats.nlink > 1n,
  };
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
      const { target, executable, marks } = sources.get(real)!;
      this.#add({ output, path: where, taken: target, executable, marks }, link);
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

async function move(file: string, source: Source): Promise<void> {
  if (!source.shared) {
    try {
      return await moveOut(file, source.target);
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
async function moveOut(file: string, target: string): Promise<void> {
  try {
    await rename(file, target);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EACCES' && code !== 'EPERM') throw error;
    await chmod(path.dirname(file), 0o700);
    await rename(file, target);
  }
}
