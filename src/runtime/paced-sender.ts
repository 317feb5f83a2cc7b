/**
 * Sends large payloads on the work channel with back-pressure. A payload is a sequence of messages,
 * and the next one is queued only while the peer's send queue is below a limit (the window). The
 * queue therefore never overflows. Keepalives and results bypass the pacing, and wait behind at
 * most one window of data. See src/runtime/DESIGN.md.
 */
import { backoffMs } from '../core/lib/backoff.ts';
import type { NodeId } from '../core/lib/ids.ts';
import { mutant } from '../core/lib/mutants.ts';
import type { Timer } from '../ports/clock.ts';
import type { WorkMessage } from '../protocol/messages.ts';
import type { NodePorts, NodeRuntimeInit } from './init.ts';

/** The payload size of one message of a transfer. */
export const SLICE_BYTES = 64 * 1024;
/** The next message is queued only while the peer's queue is smaller than this. */
const WINDOW_BYTES = 2 * SLICE_BYTES;
/**
 * The maximum send window. The window grows while the link empties it between event loop turns, so
 * that a busy node can still saturate a fast link.
 */
const WINDOW_BYTES_MAX = 8 * SLICE_BYTES;
/**
 * The maximum number of multi-message transfers on one link at a time. The receiver buffers an
 * incomplete payload for each.
 */
const INTERLEAVED_MAX = 4;
/**
 * The minimum and maximum intervals for polling a full send queue. The interval doubles while the
 * link accepts nothing.
 */
const POLL_MS_MIN = 1;
const POLL_MS_MAX = 32;
/** The slowest link that timeouts allow for: 0.8 Mbit/s. */
const SLOW_LINK_BYTES_PER_MS = 100;

/** The time that the slowest supported link needs for this many bytes. */
export function slowLinkMs(bytes: number): number {
  return bytes / SLOW_LINK_BYTES_PER_MS;
}

/** Returns the number of messages needed for a payload. An empty payload needs one. */
export function sliceCount(bytes: Uint8Array): number {
  return Math.max(1, Math.ceil(bytes.length / SLICE_BYTES));
}

export function sliceOf(bytes: Uint8Array, part: number): Uint8Array {
  return bytes.subarray(part * SLICE_BYTES, (part + 1) * SLICE_BYTES);
}

export interface Payload {
  readonly parts: number;
  /**
   * Builds message number `part` just before it is sent. Returns undefined if the message is no
   * longer needed.
   */
  message(part: number): WorkMessage | undefined;
  /** Called once, when the last message is queued or the transfer fails. This may happen before `send` returns. */
  ended?(isSent: boolean): void;
}

export interface Transfer {
  /**
   * `lost` means that the transfer was cancelled, a message was rejected, or the connection has
   * closed since it started.
   */
  readonly state: 'sending' | 'sent' | 'lost';
  readonly parts: number;
  readonly partsSent: number;
  /**
   * When the transfer last advanced, in monotonic ms. Until it is fully sent, progress of any
   * transfer on the same link counts.
   */
  readonly progressAt: number;
  cancel(): void;
}

/** The transfers over one connection. */
interface Link {
  /** Transfers being sent round-robin, one message at a time. */
  readonly active: Set<Outgoing>;
  /** Multi-message transfers waiting for one of the `INTERLEAVED_MAX` slots. */
  readonly waiting: Set<Outgoing>;
  interleaved: number;
  progressAt: number;
  /** The number of polls since a part was last sent. */
  polls: number;
  windowBytes: number;
  timer: Timer | undefined;
  isPumping: boolean;
  isClosed: boolean;
}

class Outgoing implements Transfer {
  readonly parts: number;
  partsSent = 0;
  /**
   * The payload, which is cleared when the transfer ends to free its memory. Callers may keep the
   * transfer object for much longer.
   */
  payload: Payload | undefined;
  readonly #link: Link;
  #sentAt: number | undefined;

  constructor(link: Link, payload: Payload) {
    this.#link = link;
    this.payload = payload;
    this.parts = payload.parts;
  }

  get state(): Transfer['state'] {
    if (this.payload !== undefined) return 'sending';
    return this.#sentAt === undefined || this.#link.isClosed ? 'lost' : 'sent';
  }

  get progressAt(): number {
    return this.#sentAt ?? this.#link.progressAt;
  }

  cancel(): void {
    this.end(false);
  }

