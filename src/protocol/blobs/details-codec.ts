/**
 * Encodes the metadata of a file tree: each file's mode and modification time, plus symlinks and
 * directories. The metadata is stored in its own blob, in the same order as the file list
 * (`tree-codec.ts`).
 */
import type { BlobFile, BlobFolder, FileMarks, FileTree } from '../../core/cell/spec/types.ts';
import { FILES_COUNT_MAX } from '../../core/cell/spec/limits.ts';
import {
  clampFileTime,
  FILE_MODE,
  FOLDER_MODE,
  isSoundMarks,
  specialMode,
} from '../../core/cell/spec/files/files.ts';
import { Hasher } from '../../core/lib/hash.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { errorMessage, SkeinError } from '../../errors.ts';
import { PATH_LENGTH_MAX, TREE_BYTES_MAX } from '../limits.ts';
import { invalid, type Reader } from '../encoding/reader.ts';
import { SlicedReader } from '../encoding/sliced-reader.ts';
import { SlicedWriter } from '../encoding/sliced-writer.ts';
import { byPath, isSafePath } from './tree-codec.ts';

const VERSION = 1;
const WRITE_STEPS = 20;
const PATH_STEPS = 5;

export interface EncodedDetails {
  readonly bytes: Uint8Array;
  /** The digest of the non-default metadata, as in `TreeDetails`. */
  readonly digest: string;
}

/**
 * Encodes the metadata of a tree.
 * @returns undefined if the tree has none.
 * @throws SkeinError BLOB_TOO_LARGE, or BLOB_INVALID if it cannot be read back.
 */
export function* encodeDetailsInSlices(
  { files, folders }: FileTree,
  slice: Slice,
): Generator<undefined, EncodedDetails | undefined> {
  if (folders.length === 0 && files.every(({ marks, link }) => (marks ?? link) === undefined))
    return undefined;
  const sortedFiles = files.toSorted(byPath);
  const sortedFolders = folders.toSorted(byPath);
  const writer = new SlicedWriter();
  writer.list(3);
  writer.value(VERSION);
  yield* writer.items(sortedFiles.length, (at) => fieldsOf(sortedFiles[at]!), WRITE_STEPS, slice);
  yield* writer.items(
    sortedFolders.length,
    (at) => [sortedFolders[at]!.path, ...fieldsOf(sortedFolders[at]!)],
    WRITE_STEPS,
    slice,
  );
  const bytes = yield* writer.bytes(slice);
  if (bytes.byteLength > TREE_BYTES_MAX)
    throw new SkeinError(
      'BLOB_TOO_LARGE',
      `the metadata of ${files.length} files and ${folders.length} directories takes ${bytes.byteLength} bytes, but the limit is ${TREE_BYTES_MAX}; shorten their paths`,
    );
  yield* decodeDetailsInSlices(bytes, sortedFiles, slice);
  return { bytes, digest: yield* digestOf(sortedFiles, sortedFolders, slice) };
}

function fieldsOf({ marks, link }: Pick<BlobFile, 'marks' | 'link'>): unknown[] {
  const fields = marks === undefined ? [null, null] : [marks.mode, clampFileTime(marks.changedUs)];
  return link === undefined ? fields : [...fields, link];
}

/**
 * Hashes only the non-default metadata, so that an ordinary tree has an empty digest regardless of
 * where it was created.
 */
function* digestOf(
  files: readonly BlobFile[],
  folders: readonly BlobFolder[],
  slice: Slice,
): Generator<undefined, string> {
  const hasher = new Hasher();
  const filled = new Set<string>();
  let special = 0;
  const add = (path: string, mode: number, link = ''): void => {
    special += 1;
    hasher.text(path).word(mode).text(link);
  };
  for (const { path, marks, executable, link } of files) {
    for (let at = path.lastIndexOf('/'); at > 0; at = path.lastIndexOf('/', at - 1)) {
      const above = path.slice(0, at);
      if (filled.has(above)) break;
      filled.add(above);
    }
    // Ignore the mode of a symlink, because its target has its own entry.
    const mode = link === undefined ? specialMode(executable, marks) : 0;
    if (mode !== undefined) add(path, mode, link);
    if (slice.spent(PATH_STEPS)) yield undefined;
  }
  hasher.word(special);
  for (const { path, marks, link } of folders) {
    if (link !== undefined || marks.mode !== FOLDER_MODE || !filled.has(path))
      add(path, marks.mode, link);
    if (slice.spent(PATH_STEPS)) yield undefined;
  }
  return special === 0 ? '' : hasher.hex();
}

