/** The interfaces through which the simulated network, its connections and its transports use each other. */
import type { NodeId } from '../../src/core/lib/ids.ts';
import type { Channel } from '../../src/ports/transport.ts';
import type { Kernel, Process } from '../kernel/kernel.ts';
import type { Prng } from '../kernel/prng.ts';
import type { NetworkOptions } from './network-options.ts';
import type { NetworkPath } from './network-path.ts';

export interface Host {
  readonly id: NodeId;
  readonly index: number;
  readonly address: string;
  readonly addresses: string[];
  /** Hosts of one segment hear each other's mDNS. */
  readonly segment: number;
  powered: boolean;
  /** The machine sleeps: nothing gets through to it or from it. */
  asleep: boolean;
  /** The process that listens there, if any. */
  transport: Endpoint | undefined;
  messagesSent: number;
  bytesSent: number;
}

export type DialOutcome =
  | { readonly outcome: 'connected'; readonly bootId: string }
  | { readonly outcome: 'refused' | 'unreachable' };

/** What the network did to the messages; a run asserts that the faults it enabled are not 0 here. */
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
  /** Times that a frame found its path full. */
  overflows: number;
  /** Frames that waited at a cut. */
  stalledByCut: number;
}

/** Called for each message that a node hands to the network. */
export type SendHook = (from: NodeId, to: NodeId, channel: Channel, bytes: Uint8Array) => void;

/** The network as connections and transports see it. `Network` implements it. */
export interface Medium {
  readonly kernel: Kernel;
  readonly random: Prng;
  readonly figures: NetworkFigures;
  readonly hosts: readonly Host[];
  readonly options: NetworkOptions;
  readonly onSend: SendHook | undefined;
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
  asksWhoListens(from: Endpoint, peer: NodeId, done: (listens: boolean) => void): void;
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
  readonly listening: boolean;
  addresses(): string[];
  queued(to: NodeId, channel: Channel): number;
  endTo(peer: NodeId): ConnectionEnd | undefined;
  gossipEnds(): readonly ConnectionEnd[];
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
  open: boolean;
  queued(channel: Channel): number;
  send(channel: Channel, bytes: Uint8Array): boolean;
  retransmit(): void;
  close(): void;
  tellOther(): void;
}
