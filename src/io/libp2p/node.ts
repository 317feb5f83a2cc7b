/** Configures and starts the libp2p node on the first free port. */
import { createServer, type AddressInfo } from 'node:net';
import { identify, type Identify } from '@libp2p/identify';
import type { Libp2p, PrivateKey, Upgrader } from '@libp2p/interface';
import { noise } from '@libp2p/noise';
import { ping, type Ping } from '@libp2p/ping';
import { yamux } from '@libp2p/yamux';
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import type { GossipSub, GossipSubComponents } from '@chainsafe/libp2p-gossipsub';
import { createLibp2p } from 'libp2p';
import { errorMessage, SkeinError } from '../../errors.ts';
import type { Observer } from '../../ports/observer.ts';
import {
  addressAt,
  asWebSocket,
  hostPort,
  isLoopback,
  linkLocalAddresses,
  peerOf,
  withoutZone,
  type Listening,
} from './addresses.ts';
import { listInterfaces } from './discovery/interfaces.ts';
import { withCloneCheck, type CloneCheckInit } from './discovery/clone-check.ts';
import { batchGossipWindowUpdates, gossipService } from './gossip.ts';
import {
  CONNECTIONS_MAX,
  DIALS_PARALLEL_MAX,
  DIAL_TIMEOUT_MS,
  INBOUND_CONNECTIONS_PER_SECOND_MAX,
  INBOUND_PENDING_MAX,
  PINGS_PARALLEL_MAX,
  PORT_TRIES_MAX,
  SOCKET_IDLE_MS,
  STREAM_WINDOW_BYTES,
} from './limits.ts';
import { withLivenessCheck } from './liveness.ts';
import { libp2pLogger } from './logger.ts';
import { noiseCipher } from './noise-cipher.ts';
import { PrivateNetwork } from './protector.ts';
import { withFastPath } from './channels/fast-path.ts';
import { linkLocalTcp } from './link-local-tcp.ts';
import { withSharedPort, type SharedPortProtocol } from './shared-port.ts';
import { avoidDecoderExceptions } from './tuning.ts';
import { webSocketDialer } from './websocket/dial.ts';

export type SkeinLibp2p = Libp2p<{
  identify: Identify;
  ping: Ping;
  gossip: GossipSub;
  internals: Internals;
}>;
/** The internal libp2p components that Skein uses. */
interface Internals {
  readonly upgrader: Upgrader;
  readonly registrar: GossipSubComponents['registrar'];
  readonly addressManager: {
    getAddressesWithMetadata(): readonly {
      readonly multiaddr: Multiaddr;
      readonly type: string;
      readonly verified: boolean;
    }[];
    confirmObservedAddr(address: Multiaddr, options: { readonly type: 'transport' }): void;
  };
}

/** The default listen addresses. IPv6 is skipped if it is unavailable or its port is in use. */
const ALL_HOSTS = ['0.0.0.0', '::'];

export interface ListenOptions {
  /**
   * The IP addresses to bind.
   * @default all addresses of this host
   */
  readonly hosts?: readonly string[];
  /** The port, or 0 for any free port. */
  readonly port: number;
  /** Whether a port in use is an error. If false, the next free port is used. */
  readonly fixed: boolean;
  /**
   * Whether the port also accepts WebSocket connections, and is advertised as a WebSocket address.
   * @default false
   */
  readonly webSocket?: boolean;
}

export interface NodeInit {
  readonly privateKey: PrivateKey;
  readonly psk: Uint8Array;
  readonly clusterName: string;
  readonly version: string;
  readonly listen: ListenOptions;
  readonly announce: readonly string[];
  readonly clones: CloneCheckInit;
  /** Other protocols that are accepted on the same port. */
  readonly sharedProtocols?: readonly SharedPortProtocol[];
  /** If set, receives libp2p's own log. */
  readonly debug: Observer | undefined;
}

/** @throws SkeinError OPTION_INVALID when no port could be bound. */
export async function startLibp2p(init: NodeInit): Promise<{
  readonly node: SkeinLibp2p;
  readonly listening: Listening;
  readonly network: PrivateNetwork;
}> {
  const network = new PrivateNetwork(init.psk);
  const { port: wanted, fixed, hosts = ALL_HOSTS } = init.listen;
  const needed = hosts === ALL_HOSTS ? ['0.0.0.0'] : hosts;
  const tries = fixed && wanted !== 0 ? 1 : PORT_TRIES_MAX + 1;
  for (let i = 0; i < tries && wanted + i <= 65_535; i++) {
    const port = wanted === 0 ? await anyPort(needed[0]!) : wanted + i;
    if (!(await isFree(needed, port))) continue;
    const listening = { hosts, port };
    const node = await createNode(init, listening, network);
    batchGossipWindowUpdates(node, node.services.gossip);
    try {
      await node.start();
      return { node, listening, network };
    } catch (error) {
      if (!/EADDRINUSE/.test(String(error))) throw cannotListen(hosts, port, error);
      // Another process took the port between the check and the bind.
    }
  }
  throw cannotListen(
    hosts,
    wanted,
    new Error(
      tries === 1 ? 'the port is in use' : `this and the next ${PORT_TRIES_MAX} ports are in use`,
    ),
  );
}

