/** The interfaces through which the simulated network, its connections and its transports use each other. */
import type { NodeId } from '../../src/core/lib/ids.ts';
import type { Channel } from '../../src/ports/transport.ts';
import type { Kernel, Process } from '../kernel/kernel.ts';
import type { Prng } from '../kernel/prng.ts';
import type { HostLinks, Link } from './host-links.ts';
import type { NetworkOptions } from './network-options.ts';
import type { NetworkPath } from './network-path.ts';

export interface Host {
  readonly id: NodeId;
  readonly index: number;
  readonly address: string;
  readonly addresses: string[];
  /** The network segment. Hosts on the same segment receive each other's mDNS. */
  readonly segment: number;
  /** All connections of the host share these links. They are unlimited by default. */
  readonly uplink: Link;
  readonly downlink: Link;
  powered: boolean;
  /** Whether the machine is suspended, which blocks all its traffic. */
  asleep: boolean;
  /** False for a host behind NAT or a firewall, which can only dial. */
  acceptsInbound: boolean;
  /** The transport of the process running on this host, if any. */
  transport: Endpoint | undefined;
  messagesSent: number;
  bytesSent: number;
}

export type DialOutcome =
  | { readonly outcome: 'connected'; readonly bootId: string }
  | { readonly outcome: 'refused' | 'unreachable' };

/**
 * Counts of network events. A simulation asserts that each enabled network fault has a non-zero
 * count.
 */
export interface NetworkFigures {
  frames: number;
  messages: number;
  bytes: number;
  beacons: number;
  lost: number;
  duplicated: number;
  reordered: number;
  resets: number;
  stalls: number;
  clogs: number;
  /** Number of times that a frame found its path full. */
  overflows: number;
  /** Number of frames that were stalled by a partition. */
  stalledByCut: number;
}

/** Called for each message that a node sends. */
export type SendHook = (from: NodeId, to: NodeId, channel: Channel, bytes: Uint8Array) => void;

/** The network as connections and transports see it. `Network` implements it. */
export interface Medium {
  readonly kernel: Kernel;
  readonly random: Prng;
  readonly figures: NetworkFigures;
  readonly hosts: readonly Host[];
  readonly links: HostLinks;
  readonly options: NetworkOptions;
  readonly onSend: SendHook | undefined;
  /**
   * Whether a node that missed a beacon requests it from a peer, as in gossipsub. A sparse mesh
   * depends on that. A full mesh is simulated without it, which is harsher.
   */
  readonly repairsGossip: boolean;
  latestArrival: number;
  path(from: Host, to: Host): NetworkPath;
  isBlocked(from: Host, to: Host): boolean;
  canReach(a: Host, b: Host): boolean;
  drawDelay(): number;
  dial(
    from: Endpoint,
    peer: NodeId,
    addresses: readonly string[],
    done: (result: DialOutcome) => void,
  ): void;
  probeListener(from: Endpoint, peer: NodeId, done: (listens: boolean) => void): void;
  dropped(end: ConnectionEnd): void;
}

/** A process's transport as the network and its peers see it. `SimTransport` implements it. */
export interface Endpoint {
  readonly self: NodeId;
  readonly bootId: string;
  readonly host: Host;
  readonly process: Process;
  readonly level: number;
  readonly wireVersion: number;
  readonly clusterKey: string;
  readonly listening: boolean;
  /** Whether the process leaves mDNS queries unanswered. */
  readonly isQuiet: boolean;
  /** The open connections. */
  readonly ends: readonly ConnectionEnd[];
  addresses(): string[];
  queued(to: NodeId, channel: Channel): number;
  endTo(peer: NodeId): ConnectionEnd | undefined;
  receive(
    from: NodeId,
    end: ConnectionEnd,
    channel: Channel,
    messages: readonly Uint8Array[],
  ): void;
  receiveGossip(from: NodeId, bytes: Uint8Array): void;
  met(peer: Endpoint): void;
  adopt(end: ConnectionEnd): void;
  closed(end: ConnectionEnd): void;
  vanish(): void;
}

/** One side of a connection. `End` implements it. */
export interface ConnectionEnd {
  readonly owner: Endpoint;
  readonly peer: NodeId;
  readonly peerBootId: string;
  readonly other: ConnectionEnd;
  /** Whether this side dialled. */
  readonly isOutbound: boolean;
  open: boolean;
  queued(channel: Channel): number;
  send(channel: Channel, bytes: Uint8Array): boolean;
  /** Whether the Raft and work messages that were sent so far arrive by this virtual time. */
  drainsBy(time: number): boolean;
  retransmit(): void;
  reset(): void;
  close(): void;
  notifyPeerOfClose(): void;
}
