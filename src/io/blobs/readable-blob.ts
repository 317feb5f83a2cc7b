/** Streams a blob that this node has no space for from the nodes that have it. */
import { Readable } from 'node:stream';
import type { Cid } from '../../core/lib/ids.ts';
import type { SkeinError } from '../../errors.ts';
import type { BlobLayout } from '../../protocol/blobs/blob-manifest.ts';
import { BLOB_CHUNK_BYTES } from '../../protocol/limits.ts';
import type { RemoteBlobs } from '../../runtime/blobs/transfer/remote-blobs.ts';
import { run, type Flow } from '../../runtime/flow.ts';

export interface ReadableBlob {
  readonly cid: Cid;
  readonly size: number;
  /** Streams the bytes from `from` up to, but excluding, `to`. */
  readonly read: (from: number, to: number) => Readable;
}

/** @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND */
export async function remoteBlob(remote: RemoteBlobs, cid: Cid): Promise<ReadableBlob> {
  const layout = await resultOf(remote.layoutOf(cid));
  return {
    cid,
    size: layout.size,
    read: (from, to) => Readable.from(chunksOf(remote, layout, from, to), { objectMode: false }),
  };
}

/** @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND */
export function remoteBytes(remote: RemoteBlobs, cid: Cid): Promise<Uint8Array> {
  return resultOf(remote.readWhole(cid));
}

async function* chunksOf(
  remote: RemoteBlobs,
  layout: BlobLayout,
  from: number,
  to: number,
): AsyncGenerator<Uint8Array> {
  for (let at = from; at < to;) {
    const length = Math.min(to - at, BLOB_CHUNK_BYTES - (at % BLOB_CHUNK_BYTES));
    yield await resultOf(remote.read(layout, at, length));
    at += length;
  }
}

function resultOf<T>(flow: Flow<T | SkeinError>): Promise<T> {
  return new Promise((resolve, reject) =>
    run(flow, { done: (result) => (result instanceof Error ? reject(result) : resolve(result)) }),
  );
}
