/** `skein runs download`: downloads a run's artifacts and writes its metadata to run.json. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import type { BlobFolder, FileMarks } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { PACKED_BYTES_MAX, unpacked } from '../../io/blobs/pack.ts';
import { applyFileMetadata } from '../../io/file-metadata.ts';
import { inParallel } from '../../io/in-parallel.ts';
import {
  safeDirectoryName,
  moduleDirectories,
  selectModules,
  RUN_FILE,
  safePath,
} from '../../io/artifact-paths.ts';
import type { BlobFilesJson } from '../../io/http/views/blobs.ts';
import type { ModuleJson, RunJson } from '../../io/http/views/runs.ts';
import { waitForBlob } from '../commands/blob.ts';
import { isTransient, type Client } from '../client/client.ts';
import type { EndpointFlags } from '../client/endpoints.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { oneLine, size } from '../output/format.ts';
import { line, type CliIo } from '../io.ts';
import { backUpExisting } from './backup-file.ts';
import { ensureDirectory, savingFiles, type FileSaver, type SavedAttributes } from './save-file.ts';
import { action, clientFor, withNode, type AddCommand } from '../command.ts';

/**
 * The limits for one batch of small files. Several batches are in flight at once, each held in
 * memory.
 */
const PACK_FILES = 500;
const PACK_BYTES = 2 * 1024 * 1024;

interface DownloadFlags extends EndpointFlags {
  readonly out?: string;
  readonly module?: string;
}

export interface DownloadFile {
  /** The path relative to the download directory, separated by `/`. */
  readonly path: string;
  readonly cid: string;
  readonly size: number;
  readonly executable: boolean;
  readonly marks?: FileMarks;
  /** Set if the file is a symlink: its target, also relative to the download directory. */
  readonly link?: string;
}

/** The files and directories to create in the download directory. */
export interface DownloadTree {
  readonly files: DownloadFile[];
  readonly folders: BlobFolder[];
}

export const addDownload: AddCommand = (runs, context) => {
  withNode(
    runs.command('download <run>').document({
      summary: "Download a run's artifacts",
      details: [
        "The artifacts of all modules are saved as `MODULE/OUTPUT/…`, and the run's metadata as `run.json`. Permissions, timestamps, symlinks and empty directories are preserved. An existing file with different content is renamed to `NAME.~1~`.",
      ],
      examples: [
        [
          'Download all artifacts of the most recent run',
          'skein runs download latest --out artifacts',
        ],
        ['Download the artifacts of one module', 'skein runs download 7f01 --module build'],
      ],
    }),
  )
    .option('--out <dir>', 'Download to this directory (default: the short ID of the run)')
    .option('--module <name>', 'Download only the artifacts of this module')
    .action(
      action(context, (run: string, flags: DownloadFlags) =>
        savingFiles(
          context.io,
          (saver) => download(context.io, saver, run, flags),
          async (from, to) => (await isOlderView(from, to)) || backUpExisting(context.io, from, to),
        ),
      ),
    );
};

