/**
 * A link is one connection to a peer, together with our outgoing channels and the peer's hello (its
 * handshake message).
 */
import type { Connection } from '@libp2p/interface';
import type { NodeId } from '../../../core/lib/ids.ts';
import { nodeId } from '../../../core/lib/ids.ts';
import type { Channel } from '../../../ports/transport.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { BlobChannel, type BlobChannelInit } from '../blob-stream/channel.ts';
import type { Hello } from './hello.ts';
import {
  HELLO_TIMEOUT_MS,
  REFUSAL_LINGER_MS,
  STREAMS_PER_CHANNEL_MAX,
  WIRE_VERSION,
} from '../limits.ts';
import {
  BulkOutChannel,
  HotOutChannel,
  type OutChannel,
  type OutChannelInit,
} from './out-channel.ts';

export interface LinkInit {
  readonly connection: Connection;
  readonly clock: Clock;
  /** A sequence number that is higher for newer connections. */
  readonly order: number;
  readonly hello: Uint8Array;
  readonly cost: number;
  readonly silent: (link: Link) => void;
  readonly unsupported: (link: Link) => void;
}

export const channels: readonly Channel[] = ['raft', 'work', 'bulk', 'blob'];

export function protocolOf(channel: Channel): string {
  return `/skein/${channel}/${WIRE_VERSION}`;
}

/**
 * Derives a peer's versions from its libp2p identify data.
 * @param protocols The protocols that the peer offers.
 * @param agent For example, `skein/1.2.3 node/24`.
 */
export function versionsFromIdentify(
  protocols: readonly string[],
  agent: string,
): { readonly wireVersion: number; readonly version: string } | undefined {
  const prefix = protocolOf('raft').slice(0, -String(WIRE_VERSION).length);
  const protocol = protocols.find((name) => name.startsWith(prefix));
  const version = /^skein\/(\S+)/.exec(agent)?.[1];
  return protocol === undefined || version === undefined
    ? undefined
    : { wireVersion: Number(protocol.slice(prefix.length)), version };
}

export class Link {
  readonly connection: Connection;
  readonly peer: NodeId;
  readonly order: number;
  readonly openedAt: number;
  /** This node's rating of the path. */
  readonly ownCost: number;
  /** The cost of the path. Once the hello has arrived, it is the higher of both ends' ratings. */
  cost: number;
  /** The peer's handshake message. It is undefined until the message has been accepted. */
  hello: Hello | undefined;
  /** Carries the `blob` channel if both nodes know blob streams. */
  blobs: BlobChannel | undefined;
  readonly #out: Readonly<Record<Channel, OutChannel>>;
  readonly #clock: Clock;
  readonly #channelInit: (channel: Channel) => OutChannelInit;
  /** The stream that carries the hello of a refusal, if there is one. */
  #refusal: OutChannel | undefined;
  #timer: Timer | undefined;
  #helloSent = false;
  #refused = false;

  constructor(init: LinkInit) {
    this.connection = init.connection;
    this.peer = nodeId(init.connection.remotePeer.toString());
    this.order = init.order;
    this.ownCost = init.cost;
    this.cost = init.cost;
    this.openedAt = init.clock.now();
    this.#clock = init.clock;
    const channelInit = (channel: Channel): OutChannelInit => ({
      channel,
      clock: init.clock,
      hello: init.hello,
      openStream: () =>
        init.connection.newStream(protocolOf(channel), {
          maxOutboundStreams: STREAMS_PER_CHANNEL_MAX,
        }),
      opened: () => this.#sentHello(),
      unsupported: () => init.unsupported(this),
    });
    this.#channelInit = channelInit;
    this.#out = {
      raft: new HotOutChannel(channelInit('raft')),
      work: new HotOutChannel(channelInit('work')),
      bulk: new BulkOutChannel(channelInit('bulk')),
      blob: new BulkOutChannel(channelInit('blob')),
    };
    this.#timer = init.clock.setTimer(HELLO_TIMEOUT_MS, () => init.silent(this));
  }

  get isOpen(): boolean {
    return this.connection.status === 'open' && !this.#refused;
  }

  get isRefused(): boolean {
    return this.#refused;
  }

  /**
   * Opens the `raft` and `work` streams, each of which immediately sends our hello message. The
   * `bulk` and `blob` streams are opened on first use.
   */
  open(): void {
    this.#out.raft.open();
    this.#out.work.open();
  }

  acceptHello(hello: Hello): void {
    this.hello = hello;
    this.#timer?.cancel();
  }

  enableBlobStreams(init: Omit<BlobChannelInit, 'clock' | 'fallback'>): void {
    this.blobs = new BlobChannel({ ...init, clock: this.#clock, fallback: this.#out.blob });
  }

  send(channel: Channel, bytes: Uint8Array): boolean {
    return this.isOpen && this.#senderOf(channel).send(bytes);
  }

  queued(channel: Channel): number {
    return this.#senderOf(channel).queuedBytes;
  }

  #senderOf(channel: Channel): OutChannel | BlobChannel {
    return channel === 'blob' && this.blobs !== undefined ? this.blobs : this.#out[channel];
  }

  /**
   * Rejects an incompatible peer. The connection is closed only after our hello message has been
   * sent, so that the peer can also log the mismatch.
   * @param hello A hello to send on a stream of its own, for a peer that would accept the usual one.
   */
  refuse(hello?: Uint8Array): void {
    if (this.#refused) return;
    this.#refused = true;
    this.#closeSoon(
      this.#helloSent && hello === undefined ? REFUSAL_LINGER_MS / 10 : REFUSAL_LINGER_MS,
    );
    if (hello === undefined) return this.open();
    this.#refusal = new HotOutChannel({ ...this.#channelInit('bulk'), hello });
    this.#refusal.open();
  }

  abort(reason: string): void {
    this.closed();
    this.connection.abort(new Error(reason));
  }

  /** Frees the timers and queues of a connection that is closed or closing. */
  closed(): void {
    this.#timer?.cancel();
    this.blobs?.close();
    this.#refusal?.close();
    for (const channel of channels) this.#out[channel].close();
  }

  #sentHello(): void {
    if (this.#helloSent) return;
    this.#helloSent = true;
    if (this.#refused && this.#refusal === undefined) this.#closeSoon(REFUSAL_LINGER_MS / 10);
  }

  #closeSoon(afterMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(afterMs, () => this.abort('refused'));
  }
}
