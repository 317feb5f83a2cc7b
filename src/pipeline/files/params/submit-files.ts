/**
 * Finds the local files of a run's file parameters, uploads them, and replaces them with references
 * to their content.
 */
import { constants } from 'node:fs';
import path from 'node:path';
import type { BlobFile, FilesRef, FileTree, Json } from '../../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { Pipeline } from '../../model.ts';
import {
  isFileType,
  readGivenFiles,
  type FileParamType,
  type GivenFiles,
} from '../../params/given-files.ts';
import { quote } from '../../text/problems.ts';
import { listOfPaths } from '../source/source-warnings.ts';
import { isMisreadByShell, misreadScriptsNotice } from '../windows-scripts.ts';
import {
  FilesProblem,
  findFiles,
  checkUnchanged,
  skippedNotice,
  type FoundTree,
} from './find-files.ts';
import type { BlobPlace } from './param-files.ts';
import { isSharePath } from '../../../core/cell/spec/shares/share-path.ts';
import { listGiven, type Lister } from './share-files.ts';
import { accessSync, open } from '../../disk.ts';
import { fileParam } from '../../fields/module/items/foreach.ts';

/** Controls how `compileRun` uploads files to a node. */
export interface FileOptions {
  /** Where to upload files. Without it, only file references from an earlier run are accepted. */
  readonly place?: BlobPlace;
  /**
   * The directory against which relative paths are resolved. Null if the request comes from another
   * host, in which case paths are refused.
   * @default the current directory
   */
  readonly directory?: string | null;
  /** Receives progress while the source files are uploaded. */
  readonly onSource?: (progress: SourceProgress) => void;
}

/** The progress of uploading a pipeline's source files. */
export interface SourceProgress {
  readonly files: number;
  readonly bytes: number;
  /** The number of files that have been checked and, if necessary, uploaded. */
  readonly done: number;
  /** Paths that cannot be uploaded, such as sockets. */
  readonly leftOut: readonly string[];
}

export interface ParamFiles {
  readonly param: string;
  readonly type: FileParamType;
  readonly given:
    | Exclude<GivenFiles, { from: 'paths' }>
    | {
        readonly from: 'found';
        readonly found: FoundTree;
        /** A local path that is spelled like one on a share. */
        readonly ambiguous?: string | undefined;
      };
}

/**
 * Finds the files of all parameters before anything is uploaded.
 * @param params The resolved parameters.
 * @param given The values that the user gave. Any other parameter has its default.
 * @throws SkeinError PARAM_INVALID, listing every problem.
 */
export async function findParamFiles(
  pipeline: Pick<Pipeline, 'params' | 'origin' | 'modules'>,
  params: Readonly<Record<string, Json>>,
  given: Readonly<Record<string, Json>>,
  { place, directory = process.cwd(), isOnlySeen, warn, sidecars }: FileOptions & Lister,
): Promise<ParamFiles[]> {
  const wanted: ParamFiles[] = [];
  const iterated = new Set(
    pipeline.modules.map(({ foreach }) =>
      foreach?.source.type === 'expression' ? fileParam(foreach.source.text) : undefined,
    ),
  );
  const problems: { param: string; message: string; hint: string }[] = [];
  for (const [param, { type, checksum = false }] of Object.entries(pipeline.params)) {
    const value = params[param] ?? null;
    if (!isFileType(type) || value === null) continue;
    const isDefault =
      (Object.hasOwn(given, param) ? given[param] : undefined) === undefined ||
      given[param] === null;
    try {
      const files = readGivenFiles(value, type)!;
      const base = isDefault ? pipeline.origin.directory : directory;
      const lister = { place, isOnlySeen, warn, sidecars };
      const isItems = iterated.has(param);
      const ref = await listGiven(files, { type, checksum, isItems }, base, lister);
      wanted.push({
        param,
        type,
        given: ref ? { from: 'ref', ref } : await located(files, type, isItems, base, place),
      });
    } catch (error) {
      if (!(error instanceof FilesProblem)) throw error;
      problems.push({ param, message: `parameter ${quote(param)} ${error.message}`, hint: '' });
    }
  }
  if (problems.length > 0)
    throw new SkeinError('PARAM_INVALID', problems.map(({ message }) => message).join('\n'), {
      problems,
    });
  return wanted;
}

/** Returns warnings about the files that these parameters leave out, or that may not work. */
export function paramNotices(wanted: readonly ParamFiles[]): string[] {
  return wanted.flatMap(({ param, given }) => {
    if (given.from !== 'found') return [];
    const { ambiguous } = given;
    const local =
      ambiguous &&
      `uploads the local ${quote(ambiguous)}, and does not use a share; write ${quote(`./${ambiguous}`)}, or rename it to use the share`;
    const scripts = given.found.files.filter(isMisreadByShell).map((script) => script.path);
    const misread = scripts.length === 0 ? '' : misreadScriptsNotice(listOfPaths(scripts));
    return [local ?? '', misread, skippedNotice(given.found), ...(given.found.hiddenNotices ?? [])]
      .filter((notice) => notice !== '')
      .map((notice) => `parameter ${quote(param)} ${notice}`);
  });
}

