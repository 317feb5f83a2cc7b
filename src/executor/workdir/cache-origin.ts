/**
 * The record at the end of a cache archive that says where, and from which files, the cache was
 * built. It is a skippable zstd frame, so versions that do not know it unpack the archive or
 * treat it as a miss.
 *
 *     frame magic │ frame length │ deflated JSON │ length of the deflated JSON │ TRAILER_MARK
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { deflate, inflateSync } from 'node:zlib';

/**
 * A source or input file of the execution that saved a cache. Its path is relative to the
 * execution's directory. Its modification time is null if the module changed the file.
 */
export type OriginFile = readonly [path: string, digest: string, modifiedUs: number | null];

export interface CacheOrigin {
  /** The directory of the execution that saved the cache. */
  readonly directory: string;
  /** Whether the cached files mention `directory`, so that they work only there. */
  readonly isBound: boolean;
  /** The directory of the module's packages, if the cached files mention it. */
  readonly prefix?: string | undefined;
  readonly files: readonly OriginFile[];
}

const SKIPPABLE_FRAME = 0x184d2a50;
const TRAILER_MARK = 'skein-origin-1';
const HEAD_BYTES = 8;
const TAIL_BYTES = 4 + TRAILER_MARK.length;
const JSON_BYTES_MAX = 256 * 1024 * 1024;

/** Throws file-system errors. */
export async function appendOrigin(archive: string, origin: CacheOrigin): Promise<void> {
  const body = await promisify(deflate)(JSON.stringify(origin));
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32LE(SKIPPABLE_FRAME);
  head.writeUInt32LE(body.length + TAIL_BYTES, 4);
  const tail = Buffer.from(`0000${TRAILER_MARK}`);
  tail.writeUInt32LE(body.length);
  await appendFile(archive, Buffer.concat([head, body, tail]));
}

/** Returns undefined if the archive has no valid record. */
export function readOrigin(archive: string): CacheOrigin | undefined {
  try {
    const body = withFile(archive, (fd) => {
      const place = bodyOf(fd);
      return place && readAt(fd, place.at, place.length);
    });
    if (body === undefined) return undefined;
    const json = inflateSync(body, { maxOutputLength: JSON_BYTES_MAX });
    const origin: unknown = JSON.parse(json.toString());
    return isOrigin(origin) ? origin : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the length of an archive without its record, or Infinity if it has none. Node.js's
 * decompressor may lose output if more input follows the first frame. Throws file-system errors.
 */
export function contentLengthOf(archive: string): number {
  return (withFile(archive, bodyOf)?.at ?? Infinity) - HEAD_BYTES;
}

/** Locates the deflated JSON. */
function bodyOf(fd: number): { readonly at: number; readonly length: number } | undefined {
  const tailAt = fstatSync(fd).size - TAIL_BYTES;
  if (tailAt < HEAD_BYTES) return undefined;
  const tail = readAt(fd, tailAt, TAIL_BYTES);
  const length = tail.readUInt32LE();
  const fits = length < Math.min(tailAt - HEAD_BYTES, JSON_BYTES_MAX);
  return fits && tail.toString('latin1', 4) === TRAILER_MARK
    ? { at: tailAt - length, length }
    : undefined;
}

function withFile<T>(file: string, use: (fd: number) => T): T {
  const fd = openSync(file, 'r');
  try {
    return use(fd);
  } finally {
    closeSync(fd);
  }
}

function readAt(fd: number, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  readSync(fd, bytes, 0, length, position);
  return bytes;
}

function isOrigin(value: unknown): value is CacheOrigin {
  const { directory, isBound, files } = value as Record<string, unknown>;
  const isFile = (file: unknown): boolean =>
    Array.isArray(file) &&
    typeof file[0] === 'string' &&
    typeof file[1] === 'string' &&
    (file[2] === null || Number.isInteger(file[2]));
  return (
    typeof directory === 'string' &&
    typeof isBound === 'boolean' &&
    Array.isArray(files) &&
    files.every(isFile)
  );
}
