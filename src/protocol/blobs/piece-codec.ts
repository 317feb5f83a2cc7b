/**
 * A message that carries a piece of a blob: a fixed header followed by raw or zstd-compressed
 * bytes. Unlike the other blob messages it is not CBOR, which would copy the payload once more on
 * each side.
 */
import { BLOB_PIECE_BYTES, MESSAGE_BYTES_MAX } from '../limits.ts';
import { invalid } from '../encoding/reader.ts';

export interface Piece {
  readonly type: 'piece';
  readonly id: number;
  /** The offset of this piece in the whole response, in uncompressed bytes. */
  readonly offset: number;
  /** The uncompressed size of the whole response, in bytes. */
  readonly total: number;
  /**
   * The payload, as a view into the message's buffer. Copy it to keep it beyond the current call.
   */
  readonly bytes: Uint8Array;
  /** The uncompressed size if `bytes` is compressed, otherwise null. */
  readonly rawBytes: number | null;
}

/** Marker bytes that cannot start a CBOR message: 0xff is the break code and 0xfe is reserved. */
const MARK = 0xff;
const MARK_COMPRESSED = 0xfe;
/** The header consists of the marker, ID, offset and total. */
const HEAD_BYTES = 1 + 8 + 4 + 4;
/** The header of a compressed piece also has the uncompressed size. */
const COMPRESSED_HEAD_BYTES = HEAD_BYTES + 4;

export function isPiece(message: Uint8Array): boolean {
  return message[0] === MARK || message[0] === MARK_COMPRESSED;
}

export function encodePiece({ id, offset, total, bytes, rawBytes }: Piece): Uint8Array {
  const headBytes = rawBytes === null ? HEAD_BYTES : COMPRESSED_HEAD_BYTES;
  const message = new Uint8Array(headBytes + bytes.byteLength);
  const view = new DataView(message.buffer);
  message[0] = rawBytes === null ? MARK : MARK_COMPRESSED;
  view.setFloat64(1, id);
  view.setUint32(9, offset);
  view.setUint32(13, total);
  if (rawBytes !== null) view.setUint32(HEAD_BYTES, rawBytes);
  message.set(bytes, headBytes);
  return message;
}

/** @throws SkeinError FRAME_INVALID */
export function decodePiece(message: Uint8Array): Piece {
  const isCompressed = message[0] === MARK_COMPRESSED;
  const headBytes = isCompressed ? COMPRESSED_HEAD_BYTES : HEAD_BYTES;
  if (message.byteLength < headBytes) throw invalid('the header of a blob piece is truncated');
  const view = new DataView(message.buffer, message.byteOffset, message.byteLength);
  const id = view.getFloat64(1);
  const offset = view.getUint32(9);
  const total = view.getUint32(13);
  const bytes = message.subarray(headBytes);
  const rawBytes = isCompressed ? view.getUint32(HEAD_BYTES) : null;
  if (!Number.isSafeInteger(id) || id < 0 || Object.is(id, -0))
    throw invalid('a blob piece has an invalid request ID');
  if (total > MESSAGE_BYTES_MAX)
    throw invalid(`a response of ${total} bytes exceeds the limit of ${MESSAGE_BYTES_MAX}`);
  if (bytes.byteLength > BLOB_PIECE_BYTES)
    throw invalid(`a piece of ${bytes.byteLength} bytes exceeds the limit of ${BLOB_PIECE_BYTES}`);
  if (rawBytes !== null && rawBytes > BLOB_PIECE_BYTES)
    throw invalid(
      `a compressed piece expands to ${rawBytes} bytes, which exceeds the limit of ${BLOB_PIECE_BYTES}`,
    );
  // Senders compress a piece only if that makes it smaller, so reject a compressed piece that is
  // not smaller than the original.
  if (rawBytes !== null && bytes.byteLength >= rawBytes)
    throw invalid(
      `a compressed piece of ${bytes.byteLength} bytes is not smaller than its original ${rawBytes} bytes`,
    );
  return { type: 'piece', id, offset, total, bytes, rawBytes };
}
