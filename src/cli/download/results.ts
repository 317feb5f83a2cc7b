/** `--out DIR`: downloads the final artifacts of a run into one directory. */
import { renameSync } from 'node:fs';
import { access, constants } from 'node:fs/promises';
import path from 'node:path';
import type { LeftoverAction } from '../../core/cell/spec/shares/result-identity.ts';
import type { BlobFolder, RunSpec } from '../../core/cell/spec/types.ts';
import { formatCount } from '../../core/text/count.ts';
import { shortSize } from '../../core/text/size.ts';
import { isSkeinError, SkeinError, usageError } from '../../errors.ts';
import type { ModuleJson, RunJson } from '../../http/views/runs.ts';
import { finalArtifacts, layOutResults } from '../../io/results/layout.ts';
import type { Client } from '../../client/client.ts';
import {
  setDirectoryAttributes,
  saveAll,
  targetOf,
  type DownloadContext,
} from '../../client/download/download.ts';
import { printError } from '../errors.ts';
import { exitCodeOf, exitCodes, type ExitCode } from '../exit-codes.ts';
import { oneLine, titleOf } from '../output/format.ts';
import { line, type CliIo } from '../io.ts';
import { pathExists, backUpExisting, type Replaced } from './backup-file.ts';
import { collisionWarning } from './collisions.ts';
import { distinctNames } from '../../client/download/distinct-names.ts';
import { reportDelivered, withoutDelivered } from './delivered.ts';
import { OwnFiles } from './own-files.ts';
import { recordDownloads } from './download-record.ts';
import { DownloadLeftovers, finalIdentities } from './leftovers.ts';
import { Prefetch } from './prefetch.ts';
import { ensureDirectory } from '../../client/download/save-file.ts';
import { savingFiles } from './saving-files.ts';
import { runWithFiles } from '../client/available.ts';

/**
 * Returns the absolute path of `--out`, if it is given. The directory is checked before the run
 * starts, since the run may take hours.
 * @throws SkeinError OPTION_INVALID
 */
export async function outputDirectory(
  io: CliIo,
  {
    out,
    detach,
    leftovers,
  }: { readonly out?: string; readonly detach?: boolean; readonly leftovers?: LeftoverAction },
): Promise<string | undefined> {
  if (out === undefined && leftovers !== undefined)
    throw usageError(
      '--leftovers can only be used with --out',
      'For published files, set `leftovers` in the module.',
    );
  if (out === undefined) return undefined;
  if (detach === true)
    throw usageError(
      '--out cannot be used with --detach, which exits before the artifacts exist',
      'Download them later with `skein runs download RUN --final --out DIR`.',
    );
  const folder = path.resolve(io.cwd, out);
  await ensureDirectory(folder);
  await access(folder, constants.W_OK).catch((cause: Error) => {
    throw new SkeinError('OPTION_INVALID', `${folder} could not be written: ${cause.message}`);
  });
  return folder;
}

interface WantedResults {
  /** The ID of the run. If the run failed, the caller has already reported that. */
  readonly run: string;
  readonly folder: string;
  /** @default fetched from the cluster */
  readonly spec?: RunSpec;
  /** The modules and items to download. The layout does not depend on this selection. */
  readonly only?: ReadonlySet<string>;
  /** What was downloaded while the run was in progress. */
  readonly prefetch?: Prefetch | undefined;
  readonly leftovers?: LeftoverAction | undefined;
  /** Is called with the finished run before its download. */
  readonly onView?: (view: RunJson) => Promise<void>;
}

