/**
 * Settings of the simulated network. Links behave like TCP, except that channels in `nastyChannels`
 * also lose, duplicate and reorder frames.
 */
import type { Channel } from '../../src/ports/transport.ts';

export interface NetworkOptions {
  /** Fixed part of the one-way delay. */
  readonly delayMinMs: number;
  /** Mean of the exponentially distributed part of the one-way delay. */
  readonly delayJitterMs: number;
  /** Bandwidth of one channel of a connection in one direction. */
  readonly bytesPerMs: number;
  /** Probability per frame that its connection is reset, losing everything in flight. */
  readonly resetRate: number;
  /** Probability per frame that its channel stalls, delaying this frame and all later ones. */
  readonly stallRate: number;
  readonly stallMeanMs: number;
  /**
   * Probability per frame that the whole path to the other host becomes congested. That delays all
   * channels, for at most 5 s.
   */
  readonly clogRate: number;
  readonly clogMeanMs: number;
  /** Maximum number of frames in flight from one host to another. May be Infinity. */
  readonly pathCapacity: number;
  /**
   * How a full path is handled. With `wait` the frame queues at the sender. With `drop` it is
   * retransmitted after a delay, as in TCP, and later frames on its channel wait; on a channel in
   * `nastyChannels` it is lost.
   */
  readonly overflow: 'wait' | 'drop';
  /**
   * Channels on which single frames are lost, duplicated or reordered while the connection stays
   * open.
   */
  readonly nastyChannels: readonly Channel[];
  readonly lossRate: number;
  readonly duplicateRate: number;
  readonly reorderRate: number;
  /** Mean extra delay of a reordered or duplicated frame. */
  readonly reorderMeanMs: number;
  /** Probability per hop that a beacon is lost. */
  readonly gossipLossRate: number;
  /** Range of the time until a connection's keepalive detects a partition. */
  readonly cutNoticedMinMs: number;
  readonly cutNoticedMaxMs: number;
  /** An unanswered dial times out after this long. */
  readonly dialTimeoutMs: number;
  readonly dialBackoffMinMs: number;
  readonly dialBackoffMaxMs: number;
  /** Whether nodes on the same segment discover each other through mDNS. */
  readonly mdns: boolean;
  readonly mdnsIntervalMs: number;
}

/** A quiet wired network. */
export const WIRED: NetworkOptions = {
  delayMinMs: 0.2,
  delayJitterMs: 0.1,
  bytesPerMs: 100_000,
  resetRate: 0,
  stallRate: 0,
  stallMeanMs: 500,
  clogRate: 0,
  clogMeanMs: 1000,
  pathCapacity: Infinity,
  overflow: 'wait',
  nastyChannels: [],
  lossRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
  reorderMeanMs: 20,
  gossipLossRate: 0,
  cutNoticedMinMs: 2000,
  cutNoticedMaxMs: 6000,
  dialTimeoutMs: 1500,
  dialBackoffMinMs: 100,
  dialBackoffMaxMs: 3000,
  mdns: true,
  mdnsIntervalMs: 1000,
};

/**
 * Queue limit of one channel of a connection. Further messages are rejected, as in the real
 * transport.
 */
export const CHANNEL_QUEUE_BYTES_MAX = 8 * 1024 * 1024;
/** Initial delay before a dropped frame is retransmitted. It doubles each time, as in TCP. */
export const RETRANSMIT_MIN_MS = 200;
export const RETRANSMIT_MAX_MS = 3200;
/**
 * Number of peers to which each node forwards a beacon. The real mesh is smaller, but gossipsub
 * also tells further peers which beacons it has.
 */
export const GOSSIP_FANOUT = 6;
/** The interval at which gossipsub tells its peers which beacons it has. */
export const GOSSIP_REPAIR_MS = 1000;
/** Number of hops after which a beacon is dropped. */
export const GOSSIP_HOPS_MAX = 6;
