/**
 * The list of files that a client asks its node to copy. The list is itself a file in the blob
 * store, and only its ID crosses the socket. A socket can be forwarded, but only the node's own user
 * on this host can create that file.
 */
import { randomBytes } from 'node:crypto';
import { constants, type BigIntStats } from 'node:fs';
import { open, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { SkeinError, tryOr } from '../../../errors.ts';
import type { NamedBlob } from '../../../pipeline/files/params/param-files.ts';
import { NEW } from '../layout.ts';

export const REQUEST_ID = /^[\da-f]{32}$/;
export const REQUEST_FILES_MAX = 1024;
const REQUEST_BYTES_MAX = 8 * 1024 * 1024;
const GROUP_AND_OTHERS = 0o077;

export interface RequestedFile {
  /** The absolute path. */
  readonly file: string;
  readonly size: number;
  /** The `fileVersion` that the client saw at that path. */
  readonly version: string;
}

/** One line of the node's response. */
export interface ImportProgress {
  /** The bytes that have been read so far. */
  readonly bytes: number;
  /** Only the last line has this. It is null for each file that the client must upload. */
  readonly blobs?: readonly (NamedBlob | null)[];
}

/** Returns a text that differs for another file, and for the same file after a change. */
export function fileVersion({ dev, ino, size, mtimeNs, ctimeNs }: BigIntStats): string {
  return [dev, ino, size, mtimeNs, ctimeNs].join(' ');
}

/** Calls `send` with the ID of a request, which exists until `send` has finished. */
export async function withRequest<T>(
  storePath: string,
  files: readonly RequestedFile[],
  send: (id: string) => Promise<T>,
): Promise<T> {
  const id = randomBytes(16).toString('hex');
  const file = requestPath(storePath, id);
  try {
    await writeFile(file, JSON.stringify(files), { flag: 'wx', mode: 0o600 });
    return await send(id);
  } finally {
    await rm(file, { force: true });
  }
}

/**
 * Reads a request and deletes it, so that it cannot be replayed.
 * @param id It must match `REQUEST_ID`.
 * @throws SkeinError UNAUTHORISED, REQUEST_INVALID
 */
export async function takeRequest(storePath: string, id: string): Promise<RequestedFile[]> {
  const file = requestPath(storePath, id);
  const text = await readOwnFile(file).catch(() => undefined);
  if (text === undefined) throw importRefused();
  await rm(file, { force: true });
  const files = tryOr((): unknown => JSON.parse(text), undefined);
  if (Array.isArray(files) && files.length <= REQUEST_FILES_MAX && files.every(isRequestedFile))
    return files;
  throw new SkeinError(
    'REQUEST_INVALID',
    `An import request must list at most ${REQUEST_FILES_MAX} files, each with its absolute path, size and version`,
  );
}

export function importRefused(): SkeinError {
  return new SkeinError(
    'UNAUTHORISED',
    "Only the node's own user can pass files by path, on the node's host and through its Unix socket",
    { hint: 'Upload the files with POST /api/v1/blobs.' },
  );
}

/** Uploads are in the same directory, but their names are numbers that the store chooses. */
function requestPath(storePath: string, id: string): string {
  return path.join(storePath, NEW, `request-${id}`);
}

/** Returns undefined if another user may have written the file, or linked it to this path. */
async function readOwnFile(file: string): Promise<string | undefined> {
  const handle = await open(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const stats = await handle.stat();
    const isPrivate = stats.uid === process.geteuid?.() && (stats.mode & GROUP_AND_OTHERS) === 0;
    const isPlain = stats.isFile() && stats.nlink === 1 && stats.size <= REQUEST_BYTES_MAX;
    return isPrivate && isPlain ? await handle.readFile('utf8') : undefined;
  } finally {
    await handle.close();
  }
}

function isRequestedFile(value: unknown): value is RequestedFile {
  const { file, size, version } = (value ?? {}) as Record<string, unknown>;
  const isPath = typeof file === 'string' && path.isAbsolute(file);
  return isPath && typeof size === 'number' && typeof version === 'string';
}
