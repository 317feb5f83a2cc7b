/**
 * Channel framing. A frame is `u32 length | payload`, and a payload is a sequence of `u32 length |
 * message`. All messages queued for a peer in one event loop turn share a frame, so the cost of
 * encryption, muxing and the socket write is paid once.
 */
import { SkeinError } from '../../../errors.ts';
import { MESSAGE_BYTES_MAX } from '../../../protocol/limits.ts';
import { FRAME_BYTES_MAX, FRAME_MESSAGES_MAX, LENGTH_BYTES } from '../limits.ts';

/** @param messages The caller must keep these within FRAME_MESSAGES_MAX and FRAME_BYTES_MAX. */
export function encodeFrame(messages: readonly Uint8Array[]): Uint8Array {
  let payloadBytes = 0;
  for (const message of messages) payloadBytes += LENGTH_BYTES + message.byteLength;
  const frame = Buffer.allocUnsafe(LENGTH_BYTES + payloadBytes);
  writeLength(frame, 0, payloadBytes);
  let offset = LENGTH_BYTES;
  for (const message of messages) {
    writeLength(frame, offset, message.byteLength);
    frame.set(message, offset + LENGTH_BYTES);
    offset += LENGTH_BYTES + message.byteLength;
  }
  return frame;
}

/**
 * Returns the messages of a payload as views into it.
 * @throws SkeinError FRAME_INVALID or FRAME_TOO_LARGE.
 */
export function splitPayload(payload: Uint8Array): Uint8Array[] {
  const messages: Uint8Array[] = [];
  let offset = 0;
  while (offset < payload.byteLength) {
    if (messages.length === FRAME_MESSAGES_MAX)
      throw new SkeinError(
        'FRAME_TOO_LARGE',
        `more than ${FRAME_MESSAGES_MAX} messages in one frame`,
      );
    if (payload.byteLength - offset < LENGTH_BYTES)
      throw new SkeinError('FRAME_INVALID', 'the frame ends inside a length prefix');
    const length = readLength(payload, offset);
    if (length > MESSAGE_BYTES_MAX)
      throw new SkeinError(
        'FRAME_TOO_LARGE',
        `a message of ${length} bytes exceeds the limit of ${MESSAGE_BYTES_MAX}`,
      );
    offset += LENGTH_BYTES;
    if (payload.byteLength - offset < length)
      throw new SkeinError('FRAME_INVALID', 'the frame ends inside a message');
    messages.push(payload.subarray(offset, offset + length));
    offset += length;
  }
  return messages;
}

/**
 * The size of the reusable reassembly buffer. It is large enough for a frame that carries one
 * piece of a blob transfer.
 */
const REUSED_BYTES_MAX = 320 * 1024;

/**
 * Splits a byte stream into payloads, regardless of how it is chunked. It buffers at most one
 * incomplete frame.
 */
export class FrameParser {
  readonly #frameBytesMax: number;
  /**
   * The received pieces of the incomplete frame, including its length prefix. Nothing is allocated
   * for data that has not arrived.
   */
  #pieces: Uint8Array[] = [];
  #held = 0;
  #failed = false;
  /** The reusable buffer in which fragmented frames are reassembled. */
  #buffer: Uint8Array | undefined;

  /**
   * @param reuse Whether to reuse the reassembly buffer. If so, payloads are valid only until the
   * next `push`.
   */
  constructor(frameBytesMax: number = FRAME_BYTES_MAX, reuse = false) {
    this.#frameBytesMax = frameBytesMax;
    if (reuse) this.#buffer = new Uint8Array(0);
  }

  /** The number of buffered bytes of the incomplete frame. */
  get held(): number {
    return this.#held;
  }

  /**
   * @returns The payloads that are now complete, as views where possible.
   * @throws SkeinError FRAME_TOO_LARGE or FRAME_INVALID, after which the stream cannot be read
   * further.
   */
  push(chunk: Uint8Array): Uint8Array[] {
    if (this.#failed)
      throw new SkeinError('FRAME_INVALID', 'received more data after an invalid frame');
    const payloads: Uint8Array[] = [];
    let bytes = chunk;
    while (bytes.byteLength > 0) {
      if (this.#held === 0 && bytes.byteLength >= LENGTH_BYTES) {
        const end = LENGTH_BYTES + this.#checked(readLength(bytes, 0));
        if (bytes.byteLength >= end) {
          payloads.push(bytes.subarray(LENGTH_BYTES, end));
          bytes = bytes.subarray(end);
          continue;
        }
      }
      const taken = Math.min(bytes.byteLength, this.#missing());
      this.#pieces.push(bytes.subarray(0, taken));
      this.#held += taken;
      bytes = bytes.subarray(taken);
      if (this.#held > LENGTH_BYTES && this.#missing() === 0) payloads.push(this.#take());
    }
    return payloads;
  }

  /** Returns the number of bytes needed to complete the length prefix or, after that, the frame. */
  #missing(): number {
    if (this.#held < LENGTH_BYTES) return LENGTH_BYTES - this.#held;
    if (this.#held === LENGTH_BYTES && this.#pieces.length > 1)
      this.#pieces = [joined(this.#pieces, LENGTH_BYTES)];
    return LENGTH_BYTES + this.#checked(readLength(this.#pieces[0]!, 0)) - this.#held;
  }

  #take(): Uint8Array {
    const frame = joined(this.#pieces, this.#held, this.#bufferFor(this.#held));
    this.#pieces = [];
    this.#held = 0;
    return frame.subarray(LENGTH_BYTES);
  }

  /**
   * Returns a buffer for reassembling a fragmented frame. One reusable buffer is enough, because
   * each `push` reassembles at most one frame. The other frames are views into the pushed chunk.
   */
  #bufferFor(length: number): Uint8Array {
    if (this.#buffer === undefined || length > REUSED_BYTES_MAX) return new Uint8Array(length);
    if (this.#buffer.byteLength < length) this.#buffer = new Uint8Array(REUSED_BYTES_MAX);
    return this.#buffer.subarray(0, length);
  }

  #checked(length: number): number {
    if (length > 0 && length <= this.#frameBytesMax) return length;
    this.#failed = true;
    this.#pieces = [];
    this.#held = 0;
    if (length === 0) throw new SkeinError('FRAME_INVALID', 'received an empty frame');
    throw new SkeinError(
      'FRAME_TOO_LARGE',
      `a frame of ${length} bytes exceeds the limit of ${this.#frameBytesMax}`,
      { length },
    );
  }
}

function joined(
  pieces: readonly Uint8Array[],
  length: number,
  whole: Uint8Array = new Uint8Array(length),
): Uint8Array {
  let offset = 0;
  for (const piece of pieces) {
    whole.set(piece, offset);
    offset += piece.byteLength;
  }
  return whole;
}

function writeLength(target: Uint8Array, offset: number, length: number): void {
  target[offset] = length >>> 24;
  target[offset + 1] = length >>> 16;
  target[offset + 2] = length >>> 8;
  target[offset + 3] = length;
}

export function readLength(source: Uint8Array, offset: number): number {
  return (
    source[offset]! * 0x1000000 +
    ((source[offset + 1]! << 16) | (source[offset + 2]! << 8) | source[offset + 3]!)
  );
}
