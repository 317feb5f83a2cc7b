/**
 * The port for messages between nodes. Delivery is best effort: messages may be lost when a link
 * closes, and higher layers retry. Within one channel of one connection, messages stay in order and
 * are not duplicated. There are no guarantees across reconnects. Callbacks are never invoked from
 * within a call to the port.
 */
import type { NodeId } from '../core/lib/ids.ts';

/**
 * Separate channels keep small messages from queueing behind large ones. `raft` carries consensus
 * and never queues behind other traffic. `work` carries sessions, claims, results and client
 * requests. `bulk` carries snapshots, and `blob` carries files.
 */
export type Channel = 'raft' | 'work' | 'bulk' | 'blob';

export interface TransportEvents {
  /**
   * Called when a message arrives. On the `blob` channel, `bytes` is valid only during the call
   * because the buffer is reused.
   */
  message(from: NodeId, channel: Channel, bytes: Uint8Array): void;
  /**
   * Called when the first connection to a peer opens. `bootId` comes from the handshake and
   * identifies the peer's process.
   */
  peerUp(peer: NodeId, bootId: string): void;
  /** Called when the last connection to a peer closes. */
  peerDown(peer: NodeId): void;
  /**
   * Called when a peer has the cluster key but an incompatible version. It is repeated periodically
   * while the peer is present. `why` explains which node to upgrade.
   */
  incompatiblePeer(peer: NodeId, why: string): void;
  /** Called when a gossiped beacon arrives, possibly from a node that is not directly connected. */
  gossip(from: NodeId, bytes: Uint8Array): void;
  /**
   * Called each time that a peer is found on the local network.
   * @returns Whether to dial it. By default every such peer is dialled.
   */
  found?(peer: NodeId): boolean;
}

/**
 * The result of a redial. `refused`: the host is reachable but no process is listening. `rebooted`:
 * a different process than before answered.
 */
export type RedialOutcome = 'connected' | 'refused' | 'rebooted' | 'unreachable';

/** How a connection reaches a peer. A `relay` connection passes through a third node. */
export type LinkKind = 'tcp' | 'websocket' | 'relay';

export interface Transport {
  readonly self: NodeId;
  /** Identifies this process. A node gets a new boot ID on every start. */
  readonly bootId: string;
  start(events: TransportEvents): void;
  stop(): void;
  /**
   * Queues one message. Messages to the same peer within one event loop turn are sent as one frame.
   * @returns false if the message was dropped because there is no connection or the queue is full.
   */
  send(to: NodeId, channel: Channel, bytes: Uint8Array): boolean;
  /**
   * Returns the number of bytes waiting to be sent. Senders on `bulk` and `blob` use it for
   * backpressure.
   */
  queued(to: NodeId, channel: Channel): number;
  /** Returns all connected peers. */
  peers(): NodeId[];
  /**
   * Returns how long the search for peers had been running at `start`. It is 0 once there is any
   * sign of another node, because connecting to that node takes time.
   */
  headStartMs?(): number;
  isConnected(peer: NodeId): boolean;
  /**
   * Returns the protocol `LEVEL` from a connected peer's handshake, or 0 if the peer is not
   * connected.
   */
  levelOf(peer: NodeId): number;
  /** Returns how the peer is connected, or undefined if it is not. */
  linkKindOf?(peer: NodeId): LinkKind | undefined;
  /** Returns the peer's address in use, for display, or undefined without a direct connection. */
  linkAddressOf?(peer: NodeId): string | undefined;
  /**
   * Records a peer's addresses and dials it with increasing backoff until `forget` is called.
   * Addresses given for this node's own ID are only checked for a clone.
   */
  learn(peer: NodeId, addresses: readonly string[]): void;
  forget(peer: NodeId): void;
  /**
   * Forgets a peer, and closes the connections that this node opened to it. Those that the peer
   * opened stay, because it may need them.
   */
  release?(peer: NodeId): void;
  /** Sets whether this node refrains from announcing itself on the local network. */
  setQuiet?(on: boolean): void;
  /** Returns the multiaddrs at which other nodes can reach this node. */
  addresses(): string[];
  /** Returns the known addresses of a peer. */
  addressesOf(peer: NodeId): string[];
  /** Dials the peer once immediately, or verifies the existing connection with a round trip. */
  redial(peer: NodeId, lastBootId: string, done: (outcome: RedialOutcome) => void): void;
  /**
   * Checks whether the peer's operating system accepts connections on its port. This is true for a
   * process that is too busy to respond, and false if the process has exited or the host is
   * unreachable.
   */
  listens(peer: NodeId, done: (listens: boolean) => void): void;
  /**
   * Gossips a message to all nodes in the cluster, including those not directly connected. Delivery
   * is not guaranteed.
   */
  publish(bytes: Uint8Array): void;
}