async function located(
  given: GivenFiles,
  type: FileParamType,
  isItems: boolean,
  directory: string | null,
  place: BlobPlace | undefined,
): Promise<ParamFiles['given']> {
  if (given.from === 'ref') return given;
  if (place === undefined)
    throw new FilesProblem('refers to files, but there is no node to upload them to');
  if (given.from === 'blob') return given;
  if (directory === null)
    throw new FilesProblem(
      `refers to ${quote(given.paths[0] ?? '')}, but the node cannot read the client's files; upload them (POST /api/v1/blobs) and pass {"cid": CID, "name": NAME}`,
    );
  const found = await findFiles(given.paths, directory, type, isItems);
  for (const { file, size } of found.files) {
    checkReadable(file);
    if (size === 0 && (await hasBytes(file)))
      throw new FilesProblem(
        `refers to ${quote(file)}, which reports a size of 0 but has content; upload its content with \`skein blob put -\` and pass blob:CID`,
      );
  }
  return { from: 'found', found, ambiguous: given.paths.find(isSharePath) };
}

/** Detects files that are generated on read, as in `/proc`, and so report a size of 0. */
async function hasBytes(file: string): Promise<boolean> {
  const handle = await open(file);
  try {
    return (await handle.read(new Uint8Array(1), 0, 1)).bytesRead > 0;
  } finally {
    await handle.close();
  }
}

function checkReadable(file: string): void {
  try {
    accessSync(file, constants.R_OK);
  } catch {
    throw new FilesProblem(`refers to ${quote(file)}, which cannot be read: permission denied`);
  }
}

/**
 * Uploads the files and returns the values of their parameters.
 * @throws SkeinError PARAM_INVALID, or an error from `place` prefixed with the parameter name.
 */
export async function putFiles(
  wanted: readonly ParamFiles[],
  place: BlobPlace | undefined,
): Promise<Record<string, Json>> {
  const values: Record<string, Json> = {};
  for (const each of wanted) {
    try {
      values[each.param] = { ...(await refOf(each, place)) };
    } catch (error) {
      if (error instanceof FilesProblem)
        throw new SkeinError('PARAM_INVALID', `parameter ${quote(each.param)} ${error.message}`, {
          param: each.param,
        });
      if (isSkeinError(error) && error.code.startsWith('BLOB_'))
        throw new SkeinError(
          error.code,
          `parameter ${quote(each.param)}: ${error.message}`,
          { ...error.data, param: each.param },
          { cause: error },
        );
      throw error;
    }
  }
  return values;
}

/**
 * Returns the paths of a parameter's files in the order of its `foreach` items, or undefined if
 * they are unavailable.
 */
export async function pathsOfFiles(
  { given }: ParamFiles,
  place: BlobPlace | undefined,
): Promise<readonly string[] | undefined> {
  if (given.from === 'found') {
    const paths = given.found.files.map(({ path: where }) => where);
    return paths.toSorted((a, b) => (a < b ? -1 : 1));
  }
  if (given.from === 'ref' && given.ref.kind !== 'tree') return [given.ref.name];
  const { cid } = given.from === 'ref' ? given.ref : given;
  // Ignore errors, because the run can do without the paths: its items are shown by number, and an
  // `if` that reads them fails.
  const files = await place?.files(cid).catch(() => undefined);
  return files?.map(({ path: where }) => where);
}

async function refOf(
  { param, type, given }: ParamFiles,
  place: BlobPlace | undefined,
): Promise<FilesRef> {
  if (given.from === 'ref') return given.ref;
  if (place === undefined)
    throw new FilesProblem('refers to files, but there is no node to upload them to');
  if (given.from === 'found') return refOfFound(given.found, type, place);
  const { cid, size } = await place.fetch(given.cid);
  if (type === 'files') return treeRef(await place.files(cid), { cid, size });
  return {
    kind: given.executable ? 'program' : 'file',
    cid,
    name: given.name === '' ? param : given.name,
    size,
    count: 1,
  };
}

async function refOfFound(
  { files: found, folders }: FoundTree,
  type: FileParamType,
  place: BlobPlace,
): Promise<FilesRef> {
  const unique = [...new Set(found.map(({ file }) => file))];
  const named = await place.putFiles(unique);
  const blobOf = new Map(unique.map((file, at) => [file, named[at]!]));
  const files: BlobFile[] = [];
  for (const one of found) {
    const { path: where, executable, marks, link } = one;
    const { cid, size } = blobOf.get(one.file)!;
    await checkUnchanged(one, size);
    files.push({
      path: where,
      cid,
      size,
      executable,
      marks,
      ...(link === undefined ? {} : { link }),
    });
  }
  const [first] = files;
  if (type === 'file' && first !== undefined)
    return {
      kind: first.executable ? 'program' : 'file',
      cid: first.cid,
      name: path.posix.basename(first.path),
      size: first.size,
      count: 1,
      marks: first.marks!,
    };
  return putTree({ files, folders }, place);
}

/** Stores a tree whose files have already been uploaded. */
export async function putTree(tree: FileTree, place: BlobPlace): Promise<FilesRef> {
  const ref = treeRef(tree.files, await place.putTree(tree.files));
  const details = await place.putDetails?.(tree);
  return details === undefined ? ref : { ...ref, details };
}

export function treeRef(
  files: readonly BlobFile[],
  { cid }: { readonly cid: FilesRef['cid']; readonly size: number },
): FilesRef {
  return {
    kind: 'tree',
    cid,
    name: '',
    size: files.reduce((sum, { size }) => sum + size, 0),
    count: files.length,
  };
}
