/** The sending end of one blob stream. It keeps each message until the peer has acknowledged it. */
import type { Duplex } from 'node:stream';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { BYTES_PER_KEY_MAX, IDLE_MS, STALL_MS, TICK_MS } from './limits.ts';
import { CHECK, LAST, PART, segmentHeader } from './segments.ts';
import { SendWindow } from './send-window.ts';

/** A request for an acknowledgement, with what was written since the previous one. */
interface Check {
  readonly bytes: number;
  readonly messages: number;
  readonly burstBytes: number;
  readonly sentAt: number;
}

export class StreamSender {
  readonly #clock: Clock;
  readonly #end: (failure?: string) => void;
  readonly #window = new SendWindow();
  #socket: Duplex | undefined;
  /** The unacknowledged messages. Writing continues at `#offset` of the one at index `#next`. */
  readonly held: Uint8Array[] = [];
  #next = 0;
  #offset = 0;
  heldBytes = 0;
  unwrittenBytes = 0;
  acknowledgedMessages = 0;
  acknowledgedBytes = 0;
  #bytesInFlight = 0;
  readonly #checks: Check[] = [];
  #unchecked = { bytes: 0, messages: 0 };
  #isFlushScheduled = false;
  #timer: Timer | undefined;
  #isIdle = true;
  /** Silence is counted in ticks, so that a pause of this process is not blamed on the stream. */
  #silentTicks = 0;

  /** @param end Called when the stream should be closed, because it has failed or reached a limit. */
  constructor(clock: Clock, end: (failure?: string) => void) {
    this.#clock = clock;
    this.#end = end;
  }

  send(message: Uint8Array): void {
    this.held.push(message);
    this.heldBytes += message.length;
    this.unwrittenBytes += message.length;
    if (this.#isIdle) this.#schedule();
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#clock.settle(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  /** Starts writing. Messages are held until then. */
  attach(socket: Duplex): void {
    this.#socket = socket;
    socket.on('data', (acknowledgements: Uint8Array) =>
      this.#acknowledged(acknowledgements.length),
    );
    // The first check measures the round trip of the empty link.
    this.#check(socket);
    this.#flush();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#socket = undefined;
  }

  #flush(): void {
    const socket = this.#socket;
    if (socket === undefined) return;
    const windowBytes = this.#window.bytes;
    // With two checks in a window, one half travels while the other is being acknowledged.
    const checkBytes = Math.ceil(windowBytes / 2);
    const earlierBytes = this.#bytesInFlight;
    socket.cork();
    for (;;) {
      if (this.#unchecked.bytes >= checkBytes)
        this.#check(socket, this.#bytesInFlight - earlierBytes);
      const bytesMax = Math.min(
        windowBytes - this.#bytesInFlight,
        checkBytes - this.#unchecked.bytes,
      );
      if (bytesMax <= 0 || this.#next === this.held.length) break;
      this.#writeSegment(socket, bytesMax);
    }
    socket.uncork();
  }

  #writeSegment(socket: Duplex, bytesMax: number): void {
    const message = this.held[this.#next]!;
    const bytes = message.subarray(this.#offset, this.#offset + bytesMax);
    this.#offset += bytes.length;
    const isLast = this.#offset === message.length;
    socket.write(segmentHeader(isLast ? LAST : PART, bytes.length));
    socket.write(bytes);
    this.unwrittenBytes -= bytes.length;
    this.#bytesInFlight += bytes.length;
    this.#unchecked.bytes += bytes.length;
    if (!isLast) return;
    this.#unchecked.messages++;
    this.#next++;
    this.#offset = 0;
  }

  #check(socket: Duplex, burstBytes = 0): void {
    socket.write(segmentHeader(CHECK, 0));
    this.#checks.push({ ...this.#unchecked, burstBytes, sentAt: this.#clock.now() });
    this.#unchecked = { bytes: 0, messages: 0 };
  }

  #acknowledged(count: number): void {
    if (this.#socket === undefined) return;
    if (count > this.#checks.length) return this.#end('the peer acknowledged more than was sent');
    this.#silentTicks = 0;
    for (const { bytes, messages, burstBytes, sentAt } of this.#checks.splice(0, count)) {
      for (const message of this.held.splice(0, messages)) this.heldBytes -= message.length;
      this.#next -= messages;
      this.acknowledgedMessages += messages;
      this.acknowledgedBytes += bytes;
      this.#bytesInFlight -= bytes;
      const roundTripMs = this.#clock.now() - sentAt;
      this.#window.adjust({
        bytes,
        roundTripMs,
        burstBytes,
        isBacklogged: this.unwrittenBytes > 0,
      });
    }
    if (this.acknowledgedBytes >= BYTES_PER_KEY_MAX) this.#end();
    else this.#flush();
  }

  #schedule(): void {
    this.#timer?.cancel();
    this.#isIdle = this.held.length === 0;
    this.#timer = this.#isIdle
      ? this.#clock.setTimer(IDLE_MS, () => this.#end())
      : this.#clock.setTimer(TICK_MS, () => this.#tick());
  }

  #tick(): void {
    if (this.held.length > 0) this.#silentTicks++;
    if (this.#silentTicks * TICK_MS >= STALL_MS) return this.#end('the peer did not respond');
    const hasUncheckedTail = this.#checks.length === 0 && this.#unchecked.messages > 0;
    if (this.#socket !== undefined && hasUncheckedTail) this.#check(this.#socket);
    this.#schedule();
  }
}
