/**
 * Tracks which peers are up. A peer is up while it has an open connection with an accepted hello.
 * Only the connections with the best path are kept. The first of them to complete the hello carries
 * our messages, and another takes over when it closes. When a better path replaces them, messages in
 * flight are lost, so the peer goes down and comes up again.
 *
 * A hello with a new boot ID means a new process, so older connections are dead and the peer goes
 * down and comes up again. The same applies when a long-connected peer dials us. It does so only if
 * it has found a better path or lost the connection (its address changed, or a firewall or router
 * dropped it), in which case our messages would be lost until TCP times out.
 */
import type { Connection, Stream } from '@libp2p/interface';
import type { NodeId } from '../../core/lib/ids.ts';
import type { SkeinError } from '../../errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Channel, TransportEvents } from '../../ports/transport.ts';
import { bareAddress, isRelayed, socketAddress, webSocketUrl } from './addresses.ts';
import type { StreamSockets } from './blob-stream/sockets.ts';
import {
  decodeHello,
  encodeHello,
  isTooOld,
  refusal,
  refusingHello,
  type Hello,
  type Software,
} from './channels/hello.ts';
import { readChannel } from './channels/in-channel.ts';
import {
  BOOTS_REMEMBERED_MAX,
  DIAL_TIMEOUT_MS,
  KNOWN_PEERS_MAX,
  REJECTION_KEPT_MS,
} from './limits.ts';
import { Link } from './channels/link.ts';
import type { TransportLog } from './transport-log.ts';
import { batchWindowUpdates } from './tuning.ts';

export interface PeerTableInit {
  readonly hello: Omit<Hello, 'pathCost'>;
  readonly clock: Clock;
  readonly notes: TransportLog;
  readonly events: TransportEvents;
  readonly streamSockets: StreamSockets | undefined;
  /** Returns this node's rating of the path to a multiaddr. */
  readonly costOf: (address: string) => number;
  /** Called when both ends have rated a connection, even if it is then closed. */
  readonly rated: (link: Link) => void;
  /** Called when a peer gets a primary connection, or another one. */
  readonly up: (peer: NodeId) => void;
  /**
   * Called when the last connection closes.
   * @param wasUp False if no hello was ever accepted.
   */
  readonly gone: (peer: NodeId, wasUp: boolean) => void;
  readonly refused: (peer: NodeId) => void;
  /**
   * Called if the peer has an incompatible version.
   * @param other The peer's versions, if its hello arrived.
   */
  readonly incompatible: (link: Link, other: Software | undefined) => void;
}

interface Peer {
  readonly links: Set<Link>;
  /**
   * The connection on which we send messages to the peer. Its hello message supplies the peer's
   * boot ID and version.
   */
  primary: (Link & { hello: Hello }) | undefined;
  wasUp: boolean;
}

export class PeerTable {
  readonly #init: PeerTableInit;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #links = new Map<string, Link>();
  /** The boot IDs of each peer's earlier processes. */
  readonly #earlierBoots = new Map<NodeId, readonly string[]>();
  readonly #helloListeners = new Set<(link: Link, bootId: string) => void>();
  /** When each peer that is more than one release behind was last refused, oldest first. */
  readonly #tooOldAt = new Map<NodeId, number>();
  #order = 0;

  constructor(init: PeerTableInit) {
    this.#init = init;
  }

  primary(peer: NodeId): Link | undefined {
    return this.#peers.get(peer)?.primary;
  }

  bootIdOf(peer: NodeId): string | undefined {
    return this.#peers.get(peer)?.primary?.hello.bootId;
  }

  /** Returns the remote address of the peer's primary connection, or '' if the peer is down. */
  linkAddress(peer: NodeId): string {
    return this.#peers.get(peer)?.primary?.connection.remoteAddr.toString() ?? '';
  }

  /** Returns whether the peer has any connection, with or without a hello. */
  hasLink(peer: NodeId): boolean {
    return this.#peers.has(peer);
  }

  /** Whether the peer was recently refused as too old. */
  isTooOld(peer: NodeId): boolean {
    return this.#init.clock.now() - (this.#tooOldAt.get(peer) ?? -Infinity) < REJECTION_KEPT_MS;
  }

