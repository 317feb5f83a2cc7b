/**
 * Implements the `Transport` port on libp2p: TCP or WebSocket, the pre-shared cluster key, Noise and
 * yamux, with gossipsub for beacons, and mDNS and a bootstrap list for discovery. This file wires
 * together the components in this directory.
 */
import type { Connection, IdentifyResult, PrivateKey } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { LEVEL, LEVEL_MIN } from '../../core/cell/spec/level.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { nodeId } from '../../core/lib/ids.ts';
import type { Neighbour } from '../../core/text/neighbours.ts';
import { SkeinError } from '../../errors.ts';
import { parseAddress } from '../../options/values.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type { Observer } from '../../ports/observer.ts';
import type {
  Channel,
  LinkKind,
  RedialOutcome,
  Transport,
  TransportEvents,
} from '../../ports/transport.ts';
import { MESSAGE_BYTES_MAX } from '../../protocol/limits.ts';
import {
  bareAddress,
  hostPort,
  inZones,
  isProxied,
  isRelayed,
  linkLocalAddresses,
  shortAddress,
  webSocketUrl,
  withoutZone,
  type Listening,
} from './addresses.ts';
import { BetterPath } from './paths/better-path.ts';
import { GossipRepair } from './paths/gossip-repair.ts';
import { localNetworks } from './paths/local-networks.ts';
import { pathCost } from './paths/path-cost.ts';
import { dialOrder, joinAddresses, pathKind, rankAddresses } from './paths/ranking.ts';
import { StreamSockets } from './blob-stream/sockets.ts';
import { Bootstrap, type BootstrapInit } from './discovery/bootstrap.ts';
import { listInterfaces, type NetworkInterface } from './discovery/interfaces.ts';
import type { CloneCheckInit } from './discovery/clone-check.ts';
import { CloneProbe } from './discovery/clone-probe.ts';
import { serveClock } from './clock-protocol.ts';
import { Connector, type DialResult } from './connect.ts';
import { Dialer } from './dialer.ts';
import { MdnsDiscovery } from './discovery/mdns.ts';
import type { EarlySearch } from './discovery/early-search.ts';
import { Neighbours } from './discovery/neighbours.ts';
import { beaconTopic, Gossip } from './gossip.ts';
import {
  ADDRESS_CACHE_MS,
  CONFIRM_TIMEOUT_MS,
  IDENTIFIED_MS,
  KNOWN_PEERS_MAX,
  RELAY_AFTER_MS,
  STREAMS_PER_CHANNEL_MAX,
  WIRE_VERSION,
  ZONES_TRIED_MAX,
} from './limits.ts';
import { versionAdvice } from './channels/hello.ts';
import { channels, protocolOf, versionsFromIdentify } from './channels/link.ts';
import { startLibp2p, type ListenOptions, type SkeinLibp2p } from './node.ts';
import type { Family } from './discovery/multicast.ts';
import { TransportLog } from './transport-log.ts';
import { Libp2pKeyChannel, type KeyChannel, type KeyChannelInit } from './key-channel.ts';
import type { PrivateNetwork } from './protector.ts';
import { LinkMeter } from './bench/link-meter.ts';
import { PeerTable } from './peer-table.ts';
import { listensAt } from './port-probe.ts';
import { redial } from './redial.ts';
import { Relay } from './relay/relay.ts';

