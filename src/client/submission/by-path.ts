/** Lets a node of the same user copy local files, instead of uploading them (io/blobs/by-path). */
import { closeSync, constants, fstatSync, openSync, statfsSync, statSync } from 'node:fs';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { tryOr } from '../../errors.ts';
import {
  fileVersion,
  REQUEST_FILES_MAX,
  withRequest,
  type ImportProgress,
  type RequestedFile,
} from '../../io/blobs/by-path/import-request.ts';
import { PACKED_BYTES_MAX } from '../../io/blobs/pack.ts';
import type { SizedFile } from '../../io/blobs/upload/groups.ts';
import type { NamedBlob } from '../../pipeline/files/params/param-files.ts';
import type { Client } from '../client.ts';

/**
 * The types of Linux's local file systems. A network mount can hang, and would then block the
 * threads with which the node writes its log.
 */
const LOCAL_FILE_SYSTEMS = new Set(
  Object.values({
    bcachefs: 0xca451a4e,
    btrfs: 0x9123683e,
    exfat: 0x2011bab0,
    ext: 0xef53,
    f2fs: 0xf2f52010,
    overlay: 0x794c7630,
    tmpfs: 0x01021994,
    xfs: 0x58465342,
    zfs: 0x2fc12fc1,
  }),
);

export function isOnLocalDisk(file: string): boolean {
  return process.platform === 'linux' && LOCAL_FILE_SYSTEMS.has(statfsSync(file).type);
}

/** Returns the blob directory of the client's node, if this user owns it and uses its socket. */
export async function ownStorePath(client: Client): Promise<string | undefined> {
  const dataDir = await client.dataDir();
  if (dataDir === undefined) return undefined;
  const storePath = path.join(dataDir, 'blobs');
  const isOwn = tryOr(() => statSync(storePath).uid === process.geteuid?.(), false);
  return isOwn ? storePath : undefined;
}

/** Returns the blobs of the files that the node has copied, by path. The others need an upload. */
export async function putByPath(
  client: Client,
  files: readonly SizedFile[],
  onProgress: (bytes: number, total: number) => void,
): Promise<ReadonlyMap<string, NamedBlob>> {
  const copied = new Map<string, NamedBlob>();
  // A pack of small files takes fewer steps than opening each of them twice.
  const large = files.filter(({ size }) => size > PACKED_BYTES_MAX);
  if (large.length === 0) return copied;
  const storePath = await ownStorePath(client);
  if (storePath === undefined) return copied;
  const total = bytesOf(large);
  let done = 0;
  const onBytes = (bytes: number): void => onProgress(done + bytes, total);
  for (let first = 0; first < large.length; first += REQUEST_FILES_MAX) {
    const requested = large
      .slice(first, first + REQUEST_FILES_MAX)
      .flatMap(({ file }) => tryOr(() => describe(file), undefined) ?? []);
    // This lets the command handle Ctrl-C, even if no file qualifies.
    await setImmediate();
    if (requested.length === 0) continue;
    const send = (id: string): Promise<ImportProgress['blobs']> => importOn(client, id, onBytes);
    const blobs = await withRequest(storePath, requested, send).catch(() => undefined);
    // The node has refused, or has gone with the earlier files. An upload reports any lasting problem.
    if (blobs === undefined) return new Map();
    for (const [at, blob] of blobs.entries())
      if (blob !== null) copied.set(requested[at]!.file, blob);
    done += bytesOf(requested);
  }
  return copied;
}

/** Opens the file, so that the node is never asked for one that this process may not read. */
function describe(file: string): RequestedFile | undefined {
  if (!path.isAbsolute(file) || !isOnLocalDisk(file)) return undefined;
  const descriptor = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(descriptor, { bigint: true });
    return { file, size: Number(stats.size), version: fileVersion(stats) };
  } finally {
    closeSync(descriptor);
  }
}

async function importOn(
  client: Client,
  id: string,
  onBytes: (bytes: number) => void,
): Promise<ImportProgress['blobs']> {
  const response = await client.download('/api/v1/blobs:import', { body: { id } });
  let last: ImportProgress | undefined;
  let partial = '';
  for await (const text of response.setEncoding('utf8') as AsyncIterable<string>) {
    const lines = (partial + text).split('\n');
    partial = lines.pop()!;
    if (lines.length === 0) continue;
    last = JSON.parse(lines.at(-1)!) as ImportProgress;
    onBytes(last.bytes);
  }
  return last?.blobs;
}

function bytesOf(files: readonly SizedFile[]): number {
  return files.reduce((sum, { size }) => sum + size, 0);
}
