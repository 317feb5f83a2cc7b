/** Regroups an incoming stream into the chunks of a blob, and hashes each piece as it arrives. */
import { createHash } from 'node:crypto';
import { BLOB_CHUNK_BYTES } from '../../../protocol/limits.ts';

/** The number of buffers that are kept for later streams. */
const SPARE_BUFFERS_MAX = 16;

/**
 * A new buffer costs a page fault for every 4 KiB, which takes longer than filling it. The references
 * are weak, so that an idle node gives the memory back.
 */
const spare: WeakRef<Buffer>[] = [];

export interface HashedChunk {
  /** The bytes, which are valid only until the next chunk is requested. */
  readonly chunk: Uint8Array;
  readonly digest: Uint8Array;
}

/** The last chunk may be shorter than BLOB_CHUNK_BYTES, and an empty stream has one empty chunk. */
export async function* chunksOf(source: AsyncIterable<Uint8Array>): AsyncGenerator<HashedChunk> {
  const buffer = spare.pop()?.deref() ?? Buffer.allocUnsafeSlow(BLOB_CHUNK_BYTES);
  let hasher = createHash('sha256');
  let filled = 0;
  let isFirst = true;
  try {
    for await (const piece of source) {
      for (let at = 0; at < piece.byteLength;) {
        const part = piece.subarray(at, at + BLOB_CHUNK_BYTES - filled);
        buffer.set(part, filled);
        hasher.update(part);
        filled += part.byteLength;
        at += part.byteLength;
        if (filled < BLOB_CHUNK_BYTES) continue;
        yield { chunk: buffer, digest: hasher.digest() };
        hasher = createHash('sha256');
        filled = 0;
        isFirst = false;
      }
    }
    if (filled > 0 || isFirst) yield { chunk: buffer.subarray(0, filled), digest: hasher.digest() };
  } finally {
    if (spare.length < SPARE_BUFFERS_MAX) spare.push(new WeakRef(buffer));
  }
}