/**
 * Decodes the metadata of a tree.
 * @param files The file list that the metadata belongs to.
 * @throws SkeinError BLOB_INVALID, in any slice.
 */
export function* decodeDetailsInSlices(
  bytes: Uint8Array,
  files: readonly BlobFile[],
  slice: Slice,
): Generator<undefined, FileTree> {
  try {
    // Fields appended by a later version are skipped.
    const reader = new SlicedReader(bytes, { found: false });
    const version = reader.fields(1).int();
    if (version !== VERSION) throw invalid(`unsupported version ${version}`);
    const known = yield* reader.list(readMore, FILES_COUNT_MAX, slice);
    const folders = yield* reader.list(readFolder, FILES_COUNT_MAX, slice);
    reader.end();
    if (known.length !== files.length)
      throw invalid(`it describes ${known.length} files, but the list has ${files.length}`);
    yield* checkFolders(files, known, folders, slice);
    return withUsableFolders({
      files: files.map((file, at) => ({ ...file, ...known[at] })),
      folders,
    });
  } catch (error) {
    throw new SkeinError(
      'BLOB_INVALID',
      `cannot read the metadata of a file list: ${errorMessage(error)}`,
      {},
      { cause: error },
    );
  }
}

/**
 * Repairs a stored tree from Windows that gives every entry the mode of a
 * plain file, with which only root can enter a directory.
 */
function withUsableFolders({ files, folders }: FileTree): FileTree {
  const hasFileMode = ({ marks }: BlobFile | BlobFolder): boolean => marks?.mode === FILE_MODE;
  if (!folders.every(hasFileMode) || !files.every(hasFileMode)) return { files, folders };
  return {
    files,
    folders: folders.map((each) => ({ ...each, marks: { ...each.marks, mode: FOLDER_MODE } })),
  };
}

/**
 * Checks that the directories do not conflict with the files or each other, and that all symlink
 * targets are safe.
 */
function* checkFolders(
  files: readonly BlobFile[],
  known: readonly Pick<BlobFile, 'link'>[],
  folders: readonly BlobFolder[],
  slice: Slice,
): Generator<undefined, void> {
  const taken = new Set(files.map(({ path }) => path));
  const refuse = (path: string, why: string): SkeinError =>
    invalid(`${JSON.stringify(path.slice(0, 100))} ${why}`);
  for (const { path } of folders) {
    for (let at = path.indexOf('/'); at !== -1; at = path.indexOf('/', at + 1))
      if (taken.has(path.slice(0, at))) throw refuse(path, 'has a file as a parent directory');
    if (slice.spent(PATH_STEPS)) yield undefined;
  }
  for (const { path } of folders) {
    if (taken.has(path)) throw refuse(path, 'is listed twice');
    taken.add(path);
  }
  for (const { link } of [...known, ...folders])
    if (link !== undefined && !isSafePath(link))
      throw refuse(link, 'is not a valid symlink target');
}

function readMore(reader: Reader): Pick<BlobFile, 'marks' | 'link'> {
  const [mode, changedUs] = [reader.intOrNull(), reader.numberOrNull()];
  const link = reader.remaining === 0 ? undefined : reader.string(PATH_LENGTH_MAX);
  reader.end();
  return {
    ...(mode === null || changedUs === null ? {} : { marks: marksOf(mode, changedUs) }),
    ...(link === undefined ? {} : { link }),
  };
}

function readFolder(reader: Reader): BlobFolder {
  const path = reader.string(PATH_LENGTH_MAX);
  if (!isSafePath(path))
    throw invalid(`${JSON.stringify(path.slice(0, 100))} is not a safe relative path`);
  const marks = marksOf(reader.int(), reader.number());
  const link = reader.remaining === 0 ? undefined : reader.string(PATH_LENGTH_MAX);
  reader.end();
  return { path, marks, ...(link === undefined ? {} : { link }) };
}

function marksOf(mode: number, writtenUs: number): FileMarks {
  // A stored tree may have a time after the year 2255.
  const changedUs = Math.min(writtenUs, Number.MAX_SAFE_INTEGER);
  if (!isSoundMarks({ mode, changedUs }))
    throw invalid(`invalid mode ${mode} or modification time ${changedUs}`);
  return { mode, changedUs };
}
