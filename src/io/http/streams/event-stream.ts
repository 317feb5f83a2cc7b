/** Server-sent events: one bounded stream to one reader. */
import type { ServerResponse } from 'node:http';
import { paced } from '../../pace.ts';
import {
  SSE_BUFFER_BYTES_MAX,
  SSE_HEARTBEAT_MS,
  SSE_RETRY_MS,
  SSE_TOTAL_BYTES_MAX,
} from '../limits.ts';

/** A stream with less unsent than this is not worth counting all of them. */
const UNCOUNTED_BYTES = 256 * 1024;

/** Bytes that the system is handed in one step (`Slice`). */
const WRITTEN_PER_STEP = 128;

/** With less unsent than this the next event may be made. */
const UNDRAINED_BYTES = 256 * 1024;

type StreamEnd = 'ended' | 'gone' | 'slow';

export interface EventStreamInit {
  readonly response: ServerResponse;
  /** Called once when the stream is over, whoever ended it. */
  readonly onClose: (reason: StreamEnd) => void;
  /** @default SSE_HEARTBEAT_MS */
  readonly heartbeatMs?: number;
  /** @default SSE_BUFFER_BYTES_MAX */
  readonly bufferBytesMax?: number;
  /** Unsent bytes of all streams, this one included; over SSE_TOTAL_BYTES_MAX the one that grows is cut off. @default none counted */
  readonly totalUnsentBytes?: () => number;
}

/** Takes over the response: the head is sent at once, so that the reader knows it is connected. */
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

export class EventStream {
  readonly #init: EventStreamInit;
  readonly #response: ServerResponse;
  readonly #heartbeat: NodeJS.Timeout;
  #isOpen = true;
  #isWithinEvent = false;
  /** Bytes that were written, and how many of them the reader had taken at the last heartbeat. */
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

  /** @param id what a reader sends back as `Last-Event-ID` to go on after this event. */
  send(event: string, data: unknown, id?: number | string): void {
    this.#write(
      `${id === undefined ? '' : `id: ${id}\n`}event: ${event}\ndata: ${JSON.stringify(data)}\n\n`,
    );
  }

  /** Whole events, as text that is made already; resolves when there may be more. */
  async sendText(text: Buffer): Promise<void> {
    await paced(text.byteLength / WRITTEN_PER_STEP);
    this.#write(text);
    await this.drained();
  }

  /** One event whose data is long: piece by piece, as the reader takes them. */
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

  /** Ends it at once: the reader is too slow. */
  cut(): void {
    this.#close('slow');
  }

  /** Ends the stream after what was sent. */
  end(): void {
    this.#close('ended');
  }

  /** Resolves when the reader has taken all that was sent, at once if little is left of it, or when it is gone. */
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

  /** Bytes that the reader has not taken yet. */
  unsentBytes(): number {
    return this.#response.writableLength;
  }

  /** A reader that took nothing since the last time, though something waits for it, is given up. */
  #beat(): void {
    const taken = this.#given - this.unsentBytes();
    const isStuck = this.unsentBytes() > 0 && taken === this.#taken;
    this.#taken = taken;
    if (isStuck) this.#close('slow');
    else if (!this.#isWithinEvent) this.#write(': alive\n\n');
  }

  /** What comes at once (the past of a run, a whole run) may wait in memory, but not without bound. */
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