/** Calls `work` with a `Prefetch` for the directory of `--out`, if that was given. */
export async function prefetching<T>(
  io: CliIo,
  client: Client,
  folder: string | undefined,
  work: (prefetch: Prefetch | undefined) => Promise<T>,
): Promise<T> {
  if (folder === undefined) return work(undefined);
  const prefetch = new Prefetch(io, client, folder);
  // These signals would end the process without removing the staging directory.
  const names = io.ignoresHangup ? (['SIGTERM'] as const) : (['SIGTERM', 'SIGHUP'] as const);
  const offs = names.map((name) =>
    io.onSignal(name, () => {
      for (const off of offs) off();
      void prefetch.close().finally(() => io.raise?.(name));
    }),
  );
  try {
    return await work(prefetch);
  } finally {
    await prefetch.close();
    for (const off of offs) off();
  }
}

/**
 * Downloads the results of a run that has been followed, if `--out` was given.
 * @param ending The exit code of following the run.
 */
export async function downloadAfter(
  io: CliIo,
  client: Client,
  ending: ExitCode,
  { folder, ...wanted }: Omit<WantedResults, 'folder'> & { readonly folder: string | undefined },
): Promise<ExitCode> {
  if (folder === undefined) return ending;
  if (ending !== exitCodes.ok && ending !== exitCodes.runFailed) {
    line(
      io.stderr,
      `No artifacts were downloaded to ${path.relative(io.cwd, folder) || '.'}. Download them later: skein runs download ${wanted.run.split('-')[0]} --final`,
    );
    return ending;
  }
  const downloaded = await downloadResults(io, client, { ...wanted, folder });
  return ending === exitCodes.ok ? downloaded : ending;
}

/** Downloads the final artifacts that a run produced. */
export async function downloadResults(
  io: CliIo,
  client: Client,
  { run, folder, only, leftovers: action, ...known }: WantedResults,
): Promise<ExitCode> {
  const view = await client.reconnecting(() => runWithFiles(client, run));
  await known.onView?.(view);
  const spec = known.spec ?? (await client.reconnecting(() => specOf(client, view)));
  if (view.name === 'exec') {
    const { downloadExecRun, isExecSpec } =
      await import('../commands/exec/delivery/download-run.ts');
    if (isExecSpec(spec))
      return downloadExecRun(io, client, { view, spec, folder, only, leftovers: action });
  }
  let code: ExitCode = exitCodes.ok;
  const lacking = (module: ModuleJson, error: unknown): void => {
    line(io.stderr, `Could not download the artifacts of ${oneLine(titleOf(module))}:`);
    printError(io, error);
    code = exitCodeOf(error);
  };
  const prefetch = known.prefetch ?? new Prefetch(io, client, folder);
  const { staging } = prefetch;
  const saving = savingFiles(io, async (saver) => {
    await prefetch.settled();
    const finals = finalArtifacts(spec, withoutDelivered(view.moduleList));
    await prefetch.trees.load(finals.map(({ ref }) => ref));
    const artifacts = [];
    for (const artifact of finals) {
      const tree = await prefetch.trees.of(artifact.ref).catch((error: unknown) => {
        saver.signal.throwIfAborted();
        lacking(artifact.maker, error);
      });
      if (tree !== undefined) artifacts.push({ ...artifact, folders: [], ...tree });
    }
    const trees = layOutResults(spec, view.moduleList, artifacts);
    const named = Map.groupBy(trees, ({ maker }) => maker);
    const distinct = await distinctNames(
      io,
      folder,
      trees.flatMap((tree) => tree.files),
      trees.flatMap((tree) => [...tree.links, ...tree.folders]),
    );
    const selected = trees.filter(({ maker }) => only?.has(maker.name) !== false);
    const plain = selected.flatMap((tree) => tree.files).filter(({ link }) => link === undefined);
    // Whatever is still missing afterwards is requested again below, and reported for its module.
    await staging.addMissing(plain).catch(() => saver.signal.throwIfAborted());
    const temporary = staging.newPath();
    const place: DownloadContext = { io, client, saver, folder: temporary };
    const made: BlobFolder[] = [];
    const saved: ModuleJson[] = [];
    const placed: string[] = [];
    const leftovers = new DownloadLeftovers(io, folder);
    const ownFiles = new OwnFiles(io.env, folder);
    const identityOf = finalIdentities(spec);
    let files = 0;
    let bytes = 0;
    try {
      for (const [module, own] of named) {
        if (only?.has(module.name) === false) continue;
        const wanted = own.flatMap((tree) => tree.files).map(distinct);
        const links = own.flatMap((tree) => tree.links).map(distinct);
        const folders = own.flatMap((tree) => tree.folders);
        try {
          const staged = wanted.map((file) =>
            file.link === undefined ? staging.take(file) : undefined,
          );
          await saveAll(
            place,
            wanted.filter((_, at) => staged[at] === undefined),
            links,
          );
          made.push(...(await makeFolders(folder, folders)));
          for (const [at, entry] of [...wanted, ...links].entries()) {
            saver.signal.throwIfAborted();
            const target = targetOf(folder, entry);
            const replaced = await putInPlace(
              io,
              staged[at] ?? targetOf(temporary, entry),
              target,
              ownFiles,
            );
            leftovers.noteReplaced(target, replaced);
            placed.push(target);
          }
          for (const tree of own) {
            const entries = [...tree.files, ...tree.links].map(distinct);
            leftovers.add(identityOf(module, tree.output), entries, tree.folders);
          }
          saved.push(module);
          files += wanted.length;
          bytes += wanted.reduce((sum, file) => sum + file.size, 0);
        } catch (error) {
          if (saver.signal.aborted) throw error;
          lacking(module, error);
        }
      }
      await leftovers.finish(action, saver.signal);
      // Set the timestamps last, because adding files has changed them.
      await setDirectoryAttributes(folder, made);
    } finally {
      recordDownloads(io.env, folder, placed);
    }
    for (const text of collisionWarning(saved.flatMap((module) => named.get(module)!)))
      line(io.stderr, text);
    const chosen = view.moduleList.filter(({ name }) => only?.has(name) !== false);
    const hasDelivered = reportDelivered(io, view, chosen);
    if (hasDelivered) code = exitCodes.runFailed;
    line(
      io.stderr,
      files === 0 && !hasDelivered
        ? 'Nothing to download: the run produced no final artifacts'
        : `Downloaded ${formatCount(files, 'file')} (${shortSize(bytes)}) to ${folder}`,
    );
    return code;
  });
  return saving.finally(() => prefetch.close());
}

