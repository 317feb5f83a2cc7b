/** `skein runs download`: downloads a run's artifacts and writes its metadata to run.json. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import type { BlobFolder } from '../../core/cell/spec/types.ts';
import { formatCount } from '../../core/text/count.ts';
import { shortSize } from '../../core/text/size.ts';
import { isSkeinError } from '../../errors.ts';
import {
  safeDirectoryName,
  moduleDirectories,
  selectModules,
  RUN_FILE,
  safePath,
} from '../../io/artifact-paths.ts';
import type { ModuleJson, RunJson } from '../../http/views/runs.ts';
import type { DownloadFile } from '../../io/results/result-tree.ts';
import type { Client } from '../../client/client.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { line } from '../io.ts';
import { backUpExisting, type Replaced } from './backup-file.ts';
import { distinctNames } from '../../client/download/distinct-names.ts';
import { saveAll } from '../../client/download/download.ts';
import { reportDelivered, withoutDelivered } from './delivered.ts';
import { directoryIdentity, DownloadLeftovers } from './leftovers.ts';
import { downloadResults } from './results.ts';
import { ensureDirectory, type FileSaver } from '../../client/download/save-file.ts';
import { savingFiles } from './saving-files.ts';
import { Trees } from '../../client/download/trees.ts';
import { runWithFiles, getAvailable, reportUnavailable } from '../client/available.ts';
import { defineCommand, type Session } from '../command.ts';
import type { FlagsOf } from '../flags.ts';
import { OwnFiles } from './own-files.ts';
import { connectionOptions, leftoversOption } from '../options.ts';

/** The files and directories of one artifact, with paths below the download directory. */
interface DownloadTree {
  readonly module: ModuleJson;
  readonly root: string;
  readonly files: DownloadFile[];
  readonly folders: BlobFolder[];
}

const options = {
  ...connectionOptions,
  '--out <dir>': 'Download to this directory (default: the short ID of the run)',
  '--module <name>': 'Download only the artifacts of this module',
  '--final': 'Download only the final artifacts, in the layout of `skein run --out`',
  ...leftoversOption,
} as const;

export const download = defineCommand({
  usage: 'download <run>',
  summary: "Download a run's artifacts",
  details: [
    "The artifacts of all modules are saved as `MODULE/OUTPUT/…`, and the run's metadata as `run.json`. Permissions, timestamps, symlinks and empty directories are preserved. An existing file with different content is renamed to `NAME.~1~`, or moves to `.skein-replaced` if an earlier download wrote it.",
    'With `--final`, only the final artifacts are saved, in the same layout as with `skein run --out`.',
    'The files of a `skein exec` run get the paths that `skein exec` gives them, and its standard output is saved as `skein-RUN/stdout`.',
  ],
  examples: [
    [
      "Download yesterday's results of nightly, as `skein run --out` would",
      'skein runs download nightly@yesterday --final --out results',
    ],
    ['Download all artifacts of the most recent run', 'skein runs download latest --out artifacts'],
    ['Download the artifacts of one module', 'skein runs download 7f01 --module build'],
  ],
  options,
  run(session, run) {
    if (session.flags.final === true) return downloadFinal(session, run);
    const existing: Existing = { replaced: new Map() };
    return savingFiles(
      session.io,
      (saver) => downloadAll(session, saver, run, existing),
      async (from, to) => {
        if (!(await isOlderView(from, to)))
          existing.replaced.set(to, await backUpExisting(session.io, from, to, existing.own));
      },
    );
  },
});

/** The files that are in the way of a download. */
interface Existing {
  /** What the saver has found at each path so far. */
  readonly replaced: Map<string, Replaced>;
  /** Set once the directory is known. */
  own?: OwnFiles;
}

async function downloadFinal(
  { io, client, flags }: Session<typeof options>,
  run: string,
): Promise<ExitCode> {
  const { found, modules } = await findModules(client, run, flags);
  if (found.finishedAt === null)
    line(io.stderr, `warning: run ${found.shortId} has not finished, so artifacts may be missing`);
  const folder = path.resolve(io.cwd, flags.out ?? found.shortId);
  await ensureDirectory(folder);
  const only = new Set(modules.map(({ name }) => name));
  return downloadResults(io, client, {
    run: found.runId,
    folder,
    leftovers: flags.leftovers,
    ...(flags.module === undefined ? {} : { only }),
  });
}

async function findModules(
  client: Client,
  run: string,
  flags: FlagsOf<typeof options>,
): Promise<{ readonly found: RunJson; readonly modules: readonly ModuleJson[] }> {
  const found = await runWithFiles(client, run);
  const modules = await selectModules(found, flags.module, async (name) =>
    getAvailable(client, 'GET /api/v1/runs/{run}/modules/{module}', {
      run: found.runId,
      module: name,
      query: { consistency: 'strong' },
    }),
  );
  return { found, modules };
}

