/** Divides a stream or a file into the chunks of a blob, in buffers that are reused. */
import { createHash } from 'node:crypto';
import { BLOB_CHUNK_BYTES } from '../../../protocol/limits.ts';
import { sha256 } from '../sha256.ts';

/** The number of buffers that are kept for later streams. */
const SPARE_BUFFERS_MAX = 16;

/**
 * A new buffer costs a page fault for every 4 KiB, which takes longer than filling it. The references
 * are weak, so that an idle node gives the memory back.
 */
const spare: Pick<WeakRef<Buffer>, 'deref'>[] = [];
let keepsSpareBuffers = false;

/**
 * Keeps the spare buffers until the process exits, which suits a command. Its heap is so small that
 * replacing the buffers after one full garbage collection would cause the next.
 */
export function keepSpareBuffers(): void {
  keepsSpareBuffers = true;
}

/** The part of a `FileHandle` that reading needs. */
export interface FileReader {
  read(
    buffer: Buffer,
    offset: number,
    length: number,
    position: number,
  ): Promise<{ bytesRead: number }>;
}

export interface HashedChunk {
  /** The bytes, which are valid only until the next chunk is requested. */
  readonly chunk: Uint8Array;
  readonly digest: Uint8Array;
}

/** The last chunk may be shorter than BLOB_CHUNK_BYTES, and an empty stream has one empty chunk. */
export async function* chunksOf(source: AsyncIterable<Uint8Array>): AsyncGenerator<HashedChunk> {
  const buffer = takeBuffer();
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
    releaseBuffer(buffer);
  }
}

/**
 * Reads the first `size` bytes of a file, or fewer if it is truncated meanwhile. A chunk is valid
 * only until the next one is requested, and an empty file has one empty chunk.
 */
export async function* chunksOfFile(handle: FileReader, size: number): AsyncGenerator<Uint8Array> {
  const buffer = takeBuffer();
  try {
    for (let start = 0; start === 0 || start < size; start += BLOB_CHUNK_BYTES) {
      const length = Math.min(BLOB_CHUNK_BYTES, size - start);
      let filled = 0;
      while (filled < length) {
        const { bytesRead } = await handle.read(buffer, filled, length - filled, start + filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      if (filled > 0 || start === 0) yield buffer.subarray(0, filled);
      if (filled < length) return;
    }
  } finally {
    releaseBuffer(buffer);
  }
}

export async function* withDigests(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<HashedChunk> {
  for await (const chunk of chunks) yield { chunk, digest: await sha256(chunk) };
}

function takeBuffer(): Buffer {
  return spare.pop()?.deref() ?? Buffer.allocUnsafeSlow(BLOB_CHUNK_BYTES);
}

function releaseBuffer(buffer: Buffer): void {
  if (spare.length >= SPARE_BUFFERS_MAX) return;
  spare.push(keepsSpareBuffers ? { deref: () => buffer } : new WeakRef(buffer));
}
