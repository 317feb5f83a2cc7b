/**
 * The format of a blob stream. The sender writes segments: `u8 type | u24 length | bytes`. A message
 * is any number of `PART` segments and one `LAST`. The receiver answers each `CHECK` with one byte,
 * which acknowledges everything before it.
 */
import { BLOB_PIECE_BYTES, MESSAGE_BYTES_MAX } from '../../../protocol/limits.ts';

export const PART = 0;
export const LAST = 1;
export const CHECK = 2;
const LENGTH_BYTES = 3;
const HEADER_BYTES = 1 + LENGTH_BYTES;
/** A reassembly buffer of this size is kept. It holds a piece of a blob with its header. */
const KEPT_BYTES = BLOB_PIECE_BYTES + 1024;
const nothing = new Uint8Array(0);

export function segmentHeader(type: number, length: number): Uint8Array {
  const header = Buffer.allocUnsafe(HEADER_BYTES);
  header[0] = type;
  header.writeUIntBE(length, 1, LENGTH_BYTES);
  return header;
}

export interface SegmentSink {
  /** `bytes` is valid only during the call. */
  message(bytes: Uint8Array): void;
  check(): void;
}

/** Reassembles messages, regardless of how the stream is chunked. */
export class SegmentReader {
  readonly #sink: SegmentSink;
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #headerBytes = 0;
  /** The bytes of the current segment that have not arrived yet. */
  #missing = 0;
  #message: Uint8Array = nothing;
  #messageBytes = 0;

  constructor(sink: SegmentSink) {
    this.#sink = sink;
  }

  /** @returns False if the data is malformed. The reader must not be used after that. */
  push(chunk: Uint8Array): boolean {
    for (let at = 0; at < chunk.length;) {
      if (this.#headerBytes < HEADER_BYTES) {
        this.#header[this.#headerBytes++] = chunk[at++]!;
        if (this.#headerBytes < HEADER_BYTES) continue;
        if (!this.#beginSegment()) return false;
      }
      const length = Math.min(this.#missing, chunk.length - at);
      const bytes = length === chunk.length ? chunk : chunk.subarray(at, at + length);
      this.#message.set(bytes, this.#messageBytes);
      this.#messageBytes += length;
      this.#missing -= length;
      at += length;
      if (this.#missing === 0) this.#endSegment();
    }
    return true;
  }

  #beginSegment(): boolean {
    const type = this.#header[0]!;
    this.#missing = this.#header.readUIntBE(1, LENGTH_BYTES);
    if (type === CHECK) return this.#missing === 0;
    const needed = this.#messageBytes + this.#missing;
    if ((type !== PART && type !== LAST) || needed > MESSAGE_BYTES_MAX) return false;
    if (needed > this.#message.length) {
      const larger = new Uint8Array(Math.max(needed, KEPT_BYTES, 2 * this.#messageBytes));
      larger.set(this.#message.subarray(0, this.#messageBytes));
      this.#message = larger;
    }
    return true;
  }

  #endSegment(): void {
    const type = this.#header[0];
    this.#headerBytes = 0;
    if (type === CHECK) this.#sink.check();
    if (type !== LAST) return;
    const message = this.#message.subarray(0, this.#messageBytes);
    this.#messageBytes = 0;
    if (this.#message.length > KEPT_BYTES) this.#message = nothing;
    this.#sink.message(message);
  }
}
