/** Downloads the files of artifacts into a directory. */
import path from 'node:path';
import type { BlobFolder } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { PACKED_BYTES_MAX, unpacked } from '../../io/blobs/pack.ts';
import { applyFileMetadata } from '../../io/file-metadata.ts';
import { inParallel } from '../../io/in-parallel.ts';
import type { BlobFilesJson } from '../../http/views/blobs.ts';
import type { ModuleJson } from '../../http/views/runs.ts';
import type { DownloadFile } from '../../io/results/result-tree.ts';
import { ownStorePath } from '../submission/by-path.ts';
import { waitForBlob } from '../submission/remote-blobs.ts';
import { isTransient, type Client } from '../client.ts';
import { oneLine } from '../../terminal/sanitize.ts';
import { saveBlob } from './save-blob.ts';
import { ensureDirectory, type FileSaver, type SavedAttributes } from './save-file.ts';
import type { ClientIo } from '../io.ts';

/**
 * The limits for one batch of small files. Several batches are in flight at once, each held in
 * memory.
 */
const PACK_FILES = 500;
const PACK_BYTES = 2 * 1024 * 1024;

/** Returns the files and directories of one output, with their metadata. */
export async function treeOf(
  client: Client,
  ref: ModuleJson['files'][string],
  signal?: AbortSignal,
): Promise<Omit<BlobFilesJson, 'count'>> {
  const { kind, cid, name, size: bytes, marks, details } = ref;
  if (kind !== 'tree') {
    const file = { path: name, cid, size: bytes, executable: kind === 'program' };
    return { files: [marks === undefined ? file : { ...file, marks }] };
  }
  await waitForBlobQuietly(client, cid, signal);
  if (details !== undefined) await waitForBlobQuietly(client, details.cid, signal);
  const query = { details: details?.cid };
  return client.reconnecting(
    () => client.call('GET /api/v1/blobs/{cid}/files', { cid, query, signal }),
    signal,
  );
}

export async function waitForBlobQuietly(
  client: Client,
  cid: string,
  signal?: AbortSignal,
): Promise<void> {
  await waitForBlob(() => undefined, client, cid, signal);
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
  readonly io: ClientIo;
  readonly client: Client;
  readonly saver: FileSaver;
  readonly folder: string;
  /** Called with the path of each complete file that is not a symlink. */
  readonly onSaved?: (file: DownloadFile, saved: string) => void;
  /** Whether to omit the progress of slow transfers between nodes. */
  readonly isQuiet?: boolean;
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
  // Copies from the store reuse their buffers, so tuning the garbage collector would only cost time.
  const isStreamed = alone.length > 0 && (await ownStorePath(place.client)) === undefined;
  const transferred = isStreamed ? unlinked : packs.flat();
  place.io.transfers?.(transferred.reduce((sum, { size }) => sum + size, 0));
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
  { client, saver, folder, onSaved }: DownloadContext,
  files: readonly DownloadFile[],
): Promise<void> {
  const pack = await readPack(
    client,
    files.map(({ cid }) => cid),
    saver.signal,
  );
  if (files.some(({ size }, at) => pack[at]!.byteLength !== size)) throw wrongPack(files.length);
  for (const [at, file] of files.entries()) {
    const target = targetOf(folder, file);
    await saver.saveBytes(pack[at]!, target, marksOf(file));
    onSaved?.(file, target);
  }
}

/** Returns the contents of small blobs, in order. */
export async function readPack(
  client: Client,
  cids: readonly string[],
  signal: AbortSignal,
): Promise<Uint8Array[]> {
  const response = await client.download('/api/v1/blobs:read', { body: { cids }, signal });
  const pack: Uint8Array[] = [];
  for await (const bytes of unpacked(response)) pack.push(bytes);
  if (pack.length !== cids.length) throw wrongPack(cids.length);
  return pack;
}

function wrongPack(count: number): SkeinError {
  return new SkeinError(
    'API_UNREACHABLE',
    `The download of ${count} files was incomplete or contained the wrong files`,
  );
}

async function save(
  { io, client, saver, folder, onSaved, isQuiet }: DownloadContext,
  file: DownloadFile & { readonly shown?: string },
): Promise<void> {
  const say = (text: string): void => {
    if (isQuiet !== true) io.stderr.write(`${oneLine(file.shown ?? file.path)}: ${text}\n`);
  };
  const target = targetOf(folder, file);
  await saveBlob({ client, saver, cid: file.cid, target, marks: marksOf(file), say });
  onSaved?.(file, target);
}

export function targetOf(folder: string, file: Pick<DownloadFile, 'path'>): string {
  return path.join(folder, ...file.path.split('/'));
}

function marksOf({ executable, marks }: DownloadFile): SavedAttributes {
  return marks ?? { mode: executable ? 0o777 : 0o666 };
}