export interface Libp2pTransportInit {
  /** The Ed25519 key that identifies the node. */
  readonly privateKey: PrivateKey;
  /** The content of a libp2p swarm key file (`ClusterKey.psk`). */
  readonly psk: Uint8Array;
  readonly clusterName: string;
  readonly bootId: string;
  /** The Skein version, for display. */
  readonly version: string;
  /**
   * The feature level to advertise. Only tests override it.
   * @default LEVEL
   */
  readonly level?: number;
  readonly listen: ListenOptions;
  /**
   * Whether files may travel on TLS streams beside libp2p. Benchmarks turn this off to compare.
   * @default true
   */
  readonly blobStream?: boolean;
  /** Multiaddrs, `host:port` or DNS names. */
  readonly bootstrap: readonly string[];
  /** Receives the condition of a node that reaches none of its bootstrap addresses. */
  readonly conditions?: BootstrapInit['conditions'];
  readonly mdns: boolean;
  /** The search that began before this transport's code was loaded. */
  readonly earlySearch?: EarlySearch | undefined;
  /**
   * Multiaddrs to advertise instead of the detected ones.
   * @default []
   */
  readonly announce?: readonly string[];
  /**
   * Called when an older process with the same key responds at `address`. This process must then
   * stop.
   */
  readonly onClone?: (address: string) => void;
  readonly observer: Observer;
  readonly clock: Clock;
  /**
   * Whether to forward libp2p's internal log at debug level. This slows down every message.
   * @default false
   */
  readonly libp2pLog?: boolean;
}

export interface Libp2pTransport extends Transport {
  /** The port in use, which may be higher than the requested one. */
  readonly port: number;
  /** The means to rotate the cluster key. */
  readonly keys: KeyChannel;
  /** Measures the links between nodes, for `skein bench`. */
  readonly links: Pick<LinkMeter, 'measure'>;
  /**
   * Sets whether the node is still looking for a cluster. When it begins to look, its mDNS
   * queries restart at their shortest interval. This has no effect without mDNS.
   */
  setSeeking(on: boolean): void;
  /**
   * Dials the addresses until one connects, without remembering those that fail.
   * @param peer The expected peer, or '' to accept any.
   * @returns The node that answered, which may be this one.
   */
  dialOnce(peer: NodeId | '', addresses: readonly string[]): Promise<NodeId | undefined>;
  /** Returns the addresses for join commands, best first. */
  joinAddresses(): string[];
  /**
   * Whether a node responds at an address of this unconnected peer, but the handshake fails. While
   * this node has no peers, the bootstrap addresses stand in for those that it does not know.
   */
  isRejectedBy(peer: NodeId): boolean;
  /** Whether this node has no peers, and its handshake fails at some address that responds. */
  isLockedOut(): boolean;
  /** Returns the nodes that were recently found to have another cluster key. */
  neighbours(): Neighbour[];
  /** Resolves when a stopped transport has closed its sockets and timers. */
  stopped(): Promise<void>;
}

/**
 * @returns A transport that is already listening, but neither sends nor delivers messages before
 * `start`.
 * @throws SkeinError OPTION_INVALID.
 */
export async function createLibp2pTransport(init: Libp2pTransportInit): Promise<Libp2pTransport> {
  const bootstrap = init.bootstrap.map((text) => parseAddress(text, 'bootstrap'));
  const announce = (init.announce ?? []).map((text) => withoutZone(parseAddress(text, 'announce')));
  const url = announce.map(webSocketUrl).find((one) => one !== undefined);
  if (url !== undefined && init.listen.webSocket !== true)
    throw new SkeinError(
      'OPTION_INVALID',
      `--announce ${url} needs --transport websocket, or this node would not accept connections there`,
      { option: 'announce' },
    );
  const gate = Promise.withResolvers<(channel: Channel, ...stream: InboundStream) => void>();
  const streamSockets = init.blobStream === false ? undefined : new StreamSockets();
  const { node, listening, network } = await startLibp2p({
    ...init,
    announce,
    clones: cloneCheck(init),
    sharedProtocols: streamSockets === undefined ? [] : [streamSockets],
    debug: init.libp2pLog === true ? init.observer : undefined,
  });
  await serveClock(node, init.clock);
  // Streams that arrive before `start` wait in their own buffers.
  for (const channel of channels) {
    await node.handle(
      protocolOf(channel),
      (stream, connection) =>
        void gate.promise.then((inbound) => inbound(channel, stream, connection)),
      {
        maxInboundStreams: STREAMS_PER_CHANNEL_MAX,
        maxOutboundStreams: STREAMS_PER_CHANNEL_MAX,
      },
    );
  }
  const settings = { ...init, bootstrap, announce, streamSockets };
  const transport = new TransportOnLibp2p(settings, node, network, listening, gate.resolve);
  await transport.keys.listen();
  await transport.links.listen();
  await transport.relay.listen();
  return transport;
}

