/**
 * Output files of simulated modules. Their content is derived from the module's name and output
 * value, so that corruption is detectable.
 */
import type { FilesRef, ModuleSpec } from '../../src/core/cell/spec/types.ts';
import { Hasher } from '../../src/core/lib/hash.ts';
import type { Cid } from '../../src/core/lib/ids.ts';
import type { Execution } from '../../src/ports/executor.ts';
import { cidOf, readCid } from '../../src/protocol/blobs/cid.ts';
import { BLOB_CHUNK_BYTES } from '../../src/protocol/limits.ts';
import { encodeTree } from '../../src/protocol/blobs/tree-codec.ts';
import { sha256 } from '../kernel/sha256.ts';
import { ownName } from './behaviour.ts';
import type { BlobDisk } from '../ports/blob-store.ts';

const FILE_BYTES_MAX = 3000;

/**
 * An output whose name has this prefix is one file of `LARGE_BYTES`, for scenarios in which
 * transfer time matters.
 */
export const LARGE_OUTPUT = 'large';
export const LARGE_BYTES = BLOB_CHUNK_BYTES;

/** One in this many outputs is a tree of files. */
const TREE_EVERY = 3;

export interface SimBlob {
  readonly cid: Cid;
  readonly bytes: Uint8Array;
}

/**
 * Cache of CIDs by content. Stored bytes are never modified in place, so each CID is computed once.
 */
const names = new WeakMap<Uint8Array, Cid>();

export function simBlobOf(bytes: Uint8Array): SimBlob {
  const cid = names.get(bytes) ?? cidOf('raw', sha256(bytes));
  names.set(bytes, cid);
  return { cid, bytes };
}

export function sizedBlob(label: string, size: number): SimBlob {
  const bytes = new Uint8Array(size);
  bytes.set(new TextEncoder().encode(label).subarray(0, size));
  return simBlobOf(bytes);
}

function fileOf(module: string, output: string, part: number, sum: number): SimBlob {
  const text = `${module} ${output} ${part} ${sum}\n`;
  if (output.startsWith(LARGE_OUTPUT))
    return simBlobOf(new TextEncoder().encode(text.padEnd(LARGE_BYTES, '.')));
  const size = new Hasher().text(module).text(output).word(part).digest()[0] % FILE_BYTES_MAX;
  return simBlobOf(new TextEncoder().encode(text.repeat(1 + Math.floor(size / text.length))));
}

function partsOf(
  module: string,
  output: string,
  sum: number,
): { readonly isTree: boolean; readonly parts: readonly SimBlob[] } {
  const isTree =
    !output.startsWith(LARGE_OUTPUT) &&
    new Hasher().text(module).text(output).digest()[0] % TREE_EVERY === 0;
  return {
    isTree,
    parts: [0, 1].slice(0, isTree ? 2 : 1).map((part) => fileOf(module, output, part, sum)),
  };
}

/** Returns the CIDs of the files in one output of a module whose output value is `sum`. */
export function cidsOf(module: string, output: string, sum: number): Cid[] {
  return partsOf(module, output, sum).parts.map(({ cid }) => cid);
}

/** The lists that `listOf` has made and their files, by the CID of the list. */
const lists = new Map<Cid | undefined, { list: SimBlob; files: readonly SimBlob[] }>();

/** Returns a file list for a parameter, in which the files keep their order. */
export function listOf(files: readonly SimBlob[]): SimBlob {
  const entries = files.map(({ cid, bytes }, at) => ({
    path: String(at).padStart(6, '0'),
    cid,
    size: bytes.byteLength,
    executable: false,
  }));
  const list = simBlobOf(encodeTree(entries));
  lists.set(list.cid, { list, files });
  return list;
}

export function listedCid(list: Cid | undefined, position: number): Cid | undefined {
  return lists.get(list)?.files[position]?.cid;
}

/** Returns the files of a list that `listOf` has made, followed by the list itself. */
export function blobsOfList(cid: Cid | undefined): SimBlob[] {
  const known = lists.get(cid);
  return known === undefined ? [] : [...known.files, known.list];
}

