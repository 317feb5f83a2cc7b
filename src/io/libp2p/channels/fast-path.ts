/**
 * A fast path for small frames through the four layers of a connection: yamux, Noise, the
 * pre-shared key and TCP. Each layer is a stream with two buffers and event dispatch, which costs
 * more for a small frame than both ciphers. While all buffers are empty, nothing can be reordered,
 * so a frame is passed through all layers in one call, using their ciphers and windows. The bytes
 * on the wire are identical. Everything else takes the normal path: large or partial frames, frames
 * with flags, other streams, full sockets and closing connections.
 *
 * This relies on private fields of libp2p. If they are not as expected, the fast path is disabled.
 */
import type { Socket } from 'node:net';
import type { Stream, StreamMuxerFactory } from '@libp2p/interface';
import { readLength } from './frame.ts';
import { FAST_PATH_BYTES_MAX } from '../limits.ts';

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
    encrypt(plaintext: Uint8Array): { subarray(): Uint8Array };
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
 * Sends bytes on a stream, using the fast path if possible and `stream.send` otherwise. The stream
 * must have been opened by this node.
 */
export function sendOn(stream: Stream, bytes: Uint8Array): boolean {
  const path = pathOfStream.get(stream);
  return path?.send(stream as unknown as YamuxStream, bytes) === true || stream.send(bytes);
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
    const longWay = this.#tcp.onData.bind(this.#tcp);
    this.#tcp.onData = (bytes) => (this.#nothingWaitsIn() ? this.#receive(bytes) : longWay(bytes));
  }

  /** @returns False if the bytes must take the normal path. */
  send(stream: YamuxStream, bytes: Uint8Array): boolean {
    const { length } = bytes;
    // A frame that would exhaust the send window takes the normal path, so that yamux notices the
    // full window and waits for an update.
    if (length > FAST_PATH_BYTES_MAX || length >= stream.sendWindowCapacity) return false;
    if (stream.state !== ESTABLISHED || !writesAtOnce(stream) || !this.#nothingWaitsOut())
      return false;
    const frame = Buffer.allocUnsafe(FRAME_HEAD_BYTES + length);
    frame.writeUInt32BE(0, 0);
    frame.writeUInt32BE(stream.streamId, STREAM_ID_AT);
    frame.writeUInt32BE(length, LENGTH_AT);
    frame.set(bytes, FRAME_HEAD_BYTES);
    let sealed: Uint8Array;
    try {
      sealed = this.#noise.handshake.encrypt(frame).subarray();
    } catch (error) {
      // The Noise nonces are exhausted.
      this.#noise.abort(error as Error);
      return false;
    }
    stream.sendWindowCapacity -= length;
    const record = Buffer.allocUnsafe(RECORD_HEAD_BYTES + sealed.length);
    record.writeUInt16BE(sealed.length, 0);
    record.set(sealed, RECORD_HEAD_BYTES);
    this.#tcp.socket.write(this.#key.outboundXor.update(record, record));
    return true;
  }

  /**
   * Returns whether all outgoing buffers are empty. The socket then accepts a small record without
   * backpressure.
   */
  #nothingWaitsOut(): boolean {
    return (
      writesAtOnce(this.#noise) &&
      writesAtOnce(this.#key) &&
      writesAtOnce(this.#tcp) &&
      this.#tcp.socket.writableLength === 0
    );
  }

  #nothingWaitsIn(): boolean {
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
    while (at + RECORD_HEAD_BYTES <= bytes.length) {
      const start = at + RECORD_HEAD_BYTES;
      const end = start + ((bytes[at]! << 8) | bytes[at + 1]!);
      if (end > bytes.length || end - start <= TAG_BYTES || !this.#nothingWaitsIn()) break;
      let frames: Uint8Array;
      try {
        frames = this.#noise.handshake
          .decrypt(bytes.subarray(start, end), bytes.subarray(start, end - TAG_BYTES))
          .subarray();
      } catch (error) {
        return this.#noise.abort(error as Error);
      }
      if (!this.#deliver(frames)) this.#noise.onData(frames);
      at = end;
    }
    if (at < bytes.length) this.#key.onData(bytes.subarray(at));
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