/** If two processes share a key, the later one stops and the earlier one logs a warning. */
function cloneCheck({ bootId, clock, observer, onClone }: Libp2pTransportInit): CloneCheckInit {
  const boot = { bootId, startedAt: Math.max(0, Math.round(clock.wall())) };
  const startMs = clock.now();
  const notes = new TransportLog(observer, clock);
  return {
    boot: () => ({ ...boot, uptimeMs: Math.round(clock.now() - startMs) }),
    found: (multiaddr, mustStop) => {
      const address = hostPort(multiaddr)?.host ?? multiaddr;
      if (mustStop) return onClone?.(address);
      notes.warn(
        'node-cloned',
        address,
        `The node at ${address} has the same identity as this one, because a data directory or a disk image was copied. That node started later, so it stops. On that node, move the node.key file and the log directory out of the data directory, then start the node again`,
        { address },
      );
    },
  };
}

function watchNeighbours(node: SkeinLibp2p, network: PrivateNetwork, clock: Clock): Neighbours {
  const neighbours = new Neighbours(clock);
  network.onOtherKey = (address) => neighbours.noteInbound(address);
  node.addEventListener('peer:identify', ({ detail: { peerId, connection, listenAddrs } }) =>
    neighbours.noteJoined(peerId.toString(), [connection.remoteAddr, ...listenAddrs].map(String)),
  );
  return neighbours;
}

type InboundStream =
  Parameters<PeerTable['inbound']> extends [Channel, ...infer Rest] ? Rest : never;

interface Settings extends Libp2pTransportInit {
  readonly streamSockets: StreamSockets | undefined;
}

/** The components that exist between `start` and `stop`. */
interface Running {
  readonly events: TransportEvents;
  readonly table: PeerTable;
  readonly dialer: Dialer;
  readonly bootstrap: Bootstrap;
  readonly mdns: MdnsDiscovery | undefined;
}

class TransportOnLibp2p implements Libp2pTransport {
  readonly self: NodeId;
  readonly bootId: string;
  readonly port: number;
  readonly keys: Libp2pKeyChannel;
  readonly links: LinkMeter;
  readonly relay: Relay;
  readonly #listening: Listening;
  readonly #init: Settings;
  readonly #node: SkeinLibp2p;
  readonly #notes: TransportLog;
  readonly #connector: Connector;
  readonly #neighbours: Neighbours;
  readonly #gossip: Gossip;
  readonly #clones: CloneProbe;
  readonly #betterPath: BetterPath;
  readonly #admit: (inbound: (channel: Channel, ...stream: InboundStream) => void) => void;
  #running: Running | undefined;
  #seeking = false;
  #headStartMs = 0;
  /** The addresses of peers that were passed to `learn` before `start`. */
  readonly #early = new Map<NodeId, readonly string[]>();
  #stopped: Promise<void> | undefined;
  #addresses: string[] = [];
  #addressesUntil = -Infinity;

