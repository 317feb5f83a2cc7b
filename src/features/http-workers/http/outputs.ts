/** Assigns the files that an HTTP worker uploaded to the declared outputs of its module. */
import { posix } from 'node:path';
import type { FilesRef } from '../../../core/cell/spec/types.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { descends, globMatcher } from '../../../pipeline/files/glob.ts';
import { isSafePath } from '../../../protocol/blobs/tree-codec.ts';
import type { NodeBlobs } from '../../../io/blobs/node-blobs.ts';
import type { ResolvedOutput } from '../../../executor/shared/computed-outputs.ts';
import { parentsOf } from '../../../core/cell/spec/shares/publishing.ts';
import { globsOf, namedPath } from '../../../executor/workdir/find-outputs.ts';
import { inParallel } from '../../../io/in-parallel.ts';
import type { HttpWorkersApi } from '../runtime/api.ts';
import type { UploadedJson } from './schemas.ts';

interface StoredFile extends UploadedJson {
  readonly cid: Cid;
  readonly size: number;
}

/** Returns the tests for the paths of an output. As on a node, the first that finds a file counts. */
function matchersOf({
  pattern,
  pieces = [pattern],
}: ResolvedOutput): ((path: string) => boolean)[] {
  const named = namedPath(pattern, pieces);
  return [
    (path) => named !== undefined && (named === '' || `${path}/`.startsWith(`${named}/`)),
    ...globsOf(pieces).map((glob) => {
      const matches = globMatcher(glob);
      // A matching directory brings its files.
      return (path: string): boolean =>
        matches(path) || (!descends(glob) && parentsOf(path).some((above) => matches(above, true)));
    }),
  ];
}

/** @throws SkeinError REQUEST_INVALID unless the path can belong to one of the outputs. */
export function checkOutputPath(outputs: readonly ResolvedOutput[], path: string): void {
  if (!isSafePath(path) || !outputs.flatMap(matchersOf).some((matches) => matches(path)))
    throw undeclared(outputs, path);
}

/** @throws SkeinError REQUEST_INVALID unless every file was uploaded for this claim. */
export function checkReceipts(
  api: HttpWorkersApi,
  claim: string,
  uploads: readonly UploadedJson[],
): void {
  const forged = uploads.find(({ cid, receipt = '' }) => !api.isReceipt(claim, cid, receipt));
  if (forged !== undefined)
    throw new SkeinError(
      'REQUEST_INVALID',
      `${quoted(forged.path)} was not uploaded for this claim`,
      {
        hint: 'Upload the file, and list the whole response in `files`.',
      },
    );
}

/**
 * Copies the uploads to this node, and returns the files of each output.
 * @param isWhole Whether every output that is not optional must have a file.
 * @throws SkeinError REQUEST_INVALID, and the errors of the blob store
 */
export async function storeOutputs(
  outputs: readonly ResolvedOutput[],
  uploads: readonly UploadedJson[],
  blobs: NodeBlobs,
  isWhole: boolean,
): Promise<Record<string, FilesRef>> {
  const byPath = new Map(uploads.map((upload) => [upload.path, upload]));
  const paths = [...byPath.keys()].filter(isSafePath);
  const found = outputs.map((output) => {
    const lists = matchersOf(output).map((matches) => paths.filter((path) => matches(path)));
    return { output, own: lists.find((list) => list.length > 0) ?? [] };
  });
  const used = new Set(found.flatMap(({ own }) => own));
  for (const path of byPath.keys()) if (!used.has(path)) throw undeclared(outputs, path);
  for (const { output, own } of found)
    if (isWhole && own.length === 0 && output.optional !== true) throw missing(output);
  const stored = new Map<string, StoredFile>();
  await inParallel([...byPath.values()], async (upload) => {
    stored.set(upload.path, await fetched(upload, blobs));
  });
  const refs: [string, FilesRef][] = [];
  for (const { output, own } of found) {
    const files = own.map((path) => stored.get(path)!);
    if (isWhole || files.length > 0) refs.push([output.name, await refOf(output, files, blobs)]);
  }
  return Object.fromEntries(refs);
}

async function fetched(upload: UploadedJson, blobs: NodeBlobs): Promise<StoredFile> {
  try {
    const { cid, size } = await blobs.fetch(upload.cid, { durable: true });
    return { ...upload, cid, size };
  } catch (error) {
    if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
    throw new SkeinError('REQUEST_INVALID', `No reachable node has ${quoted(upload.path)}`, {
      hint: 'Upload the file again, and repeat this request.',
    });
  }
}

async function refOf(
  { pattern, pieces, isTree }: ResolvedOutput,
  files: readonly StoredFile[],
  blobs: NodeBlobs,
): Promise<FilesRef> {
  const [only] = files;
  const size = files.reduce((sum, file) => sum + file.size, 0);
  if (files.length === 1 && isTree !== true && only!.path === namedPath(pattern, pieces)) {
    const { cid, path, executable } = only!;
    return {
      kind: executable ? 'program' : 'file',
      cid,
      name: posix.basename(path),
      size,
      count: 1,
    };
  }
  const { cid } = await blobs.putList(files, { isOutput: true });
  return { kind: 'tree', cid, name: '', size, count: files.length };
}

function undeclared(outputs: readonly ResolvedOutput[], path: string): SkeinError {
  const patterns = outputs.map(({ pattern }) => quoted(pattern)).join(', ');
  return new SkeinError('REQUEST_INVALID', `${quoted(path)} belongs to no output of the module`, {
    hint: patterns === '' ? 'Declare `outputs` on the module.' : `Its outputs are ${patterns}.`,
  });
}

function missing({ name, pattern }: ResolvedOutput): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `No entry of \`files\` matches ${quoted(pattern)}, which the output ${name} requires`,
    { hint: 'Upload the file, and list the response in `files`. To give up, send `:fail`.' },
  );
}

function quoted(path: string): string {
  return JSON.stringify(path.slice(0, 200));
}
