/**
 * Encodes a list of files and their paths as a blob. An output that consists of several files is
 * identified by that blob's CID.
 */
import type { BlobFile } from '../../core/cell/spec/types.ts';
import { runToCompletion, type Slice } from '../../core/lib/slice.ts';
import { errorMessage, SkeinError } from '../../errors.ts';
import { FILES_COUNT_MAX } from '../../core/cell/spec/limits.ts';
import { readCid } from './cid.ts';
import { BLOB_BYTES_MAX, PATH_LENGTH_MAX, TREE_BYTES_MAX } from '../limits.ts';
import { invalid, type Reader } from '../encoding/reader.ts';
import { SlicedReader } from '../encoding/sliced-reader.ts';
import { SlicedWriter } from '../encoding/sliced-writer.ts';

const VERSION = 1;

/** Each file costs 20 steps of the `Slice` work budget to encode, and 5 steps to check its path. */
const WRITE_STEPS = 20;
const PATH_STEPS = 5;

export function byPath(a: { readonly path: string }, b: { readonly path: string }): number {
  return a.path < b.path ? -1 : 1;
}

/**
 * Encodes a file list sorted by path, so that the same files always have the same CID.
 * @throws SkeinError BLOB_TOO_LARGE, or BLOB_INVALID if it cannot be read back.
 */
export function encodeTree(files: readonly BlobFile[]): Uint8Array {
  return runToCompletion((slice) => encodeTreeInSlices(files, slice));
}

/**
 * Encodes a file list incrementally, sorted by path.
 * @throws SkeinError BLOB_TOO_LARGE, or BLOB_INVALID if it cannot be read back, in any slice.
 */
export function* encodeTreeInSlices(
  files: readonly BlobFile[],
  slice: Slice,
): Generator<undefined, Uint8Array> {
  for (const { path } of files) {
    if (!isSafePath(path))
      throw new SkeinError(
        'BLOB_INVALID',
        `${JSON.stringify(path.slice(0, 200))} cannot be used in a file list: the path is longer than ${PATH_LENGTH_MAX} characters or is not a portable relative path`,
      );
    if (slice.spent(PATH_STEPS)) yield undefined;
  }
  const sorted = files.toSorted(byPath);
  const writer = new SlicedWriter();
  writer.list(2);
  writer.value(VERSION);
  yield* writer.items(sorted.length, (at) => fieldsOf(sorted[at]!), WRITE_STEPS, slice);
  const bytes = yield* writer.bytes(slice);
  if (bytes.byteLength > TREE_BYTES_MAX)
    throw new SkeinError(
      'BLOB_TOO_LARGE',
      `a list of ${files.length} files takes ${bytes.byteLength} bytes, but the limit is ${TREE_BYTES_MAX}; shorten their paths`,
    );
  yield* decodeTreeInSlices(bytes, slice);
  return bytes;
}

/** @throws SkeinError BLOB_INVALID */
export function decodeTree(bytes: Uint8Array): BlobFile[] {
  return runToCompletion((slice) => decodeTreeInSlices(bytes, slice));
}

/**
 * Decodes a file list incrementally.
 * @throws SkeinError BLOB_INVALID, possibly after yielding.
 */
export function* decodeTreeInSlices(
  bytes: Uint8Array,
  slice: Slice,
): Generator<undefined, BlobFile[]> {
  try {
    // File fields appended by a later version are skipped, because the files are usable without
    // them.
    const reader = new SlicedReader(bytes, { found: false });
    const version = reader.fields(1).int();
    if (version !== VERSION) throw invalid(`unsupported version ${version}`);
    const files = yield* reader.list(readFile, FILES_COUNT_MAX, slice);
    reader.end();
    yield* checkPaths(files, slice);
    return files;
  } catch (error) {
    throw new SkeinError(
      'BLOB_INVALID',
      `cannot read a file list: ${errorMessage(error)}`,
      {},
      { cause: error },
    );
  }
}

/** Checks that no path is duplicated or used as both a file and a directory. */
function* checkPaths(files: readonly BlobFile[], slice: Slice): Generator<undefined, void> {
  const paths = new Set<string>();
  for (const { path } of files) {
    paths.add(path);
    if (slice.spent(PATH_STEPS)) yield undefined;
  }
  if (paths.size !== files.length) throw invalid('a path is listed twice');
  for (const path of paths) {
    for (let at = path.indexOf('/'); at !== -1; at = path.indexOf('/', at + 1)) {
      if (paths.has(path.slice(0, at)))
        throw invalid(
          `${JSON.stringify(path.slice(0, at).slice(0, 100))} is both a file and a directory`,
        );
    }
    if (slice.spent(PATH_STEPS)) yield undefined;
  }
}

/** A file on a share can be larger than any blob. Its size then follows in a field of its own. */
function fieldsOf({ path, cid, size, executable }: BlobFile): (string | number | boolean)[] {
  return size > BLOB_BYTES_MAX
    ? [path, cid, BLOB_BYTES_MAX, executable, size]
    : [path, cid, size, executable];
}

function readFile(reader: Reader): BlobFile {
  const path = reader.string(PATH_LENGTH_MAX);
  if (!isSafePath(path))
    throw invalid(`${JSON.stringify(path.slice(0, 100))} is not a safe relative path`);
  const read = readCid(reader.string());
  if (read === undefined) throw invalid('a file has an invalid CID');
  const size = reader.int();
  if (size > BLOB_BYTES_MAX) throw invalid(`a file of ${size} bytes exceeds the size limit`);
  const executable = reader.boolean();
  const isLarger = size === BLOB_BYTES_MAX && reader.remaining > 0;
  const file: BlobFile = { path, cid: read.cid, size: isLarger ? reader.int() : size, executable };
  reader.end();
  return file;
}

/**
 * Whether a path is relative and cannot escape its base directory, even if it comes from an
 * untrusted source.
 */
export function isSafePath(path: string): boolean {
  if (
    path === '' ||
    path.length > PATH_LENGTH_MAX ||
    path.includes('\0') ||
    path.includes('\\') ||
    !path.isWellFormed()
  )
    return false;
  return path.split('/').every((part) => part !== '' && part !== '.' && part !== '..');
}

/** Windows device names, which are reserved with any extension and in any directory. */
const DEVICES =
  /^(con|prn|aux|nul|conin\$|conout\$|com[0-9\u00b9\u00b2\u00b3]|lpt[0-9\u00b9\u00b2\u00b3])(\.|$)/i;

/**
 * Returns why a path that passed `isSafePath` is invalid on Windows, or '' if it is valid. Such a
 * path might name a device or an alternate data stream, or contain forbidden characters. Outputs
 * may still use these paths, because other platforms accept them.
 */
export function windowsProblem(path: string): string {
  for (const part of path.split('/')) {
    const quoted = JSON.stringify(part.slice(0, 100));
    const sign = part.split('').find((each) => '<>:"|?*'.includes(each) || each < ' ');
    if (sign !== undefined)
      return `${quoted} contains ${JSON.stringify(sign)}, which Windows does not allow in file names`;
    if (/[. ]$/.test(part))
      return `${quoted} ends with a dot or a space, which Windows does not allow`;
    if (DEVICES.test(part)) return `${quoted} is a reserved device name on Windows`;
  }
  return '';
}

/**
 * Finds two paths that differ only in case and so collide on Windows.
 * @returns the second one, or '' if there is no collision.
 */
export function sameOnWindows(paths: Iterable<string>): string {
  const seen = new Set<string>();
  for (const path of paths) {
    const folded = path.toLowerCase();
    if (seen.has(folded)) return path;
    seen.add(folded);
  }
  return '';
}