async function download(
  io: CliIo,
  saver: FileSaver,
  run: string,
  flags: DownloadFlags,
): Promise<ExitCode> {
  const client = clientFor(io, flags);
  const found = await client.get<RunJson>(
    `/api/v1/runs/${encodeURIComponent(run)}?consistency=strong`,
  );
  const modules = await selectModules(found, flags.module, async (name) =>
    client.get<ModuleJson>(
      `/api/v1/runs/${found.runId}/modules/${encodeURIComponent(name)}?consistency=strong`,
    ),
  );
  const folder = path.resolve(io.cwd, flags.out ?? found.shortId);
  const wanted: DownloadFile[] = [];
  const inner: BlobFolder[] = [];
  const folders = moduleDirectories(found.moduleList);
  for (const module of modules) {
    const tree = await filesOf(client, module, folders.get(module.name)!);
    for (const file of tree.files) wanted.push(file);
    for (const below of tree.folders) inner.push(below);
  }
  await ensureDirectory(folder);
  await saver.saveStream(
    Readable.from([`${JSON.stringify(found, null, 2)}\n`]),
    path.join(folder, RUN_FILE),
  );
  await saveAll({ io, client, saver, folder }, wanted, inner);
  if (wanted.length === 0)
    line(
      io.stdout,
      `No artifacts: ${flags.module ?? 'the run'} has produced none${found.finishedAt === null ? ' so far' : ''}; run.json is in ${folder}`,
    );
  else
    line(
      io.stdout,
      `Downloaded ${wanted.length} ${wanted.length === 1 ? 'file' : 'files'} (${size(wanted.reduce((sum, file) => sum + file.size, 0))}) and run.json to ${folder}`,
    );
  return exitCodes.ok;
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

async function filesOf(client: Client, { files }: ModuleJson, own: string): Promise<DownloadTree> {
  const wanted: DownloadTree = { files: [], folders: [] };
  for (const [output, ref] of Object.entries(files)) {
    const root = `${own}/${safeDirectoryName(output)}`;
    const below = <T extends { readonly path: string; readonly link?: string }>(entry: T): T => ({
      ...entry,
      path: `${root}/${safePath(entry.path)}`,
      ...(entry.link === undefined ? {} : { link: `${root}/${safePath(entry.link)}` }),
    });
    const tree = await treeOf(client, ref);
    for (const file of tree.files) wanted.files.push(below(file));
    for (const folder of tree.folders ?? []) wanted.folders.push(below(folder));
  }
  return wanted;
}

/** Returns the files and directories of one output, with their metadata. */
export async function treeOf(
  client: Client,
  ref: ModuleJson['files'][string],
): Promise<Omit<BlobFilesJson, 'count'>> {
  const { kind, cid, name, size: bytes, marks, details } = ref;
  if (kind !== 'tree') {
    const file = { path: name, cid, size: bytes, executable: kind === 'program' };
    return { files: [marks === undefined ? file : { ...file, marks }] };
  }
  await waitForBlobQuietly(client, cid);
  if (details === undefined) return client.get<BlobFilesJson>(`/api/v1/blobs/${cid}/files`);
  await waitForBlobQuietly(client, details.cid);
  return client.get<BlobFilesJson>(`/api/v1/blobs/${cid}/files?details=${details.cid}`);
}

export async function waitForBlobQuietly(client: Client, cid: string): Promise<void> {
  await waitForBlob(() => undefined, client, `/api/v1/blobs/${cid}`);
}

/**
 * Groups small files into batches, because a request per file would take longer than the transfer
 * itself.
 */
function packed(wanted: readonly DownloadFile[]): {
  readonly packs: readonly (readonly DownloadFile[])[];
  readonly alone: readonly DownloadFile[];
} {
  const packs: DownloadFile[][] = [];
  const alone: DownloadFile[] = [];
  let bytes = Infinity;
  for (const file of wanted) {
    if (file.size > PACKED_BYTES_MAX) {
      alone.push(file);
      continue;
    }
    if (bytes + file.size > PACK_BYTES || packs.at(-1)!.length === PACK_FILES) {
      packs.push([]);
      bytes = 0;
    }
    packs.at(-1)!.push(file);
    bytes += file.size;
  }
  return {
    packs: packs.filter(({ length }) => length > 1),
    alone: [...alone, ...packs.filter(({ length }) => length === 1).flat()],
  };
}

/** The source and the destination of a download. */
export interface DownloadContext {
  readonly io: CliIo;
  readonly client: Client;
  readonly saver: FileSaver;
  readonly folder: string;
}

export async function saveAll(
  place: DownloadContext,
  wanted: readonly DownloadFile[],
  folders: readonly BlobFolder[] = [],
): Promise<void> {
  const real = folders.filter(({ link }) => link === undefined);
  const above = [...wanted, ...folders].map((entry) => path.posix.dirname(entry.path));
  for (const below of new Set([...above, ...real.map((folder) => folder.path)]))
    await ensureDirectory(targetOf(place.folder, { path: below }));
  const unlinked: DownloadFile[] = [];
  for (const file of wanted) if (!(await saveLink(place, file, false))) unlinked.push(file);
  const { packs, alone } = packed(unlinked);
  await inParallel(packs, (files) => saveMany(place, files));
  await inParallel(alone, (file) => save(place, file));
  for (const folder of folders) await saveLink(place, folder, true);
  await setDirectoryAttributes(place.folder, real);
}

/**
 * Sets the modes and timestamps of directories. The owner keeps full access, so that a later
 * download can write there.
 */
export async function setDirectoryAttributes(
  folder: string,
  made: readonly BlobFolder[],
): Promise<void> {
  // Process the deepest directories first, because creating an entry changes its parent's
  // modification time.
  for (const { path: below, marks } of made.toSorted((a, b) => b.path.length - a.path.length))
    await applyFileMetadata(targetOf(folder, { path: below }), {
      executable: true,
      marks: { ...marks, mode: marks.mode | 0o700 },
    });
}

/**
 * Creates the symlink for an entry.
 * @returns False if the entry is not a symlink or the system does not allow symlinks.
 */
async function saveLink(
  { saver, folder }: DownloadContext,
  { path: where, link }: Pick<DownloadFile, 'path' | 'link'>,
  isFolder: boolean,
): Promise<boolean> {
  if (link === undefined) return false;
  const to = path.posix.relative(path.posix.dirname(where), link) || '.';
  return saver.link(to, targetOf(folder, { path: where }), isFolder);
}

/**
 * Downloads a batch of files. If the batch fails, for example on a slow link, downloads them one at
 * a time.
 */
async function saveMany(place: DownloadContext, files: readonly DownloadFile[]): Promise<void> {
  try {
    await savePack(place, files);
  } catch (error) {
    if (!isTransient(error) || place.saver.signal.aborted) throw error;
    for (const file of files) await save(place, file);
  }
}

async function savePack(
  { client, saver, folder }: DownloadContext,
  files: readonly DownloadFile[],
): Promise<void> {
  let at = 0;
  for await (const bytes of unpacked(
    await client.download('/api/v1/blobs:read', {
      body: { cids: files.map(({ cid }) => cid) },
      signal: saver.signal,
    }),
  )) {
    const file = files[at++];
    if (bytes.byteLength !== file?.size) break;
    await saver.saveBytes(bytes, targetOf(folder, file), marksOf(file));
  }
  if (at !== files.length)
    throw new SkeinError(
      'API_UNREACHABLE',
      `The download of ${files.length} files was incomplete or contained the wrong files`,
    );
}

async function save(
  { io, client, saver, folder }: DownloadContext,
  file: DownloadFile,
): Promise<void> {
  const api = `/api/v1/blobs/${file.cid}`;
  await waitForBlob((text) => line(io.stderr, `${oneLine(file.path)}: ${text}`), client, api);
  await saver.saveStream(
    await client.download(`${api}/content`, saver),
    targetOf(folder, file),
    marksOf(file),
  );
}

export function targetOf(folder: string, file: Pick<DownloadFile, 'path'>): string {
  return path.join(folder, ...file.path.split('/'));
}

function marksOf({ executable, marks }: DownloadFile): SavedAttributes {
  return marks ?? { mode: executable ? 0o777 : 0o666 };
}