async function downloadAll(
  { io, client, flags }: Session<typeof options>,
  saver: FileSaver,
  run: string,
  existing: Existing,
): Promise<ExitCode> {
  const { found, modules: selected } = await findModules(client, run, flags);
  const modules = withoutDelivered(selected);
  const folder = path.resolve(io.cwd, flags.out ?? found.shortId);
  existing.own = new OwnFiles(io.env, folder);
  if (found.name === 'exec') {
    const { downloadExecRun, isExecSpec } =
      await import('../commands/exec/delivery/download-run.ts');
    const spec = await client
      .call('GET /api/v1/runs/{run}/spec', { run: found.runId })
      .catch((error: unknown) => {
        if (!isSkeinError(error, 'RUN_SPEC_GONE')) throw error;
      });
    if (spec !== undefined && isExecSpec(spec)) {
      await ensureDirectory(folder);
      await saveView(saver, found, path.join(folder, RUN_FILE));
      const only = new Set(modules.map(({ name }) => name));
      return downloadExecRun(io, client, {
        view: found,
        spec,
        folder,
        only,
        leftovers: flags.leftovers,
      });
    }
  }
  const folders = moduleDirectories(found.moduleList);
  const trees = new Trees(client, saver.signal);
  await trees.load(modules.flatMap(({ files }) => Object.values(files)));
  const artifacts: DownloadTree[] = [];
  for (const module of modules)
    artifacts.push(...(await artifactsOf(trees, module, folders.get(module.name)!)));
  const wanted = artifacts.flatMap((tree) => tree.files);
  const inner = artifacts.flatMap((tree) => tree.folders);
  await ensureDirectory(folder);
  const distinct = await distinctNames(io, folder, [{ path: RUN_FILE }, ...wanted], inner);
  await saveView(saver, found, path.join(folder, distinct({ path: RUN_FILE }).path));
  await saveAll({ io, client, saver, folder }, wanted.map(distinct), inner.map(distinct));
  const leftovers = new DownloadLeftovers(io, folder);
  for (const [file, what] of existing.replaced) leftovers.noteReplaced(file, what);
  for (const tree of artifacts) {
    const links = tree.folders.filter(({ link }) => link !== undefined);
    const entries = [...tree.files, ...links].map(distinct);
    leftovers.add(directoryIdentity(found.name, tree.module, tree.root), entries, tree.folders);
  }
  await leftovers.finish(flags.leftovers, saver.signal);
  const hasDelivered = reportDelivered(io, found, selected);
  if (wanted.length === 0 && !hasDelivered)
    line(
      io.stdout,
      `No artifacts: ${flags.module ?? 'the run'} has produced none${found.finishedAt === null ? ' so far' : ''}; run.json is in ${folder}`,
    );
  else
    line(
      io.stdout,
      `Downloaded ${formatCount(wanted.length, 'file')} (${shortSize(wanted.reduce((sum, file) => sum + file.size, 0))}) and run.json to ${folder}`,
    );
  if (wanted.length > 0 && io.stderr.isTTY)
    line(
      io.stderr,
      'They are in MODULE/OUTPUT/. For the layout of `skein run --out`, add --final.',
    );
  return reportUnavailable(io, found.moduleList, `They are missing from ${RUN_FILE}.`) ||
    hasDelivered
    ? exitCodes.runFailed
    : exitCodes.ok;
}

function saveView(saver: FileSaver, view: RunJson, file: string): Promise<void> {
  return saver.saveStream(Readable.from([`${JSON.stringify(view, null, 2)}\n`]), file);
}

/** Whether `to` is an earlier run.json of the same run, which is overwritten without a backup. */
async function isOlderView(from: string, to: string): Promise<boolean> {
  if (path.basename(to) !== RUN_FILE) return false;
  const [today, earlier] = await Promise.all([from, to].map(runIdIn));
  return today !== undefined && today === earlier;
}

async function runIdIn(file: string): Promise<unknown> {
  try {
    return (JSON.parse(await readFile(file, 'utf8')) as Partial<RunJson> | null)?.runId;
  } catch {
    return undefined;
  }
}

async function artifactsOf(trees: Trees, module: ModuleJson, own: string): Promise<DownloadTree[]> {
  const wanted: DownloadTree[] = [];
  for (const [output, ref] of Object.entries(module.files)) {
    const root = `${own}/${safeDirectoryName(output)}`;
    const below = <T extends { readonly path: string; readonly link?: string }>(entry: T): T => ({
      ...entry,
      path: `${root}/${safePath(entry.path)}`,
      ...(entry.link === undefined ? {} : { link: `${root}/${safePath(entry.link)}` }),
    });
    const { files, folders = [] } = await trees.of(ref);
    wanted.push({ module, root, files: files.map(below), folders: folders.map(below) });
  }
  return wanted;
}
