/** Parses the value of a file parameter: a path, a pattern, or a blob that was uploaded earlier. */
import { filesOfParam } from '../../core/cell/spec/files/files.ts';
import type { FilesRef } from '../../core/cell/spec/types.ts';
import type { Json } from '../../records/json.ts';
import { PARAM_PATHS_MAX } from '../limits.ts';
import type { ParamType } from './spec.ts';

export type FileParamType = Extract<ParamType, 'file' | 'files'>;

export type GivenFiles =
  | { readonly from: 'paths'; readonly paths: readonly string[] }
  | {
      readonly from: 'blob';
      readonly cid: string;
      readonly name: string;
      readonly executable: boolean;
    }
  /** A reference to already uploaded files, taken from the parameters of an earlier run. */
  | { readonly from: 'ref'; readonly ref: FilesRef };

export function isFileType(type: ParamType): type is FileParamType {
  return type === 'file' || type === 'files';
}

/** Describes the accepted values, for error messages. */
export function filesForm(type: FileParamType): string {
  return type === 'file'
    ? 'the path of a file, blob:CID, or {cid: CID, name: NAME}'
    : 'a directory, a file or a pattern, a list of them, blob:CID, or {cid: CID}';
}

/**
 * Parses the value of a file parameter without accessing the file system. Returns undefined if the
 * value is malformed.
 */
export function readGivenFiles(given: Json, type: FileParamType): GivenFiles | undefined {
  if (typeof given === 'string')
    return given.startsWith('blob:') ? blobOf(given.slice('blob:'.length), type) : pathsOf([given]);
  if (typeof given !== 'object' || given === null) return undefined;
  if (Array.isArray(given)) return type === 'files' ? pathsOf(given as readonly Json[]) : undefined;
  const ref = filesOfParam({ given }, 'given');
  if (ref !== undefined)
    return (ref.kind === 'tree') === (type === 'files') ? { from: 'ref', ref } : undefined;
  const { cid, name = '', executable = false, ...more } = given as Readonly<Record<string, Json>>;
  if (
    typeof cid !== 'string' ||
    typeof name !== 'string' ||
    typeof executable !== 'boolean' ||
    Object.keys(more).length > 0
  )
    return undefined;
  return namedBlob(cid, name, executable, type);
}

/** Parses `CID` or `CID/NAME`. */
function blobOf(text: string, type: FileParamType): GivenFiles | undefined {
  const slash = text.indexOf('/');
  return slash === -1
    ? namedBlob(text, '', false, type)
    : namedBlob(text.slice(0, slash), text.slice(slash + 1), false, type);
}

function namedBlob(
  cid: string,
  name: string,
  executable: boolean,
  type: FileParamType,
): GivenFiles | undefined {
  const named = name !== '' || executable;
  return cid === '' || (named && type === 'files') || (name !== '' && !isFileName(name))
    ? undefined
    : { from: 'blob', cid, name, executable };
}

function pathsOf(paths: readonly Json[]): GivenFiles | undefined {
  const fits =
    paths.length > 0 &&
    paths.length <= PARAM_PATHS_MAX &&
    paths.every((item) => typeof item === 'string' && item !== '' && !item.includes('\0'));
  return fits ? { from: 'paths', paths: paths as readonly string[] } : undefined;
}

/** Whether a file can have this name in the working directory of any node. */
export function isFileName(name: string): boolean {
  return (
    filesOfParam({ file: { kind: 'file', cid: 'x', name, size: 0, count: 1 } }, 'file') !==
    undefined
  );
}