  end(isSent: boolean): void {
    const { payload } = this;
    if (payload === undefined) return;
    this.payload = undefined;
    const link = this.#link;
    if (isSent) this.#sentAt = link.progressAt;
    link.waiting.delete(this);
    if (link.active.delete(this) && this.parts > 1) link.interleaved -= 1;
    payload.ended?.(isSent);
  }
}

/** The part of `NodeContext` that the sender uses. */
interface SenderContext {
  readonly init: NodeRuntimeInit;
  readonly ports: NodePorts;
  readonly largeMessages: { isSending(to: NodeId): boolean };
  now(): number;
  isConnected(node: NodeId): boolean;
  after(delayMs: number, callback: () => void): Timer;
  sendWork(to: NodeId, message: WorkMessage): boolean;
}

export class PacedSender {
  readonly #context: SenderContext;
  readonly #links = new Map<NodeId, Link>();

  constructor(context: SenderContext) {
    this.#context = context;
  }

  /**
   * Starts a transfer, immediately queueing what fits in the window. Single-message payloads are
   * sent in call order.
   */
  send(to: NodeId, payload: Payload): Transfer {
    const link = this.#linkTo(to);
    if (link.active.size + link.waiting.size === 0) link.progressAt = this.#context.now();
    const transfer = new Outgoing(link, payload);
    (payload.parts > 1 ? link.waiting : link.active).add(transfer);
    if (link.timer === undefined) this.#pump(to, link);
    if (!this.#context.isConnected(to)) this.peerDown(to);
    return transfer;
  }

  /**
   * Whether the peer's send queue is well above the pacing window, or a large message is on its
   * way. Callers should not resend then, because that would only add to the backlog.
   */
  isCongested(to: NodeId): boolean {
    const { ports, largeMessages } = this.#context;
    return ports.transport.queued(to, 'work') > 2 * WINDOW_BYTES || largeMessages.isSending(to);
  }

  /**
   * Fails a disconnected peer's transfers. Messages in flight are lost, so they cannot continue on
   * the next connection.
   */
  peerDown(peer: NodeId): void {
    const link = this.#links.get(peer);
    if (link === undefined) return;
    this.#links.delete(peer);
    link.isClosed = true;
    link.timer?.cancel();
    for (const transfer of [...link.active, ...link.waiting]) transfer.cancel();
  }

  #linkTo(to: NodeId): Link {
    const link = this.#links.get(to) ?? {
      active: new Set(),
      waiting: new Set(),
      interleaved: 0,
      progressAt: 0,
      polls: 0,
      windowBytes: WINDOW_BYTES,
      timer: undefined,
      isPumping: false,
      isClosed: false,
    };
    this.#links.set(to, link);
    return link;
  }

  #pump(to: NodeId, link: Link): void {
    if (link.isPumping) return;
    link.isPumping = true;
    let next = nextOf(link);
    for (; next !== undefined && this.#hasCapacity(to, link); next = nextOf(link))
      this.#sendNext(to, link, next);
    link.isPumping = false;
    if (next === undefined) {
      link.windowBytes = WINDOW_BYTES;
      return;
    }
    link.timer = this.#context.after(backoffMs(POLL_MS_MIN, POLL_MS_MAX, link.polls), () => {
      link.timer = undefined;
      const isFast = link.polls === 0 && this.#context.ports.transport.queued(to, 'work') === 0;
      link.windowBytes = isFast ? Math.min(WINDOW_BYTES_MAX, 2 * link.windowBytes) : WINDOW_BYTES;
      link.polls += 1;
      this.#pump(to, link);
    });
  }

  #hasCapacity(to: NodeId, link: Link): boolean {
    const { ports, init } = this.#context;
    return (
      ports.transport.queued(to, 'work') < link.windowBytes ||
      mutant(init, 'no-back-pressure') === true
    );
  }

  #sendNext(to: NodeId, link: Link, transfer: Outgoing): void {
    const message = transfer.payload!.message(transfer.partsSent);
    if (message !== undefined && !this.#context.sendWork(to, message)) return transfer.end(false);
    link.progressAt = this.#context.now();
    link.polls = 0;
    transfer.partsSent += 1;
    if (transfer.partsSent === transfer.parts) return transfer.end(true);
    link.active.delete(transfer);
    link.active.add(transfer);
  }
}

/** Moves waiting transfers into free slots, and returns the next transfer to send from. */
function nextOf(link: Link): Outgoing | undefined {
  for (const transfer of link.waiting) {
    if (link.interleaved >= INTERLEAVED_MAX) break;
    link.waiting.delete(transfer);
    link.active.add(transfer);
    link.interleaved += 1;
  }
  return link.active.values().next().value;
}