/** Frees the memory of a list that no run uses any more. */
export function forgetList(cid: Cid): void {
  lists.delete(cid);
}

/** Notifies the node of a new blob on its disk. */
export type BlobAdded = (cid: Cid, size: number) => void;

/**
 * Stores a blob.
 * @param at Wall time in ms.
 * @returns false if the disk is full.
 */
export function storeSimBlob(
  shelf: BlobDisk,
  { cid, bytes }: SimBlob,
  at: number,
  added: BlobAdded,
  isSynced = true,
): boolean {
  if (!shelf.whole.has(cid) && shelf.bytes + bytes.byteLength > shelf.bytesMax) return false;
  // A durable blob stays durable when it is stored again.
  const loose = !isSynced && (shelf.whole.get(cid) ?? { loose: true }).loose === true;
  shelf.keep(cid, { bytes, manifest: undefined, usedAt: at, loose });
  added(cid, bytes.byteLength);
  return true;
}

/**
 * Stores a module's output files on its node's disk.
 * @param sum The module's output value.
 * @param at Wall time in ms.
 * @param isSynced Uploads are synced, whereas a node's worker has to sync its own outputs.
 * @returns undefined if the disk is full.
 */
export function storeOutputFiles(
  shelf: BlobDisk,
  { name, files }: ModuleSpec,
  sum: number,
  at: number,
  added: BlobAdded,
  isSynced = false,
): Record<string, FilesRef> | undefined {
  const refs: Record<string, FilesRef> = {};
  const keep = (one: SimBlob): boolean => storeSimBlob(shelf, one, at, added, isSynced);
  for (const output of files?.outputs ?? []) {
    const { isTree, parts } = partsOf(ownName(name), output.name, sum);
    if (!parts.every(keep)) return undefined;
    const size = parts.reduce((bytes, part) => bytes + part.bytes.byteLength, 0);
    if (isTree) {
      const tree = simBlobOf(
        encodeTree(
          parts.map((part, at) => ({
            path: `part-${at}`,
            cid: part.cid,
            size: part.bytes.byteLength,
            executable: false,
          })),
        ),
      );
      if (!keep(tree)) return undefined;
      refs[output.name] = { kind: 'tree', cid: tree.cid, name: '', size, count: parts.length };
    } else
      refs[output.name] = { kind: 'file', cid: parts[0]!.cid, name: output.name, size, count: 1 };
  }
  return refs;
}

/** A blob that an execution needs to start: an input file, a checkpoint or its code. */
export interface RequiredBlob {
  readonly cid: Cid;
  readonly what: string;
}

export function requiredBlobsOf({
  inputs,
  item,
  checkpoint,
  spec: { action },
  bundle,
}: Execution): RequiredBlob[] {
  const code = action.type === 'bundle' ? bundle(action.bundle) : undefined;
  const taken: RequiredBlob[] = inputs.flatMap(({ variable, files }) =>
    files
      .filter(({ realPath }) => realPath === undefined)
      .map(({ cid }) => ({ cid, what: `input ${variable}` })),
  );
  if (item !== undefined && item.file !== null && item.file.realPath === undefined)
    taken.push({ cid: item.file.cid, what: 'the file of the item' });
  if (typeof code === 'object') taken.push({ cid: code.cid, what: 'its bundle' });
  for (const { cid } of checkpoint) taken.push({ cid, what: 'its checkpoint' });
  return taken;
}

/**
 * The executor's check before it passes a file to a module: the file exists and was not modified.
 */
export function isUsableInput({ whole }: BlobDisk, cid: Cid): boolean {
  const file = whole.get(cid);
  return file !== undefined && file.written !== true && file.unsealed !== true;
}

/** Whether the stored bytes do not match the CID. */
export function isCorruptBlob({ whole }: BlobDisk, cid: Cid): boolean {
  const file = whole.get(cid);
  return file !== undefined && readCid(cid)?.kind === 'raw' && simBlobOf(file.bytes).cid !== cid;
}
