/** A stream of server-sent events to one client, with a bounded buffer. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { FastifyReply } from 'fastify';
import { SkeinError } from '../../errors.ts';
import { paced } from '../../io/pace.ts';
import {
  SSE_BUFFER_BYTES_MAX,
  SSE_HEARTBEAT_MS,
  SSE_RETRY_MS,
  SSE_STREAMS_MAX,
  SSE_TOTAL_BYTES_MAX,
} from '../limits.ts';

/**
 * The limit on all streams together (`SSE_TOTAL_BYTES_MAX`) is checked only if this stream has more
 * than this many unsent bytes.
 */
const UNCOUNTED_BYTES = 256 * 1024;

/**
 * Writing this many bytes costs one step of the work budget for an event loop turn (see `paced`).
 */
const WRITTEN_PER_STEP = 128;

/** The backpressure threshold: `drained` waits only if more than this many bytes are unsent. */
const UNDRAINED_BYTES = 256 * 1024;

type StreamEnd = 'ended' | 'gone' | 'slow';

export interface EventStreamInit {
  readonly response: ServerResponse;
  /** Called once when the stream closes, for any reason. */
  readonly onClose: (reason: StreamEnd) => void;
  /** @default SSE_HEARTBEAT_MS */
  readonly heartbeatMs?: number;
  /** @default SSE_BUFFER_BYTES_MAX */
  readonly bufferBytesMax?: number;
  /**
   * Returns the unsent bytes of all streams, including this one. Above SSE_TOTAL_BYTES_MAX, the
   * stream that is growing is disconnected.
   * @default no total limit
   */
  readonly totalUnsentBytes?: () => number;
}

/**
 * Takes over the response and sends the headers at once, so that the client sees that it is
 * connected.
 */
export function openEventStream(init: EventStreamInit): EventStream {
  const { response } = init;
  response.writeHead(200, {
    'content-type': 'text/event-stream; charset=utf-8',
    'cache-control': 'no-store',
    'x-accel-buffering': 'no',
    'x-content-type-options': 'nosniff',
  });
  return new EventStream(init);
}

/**
 * Answers a request with a stream, which stays in `streams` until it closes.
 * @throws SkeinError LIMIT_EXCEEDED
 */
export function addEventStream(
  streams: Set<EventStream>,
  reply: FastifyReply,
  onClose: () => void,
): EventStream {
  if (streams.size >= SSE_STREAMS_MAX)
    throw new SkeinError(
      'LIMIT_EXCEEDED',
      `This node already has the maximum of ${SSE_STREAMS_MAX} open event streams`,
    );
  reply.hijack();
  const stream = openEventStream({
    response: reply.raw,
    totalUnsentBytes: () => [...streams].reduce((sum, other) => sum + other.unsentBytes(), 0),
    onClose: () => {
      streams.delete(stream);
      onClose();
    },
  });
  streams.add(stream);
  return stream;
}

export class EventStream {
  readonly #init: EventStreamInit;
  readonly #response: ServerResponse;
  readonly #heartbeat: NodeJS.Timeout;
  #isOpen = true;
  #isWithinEvent = false;
  /**
   * `#given` counts the bytes written so far. `#taken` counts those that the client had read by the
   * last heartbeat.
   */
  #given = 0;
  #taken = 0;

  constructor(init: EventStreamInit) {
    this.#init = init;
    this.#response = init.response;
    this.#heartbeat = setInterval(() => this.#beat(), init.heartbeatMs ?? SSE_HEARTBEAT_MS);
    this.#heartbeat.unref();
    this.#response.on('close', () => this.#close('gone'));
    this.#response.on('error', () => this.#close('gone'));
    this.#write(`retry: ${SSE_RETRY_MS}\n\n`);
    if (this.#response.req?.method === 'HEAD') setImmediate(() => this.#close('ended'));
  }

  get request(): IncomingMessage {
    return this.#response.req;
  }

  /** @param id The value that a client sends as `Last-Event-ID` to resume after this event. */
  send(event: string, data: unknown, id?: number | string): void {
    this.#write(
      `${id === undefined ? '' : `id: ${id}\n`}event: ${event}\ndata: ${JSON.stringify(data)}\n\n`,
    );
  }

  /** Sends complete, already serialised events. Resolves when the stream can take more. */
  async sendText(text: Buffer): Promise<void> {
    await paced(text.byteLength / WRITTEN_PER_STEP);
    this.#write(text);
    await this.drained();
  }

  /** Sends one large event in pieces, with backpressure. */
  async sendPieces(event: string, data: readonly Buffer[]): Promise<void> {
    this.#isWithinEvent = true;
    this.#write(`event: ${event}\ndata: `);
    for (const piece of data) {
      await this.sendText(piece);
      if (!this.#isOpen) return;
    }
    this.#write('\n\n');
    this.#isWithinEvent = false;
  }

  /** Disconnects a client that is too slow. */
  cut(): void {
    this.#close('slow');
  }

  /** Ends the stream after the buffered data has been sent. */
  end(): void {
    this.#close('ended');
  }

  /**
   * Resolves when the buffer has drained or the client has disconnected. It resolves immediately if
   * at most `UNDRAINED_BYTES` are buffered.
   */
  async drained(): Promise<void> {
    const response = this.#response;
    if (response.writableLength <= UNDRAINED_BYTES || response.destroyed) return;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        response.off('drain', done).off('close', done);
        resolve();
      };
      response.on('drain', done).on('close', done);
    });
  }

  /** Returns the number of buffered bytes that the client has not read yet. */
  unsentBytes(): number {
    return this.#response.writableLength;
  }

  /**
   * Sends a heartbeat. If data is pending and the client has read nothing since the previous
   * heartbeat, it disconnects the client instead.
   */
  #beat(): void {
    const taken = this.#given - this.unsentBytes();
    const isStuck = this.unsentBytes() > 0 && taken === this.#taken;
    this.#taken = taken;
    if (isStuck) this.#close('slow');
    else if (!this.#isWithinEvent) this.#write(': alive\n\n');
  }

  /**
   * Writes to the response buffer, which absorbs bursts such as the replay of a run's history. The
   * client is disconnected if the buffer exceeds its own limit or the limit for all streams.
   */
  #write(text: string | Buffer): void {
    if (!this.#isOpen) return;
    this.#given += Buffer.byteLength(text);
    this.#response.write(text);
    const { bufferBytesMax = SSE_BUFFER_BYTES_MAX, totalUnsentBytes } = this.#init;
    const unsent = this.unsentBytes();
    const isOverTotal = (): boolean =>
      unsent > UNCOUNTED_BYTES && (totalUnsentBytes?.() ?? 0) > SSE_TOTAL_BYTES_MAX;
    if (unsent > bufferBytesMax || isOverTotal()) this.#close('slow');
  }

  #close(reason: StreamEnd): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    clearInterval(this.#heartbeat);
    if (reason === 'ended') this.#response.end();
    else this.#response.destroy();
    this.#init.onClose(reason);
  }
}
