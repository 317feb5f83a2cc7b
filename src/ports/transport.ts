/**
 * Messages between nodes. Delivery is best effort: a message may be lost when a link closes, and the layers above
 * retry. Within one channel of one connection, order is kept and nothing is doubled; across reconnects nothing is
 * promised. Callbacks are never called from inside a call to the port.
 */
import type { NodeId } from '../core/lib/ids.ts';

/**
 * What a message is part of, so that small ones need not wait for large ones. `raft`: consensus, which never queues behind
 * anything else. `work`: sessions, claims, results and clients. `bulk`: snapshots. `blob`: files.
 */
export type Channel = 'raft' | 'work' | 'bulk' | 'blob';

export interface TransportEvents {
  /**
   * A message came. The `bytes` of the channel `blob` are valid during the call only, since their memory is used
   * again.
   */
  message(from: NodeId, channel: Channel, bytes: Uint8Array): void;
  /** The first connection to this peer opened. `bootId` names its process, as its handshake says. */
  peerUp(peer: NodeId, bootId: string): void;
  /** The last connection to this peer closed. */
  peerDown(peer: NodeId): void;
  /**
   * A node was met that has the key of this cluster and a version too old or too new to talk with. This is told again now
   * and then, as long as the node is there. `why` tells people what to install where.
   */
  foreign(peer: NodeId, why: string): void;
  /** A gossiped beacon came, maybe of a node that this one has no connection to. */
  gossip(from: NodeId, bytes: Uint8Array): void;
}

/**
 * `refused`: the machine answers, but no process listens there. `rebooted`: another process than the last one
 * answered.
 */
export type RedialOutcome = 'connected' | 'refused' | 'rebooted' | 'unreachable';

export interface Transport {
  readonly self: NodeId;
  /** Names this process: a node has another one after each start. */
  readonly bootId: string;
  start(events: TransportEvents): void;
  stop(): void;
  /**
   * Queues one message. Messages of one event-loop turn to one peer leave as one frame.
   * @returns false when there is no connection or the queue is full: the message is dropped.
   */
  send(to: NodeId, channel: Channel, bytes: Uint8Array): boolean;
  /** Bytes that wait for the network. Senders of `bulk` and `blob` look at it and wait. */
  queued(to: NodeId, channel: Channel): number;
  /** All peers with a connection. */
  peers(): NodeId[];
  isConnected(peer: NodeId): boolean;
  /** The `LEVEL` that a connected peer understands, as its handshake says; 0 for all others. */
  levelOf(peer: NodeId): number;
  /** Remembers where a peer was seen, and tries to connect, at ever longer intervals, until `forget`. Addresses of this node itself are only checked for a clone. */
  learn(peer: NodeId, addresses: readonly string[]): void;
  forget(peer: NodeId): void;
  /** Addresses on which others can reach this node, as multiaddrs. */
  addresses(): string[];
  /** Addresses at which a peer was seen. */
  addressesOf(peer: NodeId): string[];
  /** Tries one new connection at once, or confirms the present one with a round trip. */
  redial(peer: NodeId, lastBootId: string, done: (outcome: RedialOutcome) => void): void;
  /**
   * Tells whether the system of a peer takes connections for its process. It does for a process that is too busy to answer,
   * and does not when the process is gone or the machine out of reach.
   */
  listens(peer: NodeId, done: (listens: boolean) => void): void;
  /** Gossips to all nodes of the cluster, also to those without a connection. Some may miss it. */
  publish(bytes: Uint8Array): void;
}
