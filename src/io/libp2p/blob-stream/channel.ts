/**
 * The `blob` channel of one direct TCP connection. Each direction moves to a TLS stream when it gets
 * busy, and back to libp2p when that stream ends. DESIGN.md explains why a switch keeps the order.
 */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { backoffMs } from '../../../core/lib/backoff.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { HostPort } from '../addresses.ts';
import type { OutChannel } from '../channels/out-channel.ts';
import {
  HELD_BYTES_MAX,
  HELD_MESSAGES_MAX,
  IDLE_MS,
  OPEN_AFTER_BYTES,
  PROVEN_BYTES,
  RETRY_MS,
  RETRY_MS_MAX,
} from './limits.ts';
import { SegmentReader } from './segments.ts';
import { StreamSender } from './sender.ts';
import {
  decodeSignal,
  encodeSignal,
  ID_BYTES,
  SECRET_BYTES,
  type Signal,
  type StreamKey,
} from './signals.ts';
import type { CloseSocket, SocketEvents, StreamSockets } from './sockets.ts';

const ACKNOWLEDGEMENT = Uint8Array.of(0);

export interface BlobChannelInit {
  readonly clock: Clock;
  /** Undefined if this node neither offers nor accepts streams. */
  readonly sockets: StreamSockets | undefined;
  /** The peer's address if this node dialled the connection. It then dials the streams too. */
  readonly dialled: HostPort | undefined;
  /** The channel's libp2p stream. */
  readonly fallback: Pick<OutChannel, 'send' | 'queuedBytes'>;
  readonly deliver: (message: Uint8Array) => void;
  /** Closes the libp2p connection. */
  readonly abort: (reason: string) => void;
  /** These report on the streams on which this node sends. */
  readonly opened: () => void;
  readonly failed: (reason: string) => void;
}

interface Outgoing {
  readonly key: StreamKey;
  readonly sender: StreamSender;
  closeSocket?: CloseSocket;
}

interface Incoming {
  readonly id: string;
  delivered: number;
  closeSocket?: CloseSocket;
}

export class BlobChannel {
  readonly #init: BlobChannelInit;
  #outgoing: Outgoing | undefined;
  #incoming: Incoming | undefined;
  /** How many of the next messages on libp2p have already arrived on a stream. */
  #duplicates = 0;
  #recent = { bytes: 0, since: -Infinity };
  #retryAt = -Infinity;
  #failuresInARow = 0;
  #isClosed = false;

  constructor(init: BlobChannelInit) {
    this.#init = init;
  }

  get queuedBytes(): number {
    return this.#init.fallback.queuedBytes + (this.#outgoing?.sender.unwrittenBytes ?? 0);
  }

