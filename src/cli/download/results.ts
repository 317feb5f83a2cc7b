/** `skein run --out DIR`: downloads the final artifacts of a run into one directory. */
import { randomBytes } from 'node:crypto';
import { access, constants, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import type { BlobFolder, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import type { ModuleJson, RunJson } from '../../io/http/views/runs.ts';
import type { Client } from '../client/client.ts';
import {
  setDirectoryAttributes,
  saveAll,
  targetOf,
  treeOf,
  type DownloadContext,
} from './download.ts';
import { printError } from '../errors.ts';
import { exitCodeOf, exitCodes, type ExitCode } from '../exit-codes.ts';
import { oneLine, size } from '../output/format.ts';
import { line, type CliIo } from '../io.ts';
import { pathExists, backUpExisting } from './backup-file.ts';
import { ResultNames, resultOutputs } from './result-names.ts';
import { ResultTree } from './result-tree.ts';
import { ensureDirectory, savingFiles } from './save-file.ts';

/**
 * Checks that the directory is writable before the run starts, since the run may take hours.
 * @throws SkeinError OPTION_INVALID
 */
export async function checkOutputDirectory(folder: string): Promise<void> {
  await ensureDirectory(folder);
  await access(folder, constants.W_OK).catch((cause: Error) => {
    throw new SkeinError('OPTION_INVALID', `${folder} could not be written: ${cause.message}`);
  });
}

/**
 * Downloads the final artifacts that a run produced.
 * @param run The ID of a finished run. If the run failed, the caller has already reported that.
 */
export async function downloadResults(
  io: CliIo,
  client: Client,
  { run, spec, folder }: { readonly run: string; readonly spec: RunSpec; readonly folder: string },
): Promise<ExitCode> {
  const view = await client.get<RunJson>(
    `/api/v1/runs/${encodeURIComponent(run)}?consistency=strong`,
  );
  const outputs = resultOutputs(spec);
  const patterns = new Map(
    outputs.map(({ module, output, pattern }) => [
      `${spec.modules[module]!.name} ${output}`,
      pattern,
    ]),
  );
  let code: ExitCode = exitCodes.ok;
  const lacking = (module: ModuleJson, error: unknown): void => {
    line(io.stderr, `Could not download the artifacts of ${oneLine(module.name)}:`);
    printError(io, error);
    code = exitCodeOf(error);
  };
  return savingFiles(io, async (saver) => {
    const trees: ResultTree[] = [];
    for (const module of view.moduleList)
      await treesOf(client, module, patterns).then(
        (found) => trees.push(...found),
        (error: unknown) => lacking(module, error),
      );
    const results = trees.flatMap((tree) => tree.results);
    const names = new ResultNames(spec, view.moduleList, outputs, results);
    const named = trees.map((tree) => ({ maker: tree.maker, ...tree.named(names) }));
    const temporary = path.join(folder, `.skein-${randomBytes(6).toString('hex')}`);
    const place: DownloadContext = { io, client, saver, folder: temporary };
    const made: BlobFolder[] = [];
    let files = 0;
    let bytes = 0;
    try {
      for (const module of view.moduleList) {
        const own = named.filter(({ maker }) => maker === module);
        const wanted = own.flatMap((tree) => tree.files);
        const links = own.flatMap((tree) => tree.links);
        const folders = own.flatMap((tree) => tree.folders);
        if (wanted.length + links.length + folders.length === 0) continue;
        try {
          await saveAll(place, wanted, links);
          made.push(...(await makeFolders(folder, folders)));
          for (const entry of [...wanted, ...links]) {
            saver.signal.throwIfAborted();
            await putInPlace(io, targetOf(temporary, entry), targetOf(folder, entry));
          }
          files += wanted.length;
          bytes += wanted.reduce((sum, file) => sum + file.size, 0);
        } catch (error) {
          if (saver.signal.aborted) throw error;
          lacking(module, error);
        }
      }
      // Set the timestamps last, because adding files has changed them.
      await setDirectoryAttributes(folder, made);
    } finally {
      await rm(temporary, { recursive: true, force: true });
    }
    line(
      io.stderr,
      files === 0
        ? 'Nothing to download: the run produced no final artifacts'
        : `Downloaded ${files === 1 ? '1 file' : `${files} files`} (${size(bytes)}) to ${folder}`,
    );
    return code;
  });
}

/** Creates the missing directories and returns them. Existing directories keep their modes. */
async function makeFolders(
  folder: string,
  wanted: readonly BlobFolder[],
): Promise<readonly BlobFolder[]> {
  const made: BlobFolder[] = [];
  for (const below of wanted.toSorted((a, b) => a.path.length - b.path.length)) {
    const target = targetOf(folder, below);
    if (await pathExists(target)) continue;
    await ensureDirectory(target);
    await setDirectoryAttributes(folder, [below]);
    made.push(below);
  }
  return made;
}

async function treesOf(
  client: Client,
  maker: ModuleJson,
  patterns: ReadonlyMap<string, string>,
): Promise<ResultTree[]> {
  const trees: ResultTree[] = [];
  for (const [output, ref] of Object.entries(maker.files)) {
    const pattern = patterns.get(`${maker.item?.of ?? maker.name} ${output}`);
    if (pattern === undefined) continue;
    const { files, folders = [] } = await treeOf(client, ref);
    trees.push(new ResultTree(maker, output, { pattern, files, folders }));
  }
  return trees;
}

/**
 * Moves a downloaded file into place. An existing file with different content is first renamed to a
 * backup.
 */
async function putInPlace(io: CliIo, from: string, to: string): Promise<void> {
  // The entry is missing if it is a directory symlink and the system cannot create those.
  if (!(await pathExists(from))) return;
  await ensureDirectory(path.dirname(to));
  if (!(await backUpExisting(io, from, to))) await rename(from, to);
}
