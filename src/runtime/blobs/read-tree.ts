/**
 * Reads locally stored file lists over several event loop turns. Decoding 100,000 entries at once
 * would delay heartbeats for too long.
 */
import { fileOf } from '../../core/cell/spec/files/files.ts';
import type { BlobFile, FilesRef, FileTree } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { decodeDetailsInSlices } from '../../protocol/blobs/details-codec.ts';
import { decodeTreeInSlices } from '../../protocol/blobs/tree-codec.ts';
import type { NodeContext } from '../context.ts';
import { inTurns } from '../turns.ts';
import type { LocalBlobs } from './local-blobs.ts';

/**
 * Reads and decodes a local file list.
 * @param done Receives BLOB_INVALID if the blob is not a file list. It is not called if the node
 * stops.
 */
export function readTree(
  context: NodeContext,
  blobs: Pick<LocalBlobs, 'readWhole'>,
  cid: Cid,
  done: (error: Error | undefined, files: readonly BlobFile[]) => void,
): void {
  readSliced(context, blobs, cid, done, [], decodeTreeInSlices);
}

/**
 * Reads the file entries and metadata that `ref` describes. The blobs in `blobsOf(ref)` must be
 * stored locally. A single file yields a tree with one entry.
 * @param done Receives BLOB_INVALID if a file list cannot be decoded. It is not called if the node
 * stops.
 */
export function readFiles(
  context: NodeContext,
  blobs: Pick<LocalBlobs, 'readWhole'>,
  ref: FilesRef,
  done: (error: Error | undefined, tree: FileTree) => void,
): void {
  const { kind, cid, details } = ref;
  if (kind !== 'tree') return done(undefined, { files: [fileOf(ref)], folders: [] });
  readTree(context, blobs, cid, (error, files) => {
    const bare: FileTree = { files, folders: [] };
    if (error !== undefined || details === undefined) return done(error, bare);
    readSliced(context, blobs, details.cid, done, bare, (bytes, slice) =>
      decodeDetailsInSlices(bytes, files, slice),
    );
  });
}

function readSliced<T>(
  context: NodeContext,
  blobs: Pick<LocalBlobs, 'readWhole'>,
  cid: Cid,
  done: (error: Error | undefined, value: T) => void,
  nothing: T,
  decode: (bytes: Uint8Array, slice: Slice) => Generator<undefined, T>,
): void {
  blobs.readWhole(cid, (error, bytes) => {
    if (error !== undefined || bytes === undefined)
      return done(error ?? new Error(`${cid} is empty`), nothing);
    inTurns(
      context,
      (slice) => caught(decode(bytes, slice)),
      (value) => (value instanceof Error ? done(value, nothing) : done(undefined, value)),
    );
  });
}

function* caught<T>(work: Generator<undefined, T>): Generator<undefined, T | Error> {
  try {
    return yield* work;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