  up(): NodeId[] {
    return [...this.#peers].filter(([, peer]) => peer.primary !== undefined).map(([id]) => id);
  }

  /** Calls `listener` for every accepted hello. Returns a function that unsubscribes it. */
  onHello(listener: (link: Link, bootId: string) => void): () => void {
    this.#helloListeners.add(listener);
    return () => this.#helloListeners.delete(listener);
  }

  /** The sequence number of the next connection. All existing links have a lower one. */
  get nextOrder(): number {
    return this.#order;
  }

  /** Closes the peer's connections older than `order`, which are known to be dead. */
  abortOlder(peer: NodeId, order: number, reason: string): void {
    for (const link of this.#peers.get(peer)?.links ?? []) {
      if (link.order >= order) continue;
      link.abort(reason);
      this.#remove(link);
    }
  }

  /** Closes the connections that this node opened to a peer. */
  closeOutbound(peer: NodeId): void {
    for (const link of this.#peers.get(peer)?.links ?? [])
      if (link.connection.direction === 'outbound') this.#drop(link, 'the connection is unused');
  }

  connected(connection: Connection): void {
    if (connection.status !== 'open' || this.#links.has(connection.id)) return;
    const { hello } = this.#init;
    const cost = this.#init.costOf(connection.remoteAddr.toString());
    const link = new Link({
      connection,
      clock: this.#init.clock,
      order: this.#order++,
      hello: encodeHello({ ...hello, pathCost: cost }),
      cost,
      silent: (silent) => this.#drop(silent, 'timed out waiting for the hello message'),
      unsupported: (from) => this.#unsupported(from),
    });
    this.#links.set(connection.id, link);
    const peer = this.#peers.get(link.peer) ?? {
      links: new Set(),
      primary: undefined,
      wasUp: false,
    };
    peer.links.add(link);
    this.#peers.set(link.peer, peer);
    // An old node accepts this hello, and redials at once when it is then refused. Its own hello
    // shows whether it has been upgraded since.
    if (!this.isTooOld(link.peer)) link.open();
  }

  disconnected(connection: Connection): void {
    const link = this.#links.get(connection.id);
    if (link === undefined) return;
    link.closed();
    this.#remove(link);
  }

  inbound(channel: Channel, stream: Stream, connection: Connection): void {
    const link = this.#links.get(connection.id);
    if (link === undefined || link.isRefused)
      return stream.abort(new Error('the connection is not in use'));
    batchWindowUpdates(stream);
    readChannel(channel, stream, {
      hello: (bytes) => this.#receiveHello(link, decodeHello(bytes)),
      message: (bytes) => {
        if (link.hello === undefined || !this.#links.has(connection.id)) return;
        if (channel === 'blob' && link.blobs !== undefined) link.blobs.receive(bytes);
        else this.#init.events.message(link.peer, channel, bytes);
      },
      broken: (error) => this.#frameDropped(link, channel, error),
    });
  }

  /**
   * Flushes the queues and forgets all connections without emitting events. Called when the node
   * stops.
   */
  stop(): void {
    for (const link of this.#links.values()) link.closed();
    this.#links.clear();
    this.#peers.clear();
    this.#helloListeners.clear();
  }

  #receiveHello(link: Link, hello: Hello): boolean {
    const { notes } = this.#init;
    if (!this.#links.has(link.connection.id) || link.isRefused) return false;
    const why = refusal(this.#init.hello, hello);
    if (why === 'version-mismatch') {
      this.#init.incompatible(link, hello);
      if (isTooOld(hello, this.#init.hello)) this.#refuseOld(link, hello);
      else this.#refuse(link);
      return false;
    }
    if (why !== undefined) {
      const [theirs, ours] = [hello, this.#init.hello].map(({ clusterName }) =>
        JSON.stringify(clusterName),
      );
      notes.warn(
        why,
        link.peer,
        `the node at ${shownAddress(link)} belongs to the cluster ${theirs}, but this node belongs to ${ours}: start both with the same --cluster-name`,
        { peer: link.peer, version: hello.version, clusterName: hello.clusterName },
      );
      this.#refuse(link);
      return false;
    }
    if (
      hello.nodeId !== link.peer ||
      (link.hello !== undefined && link.hello.bootId !== hello.bootId)
    ) {
      notes.warn(
        'hello-invalid',
        link.peer,
        `closed the connection to ${shownAddress(link)}: its hello message does not match the identity of the connection`,
        { peer: link.peer, claimedPeer: hello.nodeId, claimedBoot: hello.bootId },
      );
      this.#drop(link, 'the hello message does not match the connection');
      return false;
    }
    if (link.hello !== undefined) return true;
    // Both ends must compare connections alike, or each would close the one that the other keeps.
    link.cost = Math.max(link.cost, hello.pathCost);
    this.#init.rated(link);
    return this.#admit(link, hello);
  }

  #admit(link: Link, hello: Hello): boolean {
    const peer = this.#peers.get(link.peer)!;
    const current = peer.primary;
    if (current !== undefined && current.hello.bootId !== hello.bootId) {
      if (current.order > link.order) {
        this.#drop(link, 'a newer process of this peer is connected');
        return false;
      }
      this.#replaced(current, link, hello.bootId);
      this.abortOlder(link.peer, link.order, 'a newer process of this peer is connected');
    } else if (current !== undefined && link.cost < current.cost) {
      for (const other of peer.links)
        if (other.cost > link.cost) this.#drop(other, 'a better path replaces this connection');
    } else if (
      current !== undefined &&
      link.connection.direction === 'inbound' &&
      link.openedAt - current.openedAt > DIAL_TIMEOUT_MS
    ) {
      this.abortOlder(link.peer, link.order, 'the peer reconnected, so this connection is stale');
    }
    if (peer.primary !== undefined && link.cost > peer.primary.cost) {
      this.#drop(link, 'the peer is connected by a better path');
      return false;
    }
    link.acceptHello(hello);
    link.open();
    this.#tooOldAt.delete(link.peer);
    this.#enableBlobStreams(link);
    this.#promote(link.peer, this.#peers.get(link.peer) ?? peer);
    for (const listener of this.#helloListeners) listener(link, hello.bootId);
    return true;
  }

  /** A link that is not plain TCP understands an offer of a stream, but declines it. */
  #enableBlobStreams(link: Link): void {
    const { notes, events, streamSockets } = this.#init;
    const { peer, connection } = link;
    const remote = connection.remoteAddr.toString();
    const address = socketAddress(remote);
    const isPlainTcp =
      address !== undefined && !isRelayed(remote) && webSocketUrl(remote) === undefined;
    link.enableBlobStreams({
      sockets: isPlainTcp ? streamSockets : undefined,
      dialled: connection.direction === 'outbound' ? address : undefined,
      deliver: (bytes) => events.message(peer, 'blob', bytes),
      abort: (reason) => this.#drop(link, reason),
      opened: () =>
        notes.log(
          'debug',
          'blob-stream-opened',
          `sending files to ${shownAddress(link)} on a TLS stream`,
          { peer },
        ),
      failed: (reason) =>
        notes.log(
          'debug',
          'blob-stream-failed',
          `sending files to ${shownAddress(link)} through libp2p, because the TLS stream failed: ${reason}`,
          { peer },
        ),
    });
  }

  /**
   * Records that a new process has replaced a peer's previous one. It warns if the new boot ID has
   * been replaced before, because two processes must then share a node key.
   */
  #replaced(before: Link & { hello: Hello }, now: Link, bootId: string): void {
    const earlierBoots = this.#earlierBoots.get(before.peer) ?? [];
    if (earlierBoots.includes(bootId)) {
      const [here, there] = [now, before].map(shownAddress);
      const message = `two processes, at ${here} and ${there}, have the same node identity: a data directory was copied with its node.key. Stop one of them and remove its node.key file and log directory before restarting it`;
      this.#init.notes.warn('node-twice', now.peer, message, { peer: now.peer });
    }
    this.#earlierBoots.delete(before.peer);
    this.#earlierBoots.set(
      before.peer,
      [...earlierBoots.filter((id) => id !== before.hello.bootId), before.hello.bootId].slice(
        -BOOTS_REMEMBERED_MAX,
      ),
    );
    for (const oldest of this.#earlierBoots.keys())
      if (this.#earlierBoots.size > KNOWN_PEERS_MAX) this.#earlierBoots.delete(oldest);
  }

  /**
   * If the peer has no primary connection, chooses one to carry our messages and reports the peer
   * as up.
   */
  #promote(id: NodeId, peer: Peer): void {
    if (peer.primary !== undefined) return;
    const next = [...peer.links].find(
      (link): link is Link & { hello: Hello } => link.hello !== undefined && link.isOpen,
    );
    if (next === undefined) return;
    peer.primary = next;
    peer.wasUp = true;
    this.#init.up(id);
    this.#init.events.peerUp(id, next.hello.bootId);
  }

  #remove(link: Link): void {
    if (!this.#links.delete(link.connection.id)) return;
    const peer = this.#peers.get(link.peer);
    if (peer === undefined) return;
    peer.links.delete(link);
    if (peer.links.size === 0) this.#peers.delete(link.peer);
    if (peer.primary === link) {
      peer.primary = [...peer.links].find(
        (other): other is Link & { hello: Hello } =>
          other.hello?.bootId === link.hello?.bootId && other.isOpen,
      );
      if (peer.primary === undefined) this.#init.events.peerDown(link.peer);
      else this.#init.up(link.peer);
    }
    if (peer.links.size === 0) this.#init.gone(link.peer, peer.wasUp);
  }

  #refuseOld(link: Link, { levelMin }: Hello): void {
    this.#tooOldAt.delete(link.peer);
    this.#tooOldAt.set(link.peer, this.#init.clock.now());
    for (const oldest of this.#tooOldAt.keys())
      if (this.#tooOldAt.size > KNOWN_PEERS_MAX) this.#tooOldAt.delete(oldest);
    const own = { ...this.#init.hello, pathCost: link.ownCost };
    this.#refuse(link, levelMin === 0 ? encodeHello(refusingHello(own)) : undefined);
  }

  #refuse(link: Link, hello?: Uint8Array): void {
    link.refuse(hello);
    this.#init.refused(link.peer);
  }

  #unsupported(link: Link): void {
    this.#init.incompatible(link, undefined);
    this.#refuse(link);
  }

  #drop(link: Link, reason: string): void {
    link.abort(reason);
    this.#remove(link);
  }

  #frameDropped(link: Link, channel: Channel, error: SkeinError): void {
    this.#init.notes.warn(
      'frame-dropped',
      `${link.peer} ${error.code}`,
      `dropped the ${channel} stream from ${shownAddress(link)}: ${error.message} (${error.code})`,
      { peer: link.peer, channel, code: error.code },
    );
  }
}

/** Returns the remote address of a link without the peer ID, for log messages. */
function shownAddress({ connection }: Link): string {
  const remote = connection.remoteAddr.toString();
  return bareAddress(remote) ?? remote;
}
