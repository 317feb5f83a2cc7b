/**
 * A fast path through the four layers of a connection: yamux, Noise, the pre-shared key and TCP.
 * Each layer is a stream with two buffers and event dispatch, which costs more for a small frame
 * than both ciphers. While all buffers are empty, nothing can be reordered, so a frame is passed
 * through all layers in one call, using their ciphers and windows. The bytes on the wire are
 * identical. Everything else takes the normal path: records that span socket reads, frames with
 * flags, other streams, full sockets and closing connections. The bulk channel only sends this way.
 *
 * This relies on private fields of libp2p. If they are not as expected, the fast path is disabled.
 */
import type { Socket } from 'node:net';
import type { Stream, StreamMuxerFactory } from '@libp2p/interface';
import type { Uint8ArrayList } from 'uint8arraylist';
import { readLength } from './frame.ts';
import { FAST_PATH_BYTES_MAX } from '../limits.ts';
import { noteReceived } from '../liveness.ts';

/** A Noise record has a length prefix and a trailing authentication tag. */
const RECORD_HEAD_BYTES = 2;
const TAG_BYTES = 16;
/**
 * A yamux header holds the version, type and flags (all 0 for plain data), then the stream ID and
 * the length.
 */
const FRAME_HEAD_BYTES = 12;
const STREAM_ID_AT = 4;
const LENGTH_AT = 8;
/** The value of yamux's `StreamState.Established`. In this state, data frames need no flags. */
const ESTABLISHED = 3;

interface Sized {
  readonly byteLength: number;
}

interface Layer {
  readonly readStatus: string;
  readonly writeStatus: string;
  readonly readBuffer: Sized;
  readonly writeBuffer: Sized;
  readonly writableNeedsDrain: boolean;
  readonly sendingData: boolean;
  /** Accepts data from the layer below. */
  onData(bytes: Uint8Array): void;
  abort(error: Error): void;
}

interface KeyCipher {
  update(bytes: Uint8Array, target: Uint8Array): Uint8Array;
}

interface TcpLayer extends Layer {
  readonly socket: Socket;
}

interface KeyLayer extends Layer {
  readonly maConn: TcpLayer;
  readonly inboundXor: KeyCipher;
  readonly outboundXor: KeyCipher;
}

interface NoiseLayer extends Layer {
  readonly stream: KeyLayer;
  readonly decoder: { readonly buffer: Sized };
  readonly handshake: {
    encrypt(plaintext: Uint8Array): Uint8Array | Uint8ArrayList;
    decrypt(ciphertext: Uint8Array, target: Uint8Array): { subarray(): Uint8Array };
  };
}

interface YamuxStream extends Layer {
  readonly streamId: number;
  readonly state: number;
  sendWindowCapacity: number;
  recvWindowCapacity: number;
  sendWindowUpdate(): void;
}

interface Muxer {
  readonly streams: readonly YamuxStream[];
  readonly decoder: { readonly buffer: Sized };
}

/** The yamux frame that is being encrypted. Encryption is synchronous, so connections share it. */
const scratch = Buffer.alloc(FRAME_HEAD_BYTES + FAST_PATH_BYTES_MAX);
const pathOfStream = new WeakMap<object, FastPath>();
const receiverOfStream = new WeakMap<object, (bytes: Uint8Array) => void>();

/** Adds the fast path to each connection of this muxer. */
export function withFastPath(factory: StreamMuxerFactory): StreamMuxerFactory {
  return {
    protocol: factory.protocol,
    createStreamMuxer(connection) {
      const muxer = factory.createStreamMuxer(connection);
      if (!isNoiseLayer(connection) || !isMuxer(muxer)) return muxer;
      const path = new FastPath(connection, muxer);
      const createStream = muxer.createStream.bind(muxer);
      muxer.createStream = async (options) => {
        const stream = await createStream(options);
        if (isYamuxStream(stream)) pathOfStream.set(stream, path);
        return stream;
      };
      return muxer;
    },
  };
}

/**
 * Sends bytes through the fast path, on a stream that this node has opened.
 * @returns False if nothing was sent, and the bytes must take the normal path.
 */
