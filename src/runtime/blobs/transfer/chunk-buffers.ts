/** Reuses the buffers of large responses, because new memory costs more than copying the bytes. */
import { BLOB_PIECE_BYTES } from '../../../protocol/limits.ts';
import { SPARE_CHUNKS_MAX } from '../limits.ts';

export class ChunkBuffers {
  readonly #spare: ArrayBufferLike[] = [];

  /** Returns a buffer with arbitrary contents. */
  take(bytes: number): Uint8Array {
    if (bytes <= BLOB_PIECE_BYTES) return new Uint8Array(bytes);
    // Sizes are rounded up, so that files of similar sizes share buffers.
    const capacity = Math.ceil(bytes / BLOB_PIECE_BYTES) * BLOB_PIECE_BYTES;
    const at = this.#spare.findLastIndex(({ byteLength }) => byteLength === capacity);
    const buffer = at < 0 ? new ArrayBuffer(capacity) : this.#spare.splice(at, 1)[0]!;
    return new Uint8Array(buffer, 0, bytes);
  }

  /** @param bytes A result of `take` that is no longer in use. */
  giveBack(bytes: Uint8Array): void {
    if (bytes.byteLength <= BLOB_PIECE_BYTES) return;
    this.#spare.push(bytes.buffer);
    if (this.#spare.length > SPARE_CHUNKS_MAX) this.#spare.shift();
  }

  clear(): void {
    this.#spare.length = 0;
  }
}
