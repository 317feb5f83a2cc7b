/**
 * The receiving half of a channel, which is a stream opened by the peer. Its first frame is a hello
 * and the rest are messages. Invalid data ends the stream but never crashes the node.
 */
import type { Stream } from '@libp2p/interface';
import { messageStreamToDuplex } from '@libp2p/utils';
import { decode } from 'it-length-prefixed';
import { pipe } from 'it-pipe';
import { SkeinError, isSkeinError } from '../../../errors.ts';
import type { Channel } from '../../../ports/transport.ts';
import { FrameParser, readLength, splitPayload } from './frame.ts';
import { FRAME_BYTES_MAX, HELLO_BYTES_MAX, LENGTH_BYTES } from '../limits.ts';
import { receiveOn } from './fast-path.ts';

export interface InChannelSink {
  /**
   * @returns False to end the stream.
   * @throws SkeinError FRAME_INVALID.
   */
  hello(bytes: Uint8Array): boolean;
  message(bytes: Uint8Array): void;
  /** Reports FRAME_INVALID or FRAME_TOO_LARGE, after the stream has been aborted. */
  broken(error: SkeinError): void;
}

export function readChannel(channel: Channel, stream: Stream, sink: InChannelSink): void {
  const reader = new PayloadReader(stream, sink);
  if (channel === 'bulk') readBulk(stream, reader);
  else readHot(stream, reader, new FrameParser(FRAME_BYTES_MAX, channel === 'blob'));
}

function readHot(stream: Stream, reader: PayloadReader, parser: FrameParser): void {
  receiveOn(stream, (piece) => {
    if (reader.done) return;
    const payloads = reader.attempt(() => parser.push(piece));
    for (const payload of payloads ?? []) reader.payload(payload);
  });
}

function readBulk(stream: Stream, reader: PayloadReader): void {
  const options = {
    lengthDecoder: decodeLength,
    maxLengthLength: LENGTH_BYTES,
    maxDataLength: FRAME_BYTES_MAX,
  };
  const consume = async (payloads: AsyncIterable<{ subarray(): Uint8Array }>): Promise<void> => {
    for await (const payload of payloads) {
      reader.payload(payload.subarray());
      if (reader.done) return;
    }
  };
  pipe(messageStreamToDuplex(stream).source, (source) => decode(source, options), consume).catch(
    (error: Error) => {
      if (error.name === 'InvalidDataLengthError')
        reader.fail(
          new SkeinError(
            'FRAME_TOO_LARGE',
            `a frame exceeds the limit of ${FRAME_BYTES_MAX} bytes`,
          ),
        );
      else if (isSkeinError(error)) reader.fail(error);
      // Any other error means that the connection closed in the middle of a frame.
    },
  );
}

const decodeLength = Object.assign(
  (data: {
    readonly byteLength: number;
    subarray(start: number, end: number): Uint8Array;
  }): number => {
    if (data.byteLength < LENGTH_BYTES)
      throw new RangeError('the data is too short for a length prefix');
    return readLength(data.subarray(0, LENGTH_BYTES), 0);
  },
  { bytes: LENGTH_BYTES },
);

class PayloadReader {
  readonly #stream: Stream;
  readonly #sink: InChannelSink;
  #hasHello = false;
  done = false;

  constructor(stream: Stream, sink: InChannelSink) {
    this.#stream = stream;
    this.#sink = sink;
  }

  payload(payload: Uint8Array): void {
    if (this.done) return;
    const messages = this.attempt(() => splitPayload(payload));
    if (messages === undefined) return;
    if (!this.#hasHello) return this.#hello(messages);
    try {
      for (const message of messages) this.#sink.message(asUint8Array(message));
    } catch (error) {
      // An error from the message handler is a bug in this node, not bad input. Rethrow it in a
      // microtask, so that the stream's promise chain cannot swallow it.
      queueMicrotask(() => {
        throw error;
      });
    }
  }

  /** Runs a parsing step. On invalid input it aborts the stream and returns undefined. */
  attempt<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      this.fail(error);
      return undefined;
    }
  }

  fail(error: SkeinError): void {
    if (this.done) return;
    this.done = true;
    this.#stream.abort(error);
    this.#sink.broken(error);
  }

  #hello(messages: readonly Uint8Array[]): void {
    const [hello] = messages;
    if (hello === undefined || messages.length !== 1 || hello.byteLength > HELLO_BYTES_MAX) {
      return this.fail(new SkeinError('FRAME_INVALID', 'the first frame is not a hello message'));
    }
    const isAccepted = this.attempt(() => this.#sink.hello(hello));
    if (isAccepted === undefined) return;
    this.#hasHello = isAccepted;
    this.done = !isAccepted;
  }
}

/**
 * Converts a Buffer to a plain Uint8Array, because their `slice` and equality behave differently.
 */
function asUint8Array(bytes: Uint8Array): Uint8Array {
  return bytes.constructor === Uint8Array
    ? bytes
    : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
