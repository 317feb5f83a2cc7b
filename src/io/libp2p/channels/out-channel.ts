/**
 * The sending half of a channel: a stream opened by this node, which carries our hello and then our
 * messages. Messages queued in one event loop turn are sent as one frame.
 */
import type { Stream } from '@libp2p/interface';
import { messageStreamToDuplex } from '@libp2p/utils';
import { pipe } from 'it-pipe';
import type { Channel } from '../../../ports/transport.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { backoffMs } from '../backoff.ts';
import { encodeFrame } from './frame.ts';
import { QUEUE_BYTES_MAX, STREAM_REOPEN_MS, WRITE_BYTES, WRITE_SLACK_BYTES } from '../limits.ts';
import { SendQueue } from './send-queue.ts';
import { sendFast } from './fast-path.ts';

export interface OutChannelInit {
  readonly channel: Channel;
  readonly clock: Clock;
  /** The encoded hello, which is sent as the first frame. */
  readonly hello: Uint8Array;
  readonly openStream: () => Promise<Stream>;
  /** Called when the hello has been written to the stream. */
  readonly opened: () => void;
  /** Called if the peer does not support this protocol. */
  readonly unsupported: (error: Error) => void;
}

export abstract class OutChannel {
  protected readonly queue: SendQueue;
  protected stream: Stream | undefined;
  /** The remainder of the frame that is being written. */
  protected unwritten: Uint8Array = nothing;
  readonly #init: OutChannelInit;
  #state: 'idle' | 'opening' | 'open' | 'closed' = 'idle';
  #failures = 0;
  #reopen: Timer | undefined;
  #isFlushScheduled = false;

  constructor(init: OutChannelInit) {
    this.#init = init;
    this.queue = new SendQueue(QUEUE_BYTES_MAX[init.channel]);
  }

  /** The number of bytes that have not been sent yet. */
  get queuedBytes(): number {
    return this.queue.bytes + this.unwritten.byteLength + (this.stream?.writeBufferLength ?? 0);
  }

  /**
   * @returns False if the message was dropped because the queue is full or the channel is closed.
   */
  send(message: Uint8Array): boolean {
    if (this.#state === 'closed' || !this.queue.push(message)) return false;
    if (this.#state !== 'open') this.open();
    else if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true;
      this.#init.clock.settle(this.#flushNow);
    }
    return true;
  }

  /**
   * Starts opening the stream (idle → opening). It does nothing in other states or while a reopen
   * is scheduled.
   */
  open(): void {
    if (this.#state !== 'idle' || this.#reopen !== undefined) return;
    this.#state = 'opening';
    this.#init.openStream().then(
      (stream) => this.#opened(stream),
      (error: Error) => this.#lost(error),
    );
  }

  /** Flushes as much as possible, and then closes the channel permanently (any state → closed). */
  close(): void {
    if (this.#state === 'closed') return;
    if (this.#state === 'open') this.flush();
    this.#state = 'closed';
    this.#reopen?.cancel();
    this.queue.clear();
    this.unwritten = nothing;
    this.ended();
  }

  /** Returns the next piece to write, or undefined if nothing is queued. */
  protected nextPiece(): Uint8Array | undefined {
    const frame = this.unwritten.byteLength > 0 ? this.unwritten : this.queue.takeFrame();
    if (frame === undefined) return undefined;
    const isLast = frame.byteLength <= WRITE_BYTES + WRITE_SLACK_BYTES;
    this.unwritten = isLast ? nothing : frame.subarray(WRITE_BYTES);
    return isLast ? frame : frame.subarray(0, WRITE_BYTES);
  }

  /** Writes queued messages until the stream applies backpressure. */
  protected abstract flush(): void;

  /** Resolves in the next event loop turn. */
  protected nextTurn(): Promise<void> {
    return new Promise((resolve) => void this.#init.clock.setTimer(0, resolve));
  }

  /** Starts writing to a newly opened stream, beginning with the hello. */
  protected abstract begin(stream: Stream, hello: Uint8Array): void;
  protected abstract ended(): void;

  readonly #flushNow = (): void => {
    this.#isFlushScheduled = false;
    if (this.#state === 'open') this.flush();
  };

  /** Starts writing to a newly opened stream (opening → open). */
  #opened(stream: Stream): void {
    if (this.#state === 'closed') return stream.abort(new Error('the channel is closed'));
    stream.addEventListener('close', () => this.#lost(undefined));
    if (stream.status !== 'open') return this.#lost(undefined);
    this.#state = 'open';
    this.#failures = 0;
    this.stream = stream;
    this.begin(stream, encodeFrame([this.#init.hello]));
    this.#init.opened();
    this.#flushNow();
  }

  /**
   * Handles a stream that closed or failed to open (opening or open → idle). The stream is reopened
   * after a delay, because the connection may still be alive.
   */
  #lost(error: Error | undefined): void {
    if (this.#state === 'closed' || this.#state === 'idle') return;
    this.#state = 'idle';
    this.stream = undefined;
    // Discard the rest of a partly written frame, because it cannot be continued on a new stream.
    this.unwritten = nothing;
    this.ended();
    if (error?.name === 'UnsupportedProtocolError') return this.#init.unsupported(error);
    const waitMs = Math.max(
      STREAM_REOPEN_MS,
      this.#failures === 0 ? 0 : backoffMs(this.#failures, Math.random()),
    );
    this.#failures++;
    this.#reopen = this.#init.clock.setTimer(waitMs, () => {
      this.#reopen = undefined;
      this.open();
    });
  }
}

const nothing = new Uint8Array(0);

/**
 * A channel for small, latency-sensitive messages. It writes directly to the stream, and resumes on
 * `drain` when the stream was full.
 */
export class HotOutChannel extends OutChannel {
  #blocked = false;

  protected begin(stream: Stream, hello: Uint8Array): void {
    this.#blocked = false;
    stream.addEventListener('drain', () => {
      if (this.stream !== stream) return;
      this.#blocked = false;
      this.flush();
    });
    this.#write(stream, hello);
  }

  protected flush(): void {
    const stream = this.stream;
    if (stream === undefined) return;
    while (!this.#blocked) {
      const piece = this.nextPiece();
      if (piece === undefined) return;
      this.#write(stream, piece);
    }
  }

  protected ended(): void {
    this.#blocked = false;
  }

  #write(stream: Stream, bytes: Uint8Array): void {
    try {
      this.#blocked = !sendFast(stream, bytes) && !stream.send(bytes);
    } catch {
      // The stream is closing, and its close event handles recovery. This piece is lost.
      this.#blocked = true;
    }
  }
}

/**
 * A channel for large messages. Pieces that cannot take the fast path are piped with backpressure.
 * It writes one piece per event loop turn. All data is encrypted twice (Noise and the cluster key),
 * so writing a whole stream window in one turn would block both nodes for several heartbeats.
 */
export class BulkOutChannel extends OutChannel {
  #wake: (() => void) | undefined;

  protected begin(stream: Stream, hello: Uint8Array): void {
    pipe(this.#frames(stream, hello), messageStreamToDuplex(stream).sink).catch((error: Error) =>
      stream.abort(error),
    );
  }

  protected flush(): void {
    this.#wake?.();
  }

  protected ended(): void {
    this.#wake?.();
  }

  async *#frames(stream: Stream, hello: Uint8Array): AsyncGenerator<Uint8Array> {
    yield hello;
    while (this.stream === stream && stream.status === 'open') {
      const piece = this.nextPiece();
      if (piece !== undefined) {
        if (!sendFast(stream, piece)) yield piece;
        await this.nextTurn();
      } else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}