export function sendFast(stream: Stream, bytes: Uint8Array): boolean {
  return pathOfStream.get(stream)?.send(stream as unknown as YamuxStream, bytes) === true;
}

/** Calls `receive` with all data of a stream, in order, from both the fast and the normal path. */
export function receiveOn(stream: Stream, receive: (bytes: Uint8Array) => void): void {
  if (isYamuxStream(stream)) receiverOfStream.set(stream, receive);
  stream.addEventListener('message', ({ data }) => {
    for (const piece of data instanceof Uint8Array ? [data] : data) receive(piece);
  });
}

class FastPath {
  readonly #muxer: Muxer;
  readonly #noise: NoiseLayer;
  readonly #key: KeyLayer;
  readonly #tcp: TcpLayer;

  constructor(noise: NoiseLayer, muxer: Muxer) {
    this.#muxer = muxer;
    this.#noise = noise;
    this.#key = noise.stream;
    this.#tcp = noise.stream.maConn;
    const normalPath = this.#tcp.onData.bind(this.#tcp);
    this.#tcp.onData = (bytes) =>
      this.#areReadBuffersEmpty() ? this.#receive(bytes) : normalPath(bytes);
  }

  /** @returns False if the bytes must take the normal path. */
  send(stream: YamuxStream, bytes: Uint8Array): boolean {
    const { length } = bytes;
    // A frame that would exhaust the send window takes the normal path, so that yamux notices the
    // full window and waits for an update.
    if (length > FAST_PATH_BYTES_MAX || length >= stream.sendWindowCapacity) return false;
    if (stream.state !== ESTABLISHED || !writesAtOnce(stream) || !this.#areWriteBuffersEmpty())
      return false;
    scratch.writeUInt32BE(stream.streamId, STREAM_ID_AT);
    scratch.writeUInt32BE(length, LENGTH_AT);
    scratch.set(bytes, FRAME_HEAD_BYTES);
    let sealed: Uint8Array | Uint8ArrayList;
    try {
      sealed = this.#noise.handshake.encrypt(scratch.subarray(0, FRAME_HEAD_BYTES + length));
    } catch (error) {
      // The Noise nonces are exhausted.
      this.#noise.abort(error as Error);
      return false;
    }
    stream.sendWindowCapacity -= length;
    const record = Buffer.allocUnsafe(RECORD_HEAD_BYTES + sealed.length);
    record.writeUInt16BE(sealed.length, 0);
    let at = RECORD_HEAD_BYTES;
    for (const piece of sealed instanceof Uint8Array ? [sealed] : sealed) {
      record.set(piece, at);
      at += piece.length;
    }
    this.#tcp.socket.write(this.#key.outboundXor.update(record, record));
    return true;
  }

  /**
   * Returns whether all outgoing buffers are empty. The normal path would then also write the
   * record to the socket at once.
   */
  #areWriteBuffersEmpty(): boolean {
    return (
      writesAtOnce(this.#noise) &&
      writesAtOnce(this.#key) &&
      writesAtOnce(this.#tcp) &&
      this.#tcp.socket.writableLength === 0
    );
  }

  #areReadBuffersEmpty(): boolean {
    return (
      readsAtOnce(this.#tcp) &&
      readsAtOnce(this.#key) &&
      readsAtOnce(this.#noise) &&
      this.#noise.decoder.buffer.byteLength === 0
    );
  }

  /** @param read Data from the socket. Its memory is not shared, so it is decrypted in place. */
  #receive(read: Uint8Array): void {
    const bytes = new Uint8Array(read.buffer, read.byteOffset, read.length);
    this.#key.inboundXor.update(bytes, bytes);
    let at = 0;
    while (at + RECORD_HEAD_BYTES <= bytes.length && this.#areReadBuffersEmpty()) {
      const length = (bytes[at]! << 8) | bytes[at + 1]!;
      const end = at + RECORD_HEAD_BYTES + length;
      if (length <= TAG_BYTES || end > bytes.length) break;
      this.#decrypt(bytes, at, end);
      at = end;
    }
    if (at < bytes.length) this.#key.onData(bytes.subarray(at));
  }

  /** Decrypts the record from `at` to `end` and passes it on, or closes the connection. */
  #decrypt(bytes: Uint8Array, at: number, end: number): void {
    const start = at + RECORD_HEAD_BYTES;
    let frames: Uint8Array;
    try {
      frames = this.#noise.handshake
        .decrypt(bytes.subarray(start, end), bytes.subarray(start, end - TAG_BYTES))
        .subarray();
    } catch (error) {
      return this.#noise.abort(error as Error);
    }
    if (this.#deliver(frames)) noteReceived(this.#noise);
    else this.#noise.onData(frames);
  }

  /**
   * Delivers decrypted bytes directly to a stream's receiver, bypassing yamux. Returns false
   * without delivering unless the bytes are exactly one data frame, have no flags and fit the
   * stream's receive window.
   */
  #deliver(bytes: Uint8Array): boolean {
    const length = bytes.length - FRAME_HEAD_BYTES;
    if (length <= 0 || this.#muxer.decoder.buffer.byteLength > 0) return false;
    if (readLength(bytes, 0) !== 0 || readLength(bytes, LENGTH_AT) !== length) return false;
    const id = readLength(bytes, STREAM_ID_AT);
    const stream = this.#muxer.streams.find(({ streamId }) => streamId === id);
    const receive = stream && receiverOfStream.get(stream);
    if (stream === undefined || receive === undefined || !readsAtOnce(stream)) return false;
    // A frame that exceeds the receive window takes the normal path, where yamux closes the
    // connection. A failed window update also closes the connection.
    if (length > stream.recvWindowCapacity) return false;
    stream.recvWindowCapacity -= length;
    try {
      stream.sendWindowUpdate();
    } catch (error) {
      this.#noise.abort(error as Error);
    }
    receive(bytes.subarray(FRAME_HEAD_BYTES));
    return true;
  }
}

function readsAtOnce(layer: Layer): boolean {
  return layer.readStatus === 'readable' && layer.readBuffer.byteLength === 0;
}

function writesAtOnce(layer: Layer): boolean {
  return (
    layer.writeStatus === 'writable' &&
    layer.writeBuffer.byteLength === 0 &&
    !layer.writableNeedsDrain &&
    !layer.sendingData
  );
}

// ── Checks of libp2p's private fields ──

/**
 * @param types The expected `typeof` of each field, by paths such as `decoder.buffer.byteLength`.
 */
function hasFields(value: unknown, types: Readonly<Record<string, string>>): boolean {
  return Object.entries(types).every(([path, type]) => {
    const field = path
      .split('.')
      .reduce((inner, name) => (inner as Record<string, unknown> | undefined)?.[name], value);
    return typeof field === type;
  });
}

function isLayer(value: unknown, more: Readonly<Record<string, string>>): boolean {
  return hasFields(value, {
    readStatus: 'string',
    writeStatus: 'string',
    'readBuffer.byteLength': 'number',
    'writeBuffer.byteLength': 'number',
    writableNeedsDrain: 'boolean',
    sendingData: 'boolean',
    onData: 'function',
    ...more,
  });
}

function isNoiseLayer(value: unknown): value is NoiseLayer {
  const key = (value as Partial<NoiseLayer>).stream;
  return (
    isLayer(value, {
      'decoder.buffer.byteLength': 'number',
      'handshake.encrypt': 'function',
      'handshake.decrypt': 'function',
    }) &&
    isLayer(key, { 'inboundXor.update': 'function', 'outboundXor.update': 'function' }) &&
    isLayer(key?.maConn, { 'socket.writableLength': 'number' })
  );
}

function isMuxer(value: unknown): value is Muxer {
  return hasFields(value, { 'streams.length': 'number', 'decoder.buffer.byteLength': 'number' });
}

function isYamuxStream(value: unknown): boolean {
  return isLayer(value, {
    streamId: 'number',
    state: 'number',
    sendWindowCapacity: 'number',
    recvWindowCapacity: 'number',
    sendWindowUpdate: 'function',
  });
}