  constructor(
    init: Settings,
    node: SkeinLibp2p,
    network: PrivateNetwork,
    listening: Listening,
    admit: (inbound: (channel: Channel, ...stream: InboundStream) => void) => void,
  ) {
    this.#init = init;
    this.#node = node;
    this.#admit = admit;
    this.self = nodeId(node.peerId.toString());
    this.bootId = init.bootId;
    this.port = listening.port;
    this.#listening = listening;
    this.#notes = new TransportLog(init.observer, init.clock);
    this.#neighbours = watchNeighbours(node, network, init.clock);
    this.#connector = new Connector(node, this.#notes, this.#neighbours);
    for (const event of ['connection:open', 'connection:close'] as const)
      node.addEventListener(event, ({ detail }) => this.#connector.noteConnection(detail));
    // The clone probe and the search for a better path dial addresses that may belong to any host.
    // Failures are expected, so this connector logs nothing.
    const quiet = new Connector(node, new TransportLog({ notify: () => undefined }, init.clock));
    this.#clones = new CloneProbe({
      clock: init.clock,
      isOwn: (address) => this.#isOwn(address),
      dial: async (address) => {
        const result = await quiet.dialAny(inZones([address], zonesToTry()), '');
        // A check that has timed out also ends as `self`, and a slow handshake can look like `key`.
        return 'connection' in result || ['clone', 'refused', 'stopped'].includes(result.failure);
      },
    });
    this.#betterPath = new BetterPath({
      networks: localNetworks,
      linkTo: (peer) => this.#running?.table.primary(peer),
      listensAt: (address) => listensAt([address]),
      dial: (address, peer) => quiet.dial(address, peer, { force: true }),
    });
    this.#gossip = new Gossip(node.services.gossip, init.clusterName, this.#notes);
    this.relay = new Relay({
      node,
      upgrader: node.services.internals.upgrader,
      peers: () => this.peers(),
      connectionTo: (peer) => this.#running?.table.primary(peer)?.connection,
      hasLink: (peer) => this.#running?.table.hasLink(peer) ?? true,
    });
    const requests: KeyChannelInit = {
      node,
      network,
      clusterName: init.clusterName,
      peers: () => this.peers(),
      dial: async (peer, addresses) => {
        const known = [...addresses, ...this.addressesOf(peer)].flatMap(
          (address) => bareAddress(address) ?? [],
        );
        const result = await quiet.dialAny(this.#order(peer, [...new Set(known)]), peer);
        return 'connection' in result ? result.connection : undefined;
      },
    };
    this.keys = new Libp2pKeyChannel(requests);
    this.links = new LinkMeter(requests);
  }

  start(events: TransportEvents): void {
    if (this.#running !== undefined || this.#stopped !== undefined) return;
    const { table, dialer, bootstrap, mdns } = (this.#running = this.#createComponents(events));
    // A bootstrap address and an open connection are both signs of another node.
    if (this.#init.bootstrap.length === 0 && this.#node.getConnections().length === 0)
      this.#headStartMs = this.#init.earlySearch?.elapsedMs() ?? 0;
    this.#node.addEventListener('connection:open', (event: CustomEvent<Connection>) => {
      this.#headStartMs = 0;
      table.connected(event.detail);
    });
    this.#node.addEventListener('connection:close', (event: CustomEvent<Connection>) =>
      table.disconnected(event.detail),
    );
    this.#node.addEventListener('peer:identify', (event: CustomEvent<IdentifyResult>) => {
      dialer.learn(
        nodeId(event.detail.peerId.toString()),
        // Only the first few are kept, and a host may list many container bridges before its VPN.
        rankAddresses(event.detail.listenAddrs.map(String)),
        'seen',
      );
    });
    for (const connection of this.#node.getConnections()) table.connected(connection);
    this.#admit((channel, stream, connection) => table.inbound(channel, stream, connection));
    this.#gossip.start((from, bytes) => {
      // A node of the previous release passes on the beacons of nodes that are too old for this one.
      if (!table.isTooOld(from)) events.gossip(from, bytes);
    });
    const repair = new GossipRepair(this.#node, beaconTopic(this.#init.clusterName));
    this.#node.services.gossip.addEventListener('gossipsub:heartbeat', () =>
      repair.check(table.up().map((peer) => table.primary(peer)!.connection)),
    );
    for (const [peer, addresses] of this.#early) dialer.learn(peer, addresses, 'learned');
    this.#early.clear();
    bootstrap.start();
    mdns?.setSeeking(this.#seeking);
    mdns?.start();
  }

  stop(): void {
    if (this.#stopped !== undefined) return;
    const running = this.#running;
    this.#running = undefined;
    running?.bootstrap.stop();
    running?.dialer.stop();
    running?.table.stop();
    this.#gossip.stop();
    this.#clones.stop();
    this.#stopped = Promise.all([
      running?.mdns?.stop() ?? Promise.resolve(),
      this.#node.stop(),
    ]).then(
      () => undefined,
      (error: Error) => this.#notes.log('debug', 'stop-failed', error.message),
    );
  }

  stopped(): Promise<void> {
    return this.#stopped ?? Promise.resolve();
  }

  send(to: NodeId, channel: Channel, bytes: Uint8Array): boolean {
    if (bytes.byteLength > MESSAGE_BYTES_MAX) {
      this.#notes.warn(
        'message-too-large',
        channel,
        `a message on the ${channel} channel was not sent: ${bytes.byteLength} bytes exceeds the limit of ${MESSAGE_BYTES_MAX}`,
        { to, channel },
      );
      return false;
    }
    return this.#running?.table.primary(to)?.send(channel, bytes) ?? false;
  }

  queued(to: NodeId, channel: Channel): number {
    return this.#running?.table.primary(to)?.queued(channel) ?? 0;
  }

  peers(): NodeId[] {
    return this.#running?.table.up() ?? [];
  }

  headStartMs(): number {
    return this.#headStartMs;
  }

  isConnected(peer: NodeId): boolean {
    return this.#running?.table.primary(peer) !== undefined;
  }

  levelOf(peer: NodeId): number {
    return this.#running?.table.primary(peer)?.hello?.level ?? 0;
  }

  linkKindOf(peer: NodeId): LinkKind | undefined {
    const address = this.#running?.table.linkAddress(peer) ?? '';
    if (address === '') return undefined;
    if (isRelayed(address)) return 'relay';
    return webSocketUrl(address) === undefined ? 'tcp' : 'websocket';
  }

  linkAddressOf(peer: NodeId): string | undefined {
    const connection = this.#running?.table.primary(peer)?.connection;
    if (connection === undefined) return undefined;
    const remote = connection.remoteAddr.toString();
    if (connection.direction === 'outbound') return shortAddress(remote);
    // The source port of an inbound connection means nothing to a user.
    const host = hostPort(remote)?.host;
    const advertised = this.addressesOf(peer).find((address) => hostPort(address)?.host === host);
    return advertised === undefined ? host : shortAddress(advertised);
  }

  learn(peer: NodeId, addresses: readonly string[]): void {
    if (peer === this.self) {
      if (this.#running !== undefined) this.#clones.reported(addresses);
    } else if (this.#running !== undefined) this.#running.dialer.learn(peer, addresses, 'learned');
    else if (this.#stopped === undefined && this.#early.size < KNOWN_PEERS_MAX)
      this.#early.set(peer, addresses);
  }

  async dialOnce(peer: NodeId | '', addresses: readonly string[]): Promise<NodeId | undefined> {
    const order = dialOrder(inZones(addresses, zonesToTry()), this.addresses());
    const result = await this.#connector.dialAny(order, peer);
    if ('connection' in result) return nodeId(result.connection.remotePeer.toString());
    return result.failure === 'self' ? this.self : undefined;
  }

  forget(peer: NodeId): void {
    this.#early.delete(peer);
    this.#running?.dialer.forget(peer);
  }

  release(peer: NodeId): void {
    const running = this.#running;
    // A bootstrap address would only be dialled again.
    if (running === undefined || running.bootstrap.has(peer)) return;
    this.forget(peer);
    // Closing emits `peerDown`, which must not happen within this call.
    queueMicrotask(() => {
      if (!running.dialer.has(peer)) running.table.closeOutbound(peer);
    });
  }

  setQuiet(on: boolean): void {
    if (this.#running?.mdns !== undefined) this.#running.mdns.isQuiet = on;
  }

  addresses(): string[] {
    // Cache the addresses, because libp2p queries the interfaces each time, which costs more than
    // the rest of a keepalive.
    const now = this.#init.clock.now();
    if (now >= this.#addressesUntil) {
      this.#confirmPublicAddresses();
      const found = this.#node.getMultiaddrs().map(String);
      const isSame =
        found.length === this.#addresses.length &&
        found.every((address) => this.#addresses.includes(address));
      if (!isSame) this.#addresses = rankAddresses(found);
      this.#addressesUntil = now + ADDRESS_CACHE_MS;
    }
    return this.#addresses;
  }

  /**
   * Marks the public addresses of local interfaces as confirmed, so that libp2p advertises them.
   * Because of NAT, libp2p normally waits for an outside peer to confirm a public address. An
   * address on a local interface needs no confirmation, and many servers have no other address.
   */
  #confirmPublicAddresses(): void {
    const { addressManager } = this.#node.services.internals;
    for (const { multiaddr, type, verified } of addressManager.getAddressesWithMetadata())
      if (type === 'transport' && !verified)
        addressManager.confirmObservedAddr(multiaddr, { type: 'transport' });
  }

  addressesOf(peer: NodeId): string[] {
    return this.#running?.dialer.addressesOf(peer) ?? [];
  }

  isRejectedBy(peer: NodeId): boolean {
    if (this.isConnected(peer)) return false;
    const known = this.#lastAddresses(peer);
    // A restarted node learns its peers' addresses only once one of them accepts it.
    const candidates =
      known.length === 0 && this.peers().length === 0
        ? inZones(this.#running?.bootstrap.addresses() ?? [], zonesToTry())
        : known;
    return candidates.some((address) => this.#connector.isRejectedAt(address));
  }

  isLockedOut(): boolean {
    return this.peers().length === 0 && this.#connector.hasRejections();
  }

  neighbours(): Neighbour[] {
    return this.#neighbours.list(this.#running?.bootstrap.addresses() ?? []);
  }

  joinAddresses(): string[] {
    return joinAddresses(this.addresses());
  }

  setSeeking(on: boolean): void {
    this.#seeking = on;
    this.#running?.mdns?.setSeeking(on);
  }

  publish(bytes: Uint8Array): void {
    this.#gossip.publish(bytes);
  }

  redial(peer: NodeId, lastBootId: string, done: (outcome: RedialOutcome) => void): void {
    const running = this.#running;
    if (running === undefined) return;
    const finish = (outcome: RedialOutcome): void => {
      if (this.#running === running) done(outcome);
    };
    const init = {
      clock: this.#init.clock,
      table: running.table,
      confirm: (id: NodeId) => this.#confirm(id),
      dial: (id: NodeId) => this.#dialAgain(id),
    };
    void redial(init, peer, lastBootId).then((outcome) => queueMicrotask(() => finish(outcome)));
  }

  /**
   * Checks whether the peer's port is open. If the IP address of its last connection is known, only
   * that address is tried, because an unrelated process may listen at the others. The result is
   * false if a different node is connected at that address, for example after a container restarted
   * without its data.
   */
  listens(peer: NodeId, done: (listens: boolean) => void): void {
    const running = this.#running;
    if (running === undefined) return;
    const { dialer } = running;
    if (this.#isIndirect(peer)) return queueMicrotask(() => done(this.isConnected(peer)));
    const isOtherNodeOnHost = (other: NodeId): boolean =>
      other !== peer &&
      this.isConnected(other) &&
      dialer.lastHostOf(other) === dialer.lastHostOf(peer);
    const candidates = this.#lastAddresses(peer).filter(
      (address) => dialer.knownAt(address, isOtherNodeOnHost) === undefined,
    );
    void listensAt(candidates).then((listens) => {
      if (this.#running === running) done(listens);
    });
  }

  #createComponents(events: TransportEvents): Running {
    const { clock, bootId, clusterName, version } = this.#init;
    const notes = this.#notes;
    const { level = LEVEL } = this.#init;
    const hello = {
      wireVersion: WIRE_VERSION,
      nodeId: this.self,
      bootId,
      clusterName,
      version,
      level,
      levelMin: Math.min(level, LEVEL_MIN),
    };
    const table = new PeerTable({
      hello,
      clock,
      notes,
      events,
      streamSockets: this.#init.streamSockets,
      costOf: (address) => pathCost(address, localNetworks()),
      rated: ({ connection, cost }) => this.#betterPath.rated(connection, cost),
      up: (peer) => {
        this.keys.peerUp();
        bootstrap.peerUp();
        const { connection, cost } = table.primary(peer)!;
        const address = connection.remoteAddr.toString();
        // An inbound WebSocket may come from a proxy, whose host is not the peer's.
        const isFromProxy =
          connection.direction === 'inbound' && webSocketUrl(address) !== undefined;
        dialer.up(peer, isFromProxy ? '' : (hostPort(address)?.host ?? ''), cost);
      },
      gone: (peer, wasUp) => {
        dialer.gone(peer, wasUp);
        if (wasUp) bootstrap.gone(peer);
      },
      refused: (peer) => dialer.refused(peer),
      incompatible: ({ peer, connection }, other) => {
        const remote = connection.remoteAddr.toString();
        const address = bareAddress(remote) ?? remote;
        const report = (known: typeof other): void => {
          if (this.#running?.table === table)
            events.incompatiblePeer(peer, versionAdvice(hello, address, known));
        };
        if (other === undefined) void this.#versionsOf(peer).then(report);
        else queueMicrotask(() => report(other));
      },
    });
    const dialer: Dialer = new Dialer({
      self: this.self,
      clock,
      isConnected: (peer) => table.hasLink(peer),
      dial: async (peer, addresses) => failureOf(await this.#dialOrRelay(peer, addresses)),
      dialBetter: (peer, addresses) => {
        const order = this.#order(peer, addresses);
        // Any address is better than a relay, including those behind a proxy, which no probe reaches.
        if (dialer.wasRelayed(peer)) void this.#connector.dialAny(order, peer, { force: true });
        else void this.#betterPath.seek(peer, order);
      },
    });
    const bootstrap = new Bootstrap({
      entries: this.#init.bootstrap,
      conditions: this.#init.conditions,
      clock,
      notes,
      connectedAt: (address) => dialer.knownAt(address, (peer) => table.hasLink(peer)),
      isConnected: (peer) => table.hasLink(peer),
      isRejectedAt: (address) =>
        inZones([address], zonesToTry()).some((each) => this.#connector.isRejectedAt(each)),
      dial: async (address, peer) => {
        // If the bootstrap address contains this node's own ID, dial it without the ID. libp2p
        // would refuse to dial itself, but a clone may be at that address.
        const expected = peer === this.self ? '' : peer;
        const result = await this.#connector.dialAny(inZones([address], zonesToTry()), expected);
        return 'failure' in result
          ? result
          : { peer: nodeId(result.connection.remotePeer.toString()) };
      },
    });
    const mdns = this.#init.mdns
      ? new MdnsDiscovery({
          self: this.self,
          clusterName,
          clock,
          notes,
          addresses: (iface, family) => this.#addressesOnInterface(iface, family),
          found: (peer, addresses) => {
            if (peer === this.self) return this.#clones.reported(addresses);
            this.#headStartMs = 0;
            if (events.found?.(peer) !== false) dialer.learn(peer, addresses, 'seen');
          },
          earlySearch: this.#init.earlySearch,
        })
      : undefined;
    return { events, table, dialer, bootstrap, mdns };
  }

  /**
   * Returns a peer's protocol and Skein versions from libp2p's identify data. This is the fallback
   * for an incompatible peer that cannot exchange hello messages with us.
   */
  async #versionsOf(
    peer: NodeId,
  ): Promise<{ readonly wireVersion: number; readonly version: string } | undefined> {
    await new Promise<void>((resolve) => {
      this.#init.clock.setTimer(IDENTIFIED_MS, resolve);
    });
    const known = await this.#node.peerStore.get(peerIdFromString(peer)).catch(() => undefined);
    const agent = new TextDecoder().decode(known?.metadata.get('AgentVersion'));
    return versionsFromIdentify(known?.protocols ?? [], agent);
  }

  #isOwn(address: string): boolean {
    const endpoint = hostPort(withoutZone(address));
    const hosts = listInterfaces().flatMap(({ ip4, ip6 }) => [...ip4, ...ip6]);
    const isListening = endpoint?.port === this.port && hosts.includes(endpoint.host);
    return isListening || this.addresses().includes(`${address}/p2p/${this.self}`);
  }

  #order(peer: NodeId, addresses: readonly string[]): string[] {
    const known = inZones(addresses, zonesToTry());
    return dialOrder(known, this.addresses(), this.#running?.dialer.lastHostOf(peer));
  }

  /**
   * Returns the addresses to announce on an interface. The interface's own addresses come first,
   * including link-local ones.
   */
  #addressesOnInterface(iface: NetworkInterface, family: Family): string[] {
    const hosts = family === 4 ? iface.ip4 : iface.ip6;
    const own = this.addresses();
    const onLink =
      (this.#init.announce ?? []).length > 0 ? [] : linkLocalAddresses(hosts, this.#listening);
    return [
      ...new Set([
        ...own.filter((address) => hosts.includes(hostPort(address)?.host ?? '')),
        ...onLink.map((address) => `${address}/p2p/${this.self}`),
        ...own,
      ]),
    ];
  }

  /**
   * Opens a new connection to check whether a peer is alive. If the IP address of its last
   * connection is known, only that address is dialled. A failure at another address would not prove
   * that the process has exited.
   */
  async #dialAgain(peer: NodeId): Promise<DialResult> {
    if (this.#running?.dialer.wasRelayed(peer) === true) {
      await this.relay.connect(peer);
      return { failure: 'unreachable' };
    }
    const result = await this.#connector.dialAny(this.#lastAddresses(peer), peer, { force: true });
    return 'failure' in result && this.#isIndirect(peer) ? { failure: 'unreachable' } : result;
  }

  /** Whether a relay or proxy is in the way, so that a dial says nothing about the peer's process. */
  #isIndirect(peer: NodeId): boolean {
    return (
      this.#running?.dialer.wasRelayed(peer) === true || this.#lastAddresses(peer).some(isProxied)
    );
  }

  /**
   * Dials a peer. A firewall lets the dial time out, so relays are tried without waiting for it. A
   * slow handshake is no reason to try them: a second handshake would only add to the peer's load.
   */
  async #dialOrRelay(peer: NodeId, addresses: readonly string[]): Promise<DialResult> {
    const waitMs = this.#running?.dialer.wasRelayed(peer) === true ? 0 : RELAY_AFTER_MS;
    const relayLater = (): Timer =>
      this.#init.clock.setTimer(waitMs, () => void this.relay.connect(peer));
    let timer = relayLater();
    const result = await this.#connector.dialAny(this.#order(peer, addresses), peer, {
      onSocketOpen: () => timer.cancel(),
      // The next address may be behind a firewall.
      onHandshakeFailed: () => (timer = relayLater()),
    });
    timer.cancel();
    if ('failure' in result) void this.relay.connect(peer);
    return result;
  }

  #lastAddresses(peer: NodeId): string[] {
    const dialer = this.#running?.dialer;
    const order = this.#order(peer, dialer?.addressesOf(peer) ?? []);
    const host = dialer?.lastHostOf(peer) ?? '';
    const onLastHost = order.filter((address) => hostPort(address)?.host === host);
    if (onLastHost.length > 0) return onLastHost;
    // The address of the peer's container bridge may lead to this host, which says nothing about it.
    const networks = localNetworks();
    const elsewhere = order.filter((address) => pathKind(address, networks) !== 'bridge');
    return elsewhere.length > 0 ? elsewhere : order;
  }

  async #confirm(peer: NodeId): Promise<boolean> {
    const abort = new AbortController();
    const timer = this.#init.clock.setTimer(CONFIRM_TIMEOUT_MS, () => abort.abort());
    try {
      await this.#node.services.ping.ping(peerIdFromString(peer), { signal: abort.signal });
      return true;
    } catch {
      return false;
    } finally {
      timer.cancel();
    }
  }
}

function failureOf(
  result: DialResult,
): Extract<DialResult, { failure: unknown }>['failure'] | undefined {
  return 'failure' in result ? result.failure : undefined;
}

/**
 * Returns the IPv6 zones (local interfaces) through which a link-local address might be reachable.
 */
function zonesToTry(): string[] {
  return listInterfaces()
    .filter(({ internal, zone }) => !internal && zone !== '')
    .map(({ zone }) => zone)
    .slice(0, ZONES_TRIED_MAX);
}