/** Creates the missing directories and returns them. Existing directories keep their modes. */
async function makeFolders(
  folder: string,
  wanted: readonly BlobFolder[],
): Promise<readonly BlobFolder[]> {
  const made: BlobFolder[] = [];
  for (const below of wanted.toSorted((a, b) => a.path.length - b.path.length)) {
    const target = targetOf(folder, below);
    if (pathExists(target)) continue;
    await ensureDirectory(target);
    await setDirectoryAttributes(folder, [below]);
    made.push(below);
  }
  return made;
}

async function specOf(client: Client, { runId, shortId }: RunJson): Promise<RunSpec> {
  return client.call('GET /api/v1/runs/{run}/spec', { run: runId }).catch((error: unknown) => {
    if (!isSkeinError(error, 'RUN_SPEC_GONE')) throw error;
    throw new SkeinError(
      'RUN_SPEC_GONE',
      `The specification of run ${shortId} is no longer stored, so its final artifacts are unknown`,
      { hint: `Download all artifacts with \`skein runs download ${shortId}\`.` },
    );
  });
}

/**
 * Moves a downloaded file into place. An existing file with different content is first renamed to a
 * backup.
 */
async function putInPlace(io: CliIo, from: string, to: string, own: OwnFiles): Promise<Replaced> {
  // The entry is missing if it is a directory symlink and the system cannot create those.
  if (!pathExists(from)) return undefined;
  if (!pathExists(to)) await ensureDirectory(path.dirname(to));
  const replaced = await backUpExisting(io, from, to, own);
  if (replaced !== 'same') renameSync(from, to);
  return replaced;
}