  /** @returns False if the message was dropped because the queue is full or the channel is closed. */
  send(message: Uint8Array): boolean {
    const { fallback } = this.#init;
    const heldBytes = fallback.queuedBytes + (this.#outgoing?.sender.heldBytes ?? 0);
    if (this.#isClosed || heldBytes + message.length > HELD_BYTES_MAX) return false;
    if (this.#outgoing === undefined) this.#offerIfBusy(message.length);
    const sender = this.#outgoing?.sender;
    if (sender === undefined) return fallback.send(message);
    if (sender.held.length >= HELD_MESSAGES_MAX) return false;
    sender.send(message);
    return true;
  }

  /** Handles a message that arrived through libp2p. */
  receive(message: Uint8Array): void {
    if (this.#isClosed) return;
    const signal = decodeSignal(message);
    if (signal !== undefined) this.#handle(signal);
    else if (this.#duplicates > 0) this.#duplicates--;
    else this.#init.deliver(message);
  }

  close(): void {
    this.#isClosed = true;
    this.#closeOutgoing();
    this.#closeIncoming();
  }

  #handle(signal: Signal): void {
    const outgoing = this.#outgoing?.key.id === signal.id ? this.#outgoing : undefined;
    switch (signal.type) {
      case 'offer':
        return this.#acceptOffer(signal);
      case 'listening':
        if (outgoing !== undefined) this.#connectOutgoing(outgoing);
        return;
      case 'closed':
        if (outgoing !== undefined) this.#fallBack(outgoing, 'the peer declined or lost it');
        return;
      case 'resume':
        if (this.#incoming?.id !== signal.id) return;
        this.#duplicates = this.#incoming.delivered - signal.acknowledged;
        return this.#closeIncoming();
    }
  }

  #signal(signal: Signal): boolean {
    return this.#init.fallback.send(encodeSignal(signal));
  }

  #connect(key: StreamKey, events: SocketEvents): CloseSocket {
    const { dialled } = this.#init;
    const sockets = this.#init.sockets!;
    return dialled === undefined ? sockets.expect(key, events) : sockets.dial(dialled, key, events);
  }

  // ── Sending ──

  #offerIfBusy(bytes: number): void {
    const { clock, sockets, dialled } = this.#init;
    const now = clock.now();
    if (sockets === undefined || now < this.#retryAt) return;
    if (now - this.#recent.since >= IDLE_MS) this.#recent = { bytes: 0, since: now };
    this.#recent.bytes += bytes;
    if (this.#recent.bytes < OPEN_AFTER_BYTES) return;
    const key = { id: randomBytes(ID_BYTES).toString('hex'), secret: randomBytes(SECRET_BYTES) };
    if (!this.#signal({ type: 'offer', ...key })) return;
    const sender = new StreamSender(clock, (failure) => this.#fallBack(outgoing, failure));
    const outgoing: Outgoing = { key, sender };
    this.#outgoing = outgoing;
    // A node that dials has to wait until the peer knows the key.
    if (dialled === undefined) this.#connectOutgoing(outgoing);
  }

  #connectOutgoing(outgoing: Outgoing): void {
    outgoing.closeSocket ??= this.#connect(outgoing.key, {
      opened: (socket) => {
        outgoing.sender.attach(socket);
        this.#init.opened();
      },
      closed: (reason) => this.#fallBack(outgoing, reason),
    });
  }

  /** Ends a stream, and sends its unacknowledged messages through libp2p. */
  #fallBack(outgoing: Outgoing, failure: string | undefined): void {
    if (this.#outgoing !== outgoing) return;
    const { clock, fallback } = this.#init;
    const { key, sender } = outgoing;
    this.#closeOutgoing();
    const hasWorked = failure === undefined || sender.acknowledgedBytes > PROVEN_BYTES;
    if (hasWorked) this.#failuresInARow = 0;
    if (failure !== undefined) {
      this.#retryAt = clock.now() + backoffMs(RETRY_MS, RETRY_MS_MAX, this.#failuresInARow);
      this.#failuresInARow++;
      this.#init.failed(failure);
    }
    const acknowledged = sender.acknowledgedMessages;
    const resume = encodeSignal({ type: 'resume', id: key.id, acknowledged });
    for (const message of [resume, ...sender.held]) {
      const isQueued = fallback.send(message);
      // An accepted message may be lost only together with its connection.
      if (!isQueued) return this.#init.abort('the queue of the blob channel is full');
    }
  }

  #closeOutgoing(): void {
    this.#outgoing?.sender.stop();
    this.#outgoing?.closeSocket?.();
    this.#outgoing = undefined;
  }

  // ── Receiving ──

  #acceptOffer(key: StreamKey): void {
    const { id } = key;
    this.#closeIncoming();
    if (this.#init.sockets === undefined) return void this.#signal({ type: 'closed', id });
    const incoming: Incoming = { id, delivered: 0 };
    this.#incoming = incoming;
    incoming.closeSocket = this.#connect(key, {
      opened: (socket) => this.#read(incoming, socket),
      closed: () => {
        if (this.#incoming === incoming) this.#signal({ type: 'closed', id });
      },
    });
    if (this.#init.dialled === undefined) this.#signal({ type: 'listening', id });
  }

  #read(incoming: Incoming, socket: Socket): void {
    const reader = new SegmentReader({
      message: (message) => {
        if (socket.destroyed) return;
        incoming.delivered++;
        this.#init.deliver(message);
      },
      check: () => {
        // A sender has only a few checks in flight, so answers pile up only if it is faulty.
        if (socket.writableNeedDrain) socket.destroy();
        if (!socket.destroyed) socket.write(ACKNOWLEDGEMENT);
      },
    });
    socket.on('data', (chunk: Uint8Array) => {
      if (socket.destroyed) return;
      const isWellFormed = reader.push(chunk);
      if (!isWellFormed) socket.destroy();
    });
  }

  #closeIncoming(): void {
    this.#incoming?.closeSocket?.();
    this.#incoming = undefined;
  }
}