async function createNode(
  init: NodeInit,
  listening: Listening,
  network: PrivateNetwork,
): Promise<SkeinLibp2p> {
  const { hosts, port } = listening;
  const muxer = yamux({ streamOptions: { maxStreamWindowSize: STREAM_WINDOW_BYTES } });
  const encrypter = noise({ crypto: noiseCipher });
  const tcp = linkLocalTcp({
    outboundSocketInactivityTimeout: SOCKET_IDLE_MS,
    inboundSocketInactivityTimeout: SOCKET_IDLE_MS,
  });
  const webSocket =
    init.listen.webSocket === true ? await import('./websocket/listen.ts') : undefined;
  const advertised = (address: Multiaddr): Multiaddr =>
    webSocket === undefined ? address : multiaddr(asWebSocket(address.toString()));
  return await createLibp2p({
    start: false,
    privateKey: init.privateKey,
    logger: libp2pLogger(init.debug),
    nodeInfo: { name: 'skein', version: init.version },
    addresses: {
      listen: hosts.map((host) => addressAt({ host, port })),
      announce: [...init.announce],
      announceFilter: (addresses) =>
        init.announce.length === 0 ? reachable(addresses, listening).map(advertised) : addresses,
    },
    transports: [
      (components) =>
        withSharedPort(tcp(components), (server, options) => [
          ...(init.sharedProtocols ?? []),
          ...(webSocket === undefined
            ? []
            : [webSocket.webSocketProtocol(components, server, options)]),
        ]),
      webSocketDialer,
    ],
    connectionProtector: () => network,
    connectionEncrypters: [
      (components: Parameters<typeof encrypter>[0]) =>
        withCloneCheck(encrypter(components), components.peerId, init.clones),
    ],
    streamMuxers: [() => withFastPath(avoidDecoderExceptions(withLivenessCheck(muxer())))],
    connectionGater: { denyDialMultiaddr: () => false },
    connectionManager: {
      maxConnections: CONNECTIONS_MAX,
      inboundConnectionThreshold: INBOUND_CONNECTIONS_PER_SECOND_MAX,
      maxIncomingPendingConnections: INBOUND_PENDING_MAX,
      maxParallelDials: DIALS_PARALLEL_MAX,
      dialTimeout: DIAL_TIMEOUT_MS,
      addressDialTimeout: DIAL_TIMEOUT_MS,
      inboundUpgradeTimeout: DIAL_TIMEOUT_MS,
    },
    connectionMonitor: { enabled: false },
    services: {
      identify: identify(),
      ping: ping({ maxInboundStreams: PINGS_PARALLEL_MAX, maxOutboundStreams: PINGS_PARALLEL_MAX }),
      gossip: gossipService(init.clusterName),
      internals: (components: Internals): Internals => ({
        upgrader: components.upgrader,
        registrar: components.registrar,
        addressManager: components.addressManager,
      }),
    },
  });
}

/**
 * Returns the addresses to advertise. Link-local addresses are included only if the host has no
 * others, as with two laptops joined by a cable.
 */
function reachable(found: Multiaddr[], listening: Listening): Multiaddr[] {
  const addresses = found.map((address) => multiaddr(withoutZone(address.toString())));
  if (addresses.some((address) => !isLoopback(hostPort(address.toString())?.host ?? '')))
    return addresses;
  const [first] = addresses;
  if (first === undefined) return addresses;
  const peer = peerOf(first.toString());
  const hosts = listInterfaces().flatMap(({ ip4, ip6 }) => [...ip4, ...ip6]);
  return [
    ...addresses,
    ...linkLocalAddresses(hosts, listening).map((address) => multiaddr(`${address}/p2p/${peer}`)),
  ];
}

/** Returns a free port on `host`. A node uses the same port on all its addresses. */
function anyPort(host: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (error) => reject(cannotListen([host], 0, error)));
    server.listen({ host, port: 0 }, () => {
      const { port } = server.address() as AddressInfo;
      server.close(() => resolve(port));
    });
  });
}

/**
 * Returns whether the port is free on all of the addresses. This is checked in advance, because
 * libp2p starts successfully even if it can bind only one of them.
 * @throws SkeinError OPTION_INVALID if an address cannot be bound at all.
 */
async function isFree(hosts: readonly string[], port: number): Promise<boolean> {
  const tries = hosts.map(
    (host) =>
      new Promise<boolean>((resolve, reject) => {
        const server = createServer();
        server.once('error', (error: NodeJS.ErrnoException) => {
          if (error.code === 'EADDRINUSE') resolve(false);
          else reject(cannotListen([host], port, error));
        });
        server.listen({ host, port, ipv6Only: host.includes(':') }, () =>
          server.close(() => resolve(true)),
        );
      }),
  );
  return (await Promise.all(tries)).every(Boolean);
}

function cannotListen(hosts: readonly string[], port: number, cause: unknown): SkeinError {
  const reason = errorMessage(cause);
  if (cause instanceof Error && 'code' in cause && cause.code === 'EADDRNOTAVAIL')
    return new SkeinError(
      'OPTION_INVALID',
      `--p2p-host ${hosts.join(', ')} is not an address of this host`,
      { option: 'p2p-host' },
      { cause },
    );
  return new SkeinError(
    'OPTION_INVALID',
    `cannot listen on ${hosts.join(', ')} port ${port}: ${reason}; choose another with --p2p-port`,
    { option: 'p2p-port', port },
    { cause },
  );
}
