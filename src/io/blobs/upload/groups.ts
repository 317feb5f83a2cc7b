/**
 * Uploads local files in groups. The small files of a group share one request, and with it one sync
 * on the node. Files of up to one chunk are read synchronously, because that takes less time than
 * the round trips to the thread pool.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { sizeText } from '../../../core/text/size.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { NamedBlob } from '../../../pipeline/files/params/param-files.ts';
import { BLOB_CHUNK_BYTES } from '../../../protocol/limits.ts';
import { PACK_HEAD_BYTES, packedBytes } from '../../../protocol/blobs/pack-codec.ts';
import { inParallel } from '../../in-parallel.ts';
import { PACKED_BYTES_MAX } from '../pack.ts';
import { SourceFile } from '../source-file.ts';
import type { BlobClient } from './blob-client.ts';

/** A group ends at this size or this number of files. A larger file is a group of its own. */
const GROUP_BYTES_MAX = 8 * 1024 * 1024;
const GROUP_FILES_MAX = 1024;
/** The number of groups in flight, so that the link stays busy while the node syncs one. */
export const GROUPS_IN_FLIGHT = 3;
/** The number of requests in flight for the files of one group that are too large for a pack. */
const GROUP_REQUESTS_MAX = 6;

export interface SizedFile {
  readonly file: string;
  readonly size: number;
}

export interface Group {
  readonly first: number;
  readonly end: number;
}

/** Returns the position after the last file of the group that begins at `first`. */
export function groupEnd(files: readonly { readonly size: number }[], first: number): number {
  let end = first + 1;
  let bytes = files[first]!.size;
  while (end < files.length && end - first < GROUP_FILES_MAX) {
    if ((bytes += files[end]!.size) > GROUP_BYTES_MAX) break;
    end++;
  }
  return end;
}

/** Divides files into groups, each from `first` up to, but excluding, `end`. */
export function groupsOf(files: readonly { readonly size: number }[]): Group[] {
  const groups: Group[] = [];
  for (let first = 0; first < files.length; first = groups.at(-1)!.end)
    groups.push({ first, end: groupEnd(files, first) });
  return groups;
}

/**
 * Uploads the files of one group.
 * @returns For each file, the blob that the node made of it, or why the file could not be read.
 */
export async function sendGroup(
  node: BlobClient,
  files: readonly SizedFile[],
): Promise<(NamedBlob | Error)[]> {
  const results: (NamedBlob | Error)[] = [];
  const { small = [], large = [] } = Object.groupBy(files.keys(), (at) =>
    files[at]!.size <= PACKED_BYTES_MAX ? 'small' : 'large',
  );
  const sendSmall = async (): Promise<void> => {
    const stored = await sendPack(
      node,
      small.map((at) => files[at]!),
    );
    for (const [index, at] of small.entries()) results[at] = stored[index]!;
  };
  const sendLarge = async (at: number): Promise<void> => {
    results[at] = await sendAlone(node, files[at]!);
  };
  await Promise.all([sendSmall(), inParallel(large, sendLarge, GROUP_REQUESTS_MAX)]);
  return results;
}

/** Reads the files straight into a pack (protocol/blobs/pack-codec.ts), and uploads it. */
async function sendPack(
  node: BlobClient,
  files: readonly SizedFile[],
): Promise<(NamedBlob | Error)[]> {
  const pack = Buffer.allocUnsafe(files.reduce((sum, { size }) => sum + packedBytes(size), 0));
  let length = 0;
  const failures = files.map(({ file, size }) => {
    const read = readInto(
      file,
      pack.subarray(length + PACK_HEAD_BYTES, length + packedBytes(size)),
    );
    if (read instanceof Error) return read;
    pack.writeUInt32BE(read.byteLength, length);
    length += packedBytes(read.byteLength);
    return undefined;
  });
  const stored = length === 0 ? [] : await node.uploadPack(pack.subarray(0, length));
  let next = 0;
  return failures.map((failure) => failure ?? stored[next++]!);
}

async function sendAlone(node: BlobClient, { file, size }: SizedFile): Promise<NamedBlob | Error> {
  if (size < BLOB_CHUNK_BYTES) {
    const read = readInto(file, Buffer.allocUnsafe(size));
    return read instanceof Error ? read : node.upload(read);
  }
  try {
    return await sendResumably(node, file);
  } catch (error) {
    if (isSkeinError(error, 'OPTION_INVALID')) return error;
    throw error;
  }
}

/** @throws SkeinError OPTION_INVALID if the file is unreadable or changes meanwhile. */
export async function sendResumably(node: BlobClient, file: string): Promise<NamedBlob> {
  const source = await SourceFile.open(file);
  try {
    return await node.uploadFile(source);
  } catch (error) {
    if (!isSkeinError(error, 'BLOB_DISK_FULL')) throw error;
    throw new SkeinError(
      error.code,
      `${file} has ${sizeText(source.size)}, and does not fit on the node: ${error.message}`,
      error.data,
      { cause: error },
    );
  } finally {
    await source.close();
  }
}

/**
 * Fills `buffer` from the start of a file, and returns the part that was filled. A file that has
 * grown is cut short, so the caller must check that it has not changed.
 */
export function readInto(file: string, buffer: Buffer): Buffer | Error {
  let fd: number | undefined;
  try {
    fd = openSync(file, 'r');
    let filled = 0;
    while (filled < buffer.byteLength) {
      const read = readSync(fd, buffer, filled, buffer.byteLength - filled, filled);
      if (read === 0) break;
      filled += read;
    }
    return buffer.subarray(0, filled);
  } catch (error) {
    return error as Error;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
