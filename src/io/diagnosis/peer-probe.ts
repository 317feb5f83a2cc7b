/**
 * Performs the real handshake with a node, under a temporary identity. The probe reads the node's
 * hello message but never sends its own, so the node does not count it as a peer. The node drops
 * such a connection after HELLO_TIMEOUT_MS, which bounds the time for measurements.
 */
import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import {
  addressAt,
  bareAddress,
  inZones,
  peerOf,
  socketAddress,
  webSocketUrl,
} from '../libp2p/addresses.ts';
import type { Hello } from '../libp2p/channels/hello.ts';
import { listInterfaces } from '../libp2p/discovery/interfaces.ts';
import { DIAL_TIMEOUT_MS, HELLO_TIMEOUT_MS, ZONES_TRIED_MAX } from '../libp2p/limits.ts';
import { knock, type KnockFailure } from './knock.ts';
import { measureLink, type LinkMeasures } from './measure-link.ts';
import { receiveHello, startProbeNode } from './probe-node.ts';
import { ProxyError } from '../../proxy/proxy-error.ts';

export type ProbeFailure =
  | KnockFailure
  /** The proxy in HTTP_PROXY or HTTPS_PROXY did not lead to the node. */
  | 'proxy'
  /** A node responded, but the handshake failed. */
  | 'key'
  /** The node that responded is not the expected one. */
  | 'other-node'
  /** The address leads back to a node on whose behalf the probe is made. */
  | 'self'
  /** The handshake succeeded, but the node sent no hello message that this version can read. */
  | 'version';

export type ProbeResult =
  | { readonly failure: ProbeFailure; readonly reason?: string }
  | { readonly peer: string; readonly hello: Hello; readonly measures: LinkMeasures };

export interface ProbeOptions {
  /** The ID of the node to find. The default is the ID in the address, if it has one. */
  readonly expected?: string | undefined;
  /** The IDs of this host's nodes. If no node is expected, any node but these is accepted. */
  readonly ownIds?: readonly string[];
  /** Whether to measure the link too, which takes about a second. */
  readonly measure?: boolean;
}

/** One failed handshake does not prove a wrong key, because a busy node may time out. */
const HANDSHAKE_TRIES = 2;

/**
 * @param address A multiaddr.
 * @param psk The `psk` of the cluster key.
 */
export async function probePeer(
  address: string,
  psk: Uint8Array,
  { expected = peerOf(address), ownIds = [], measure = false }: ProbeOptions = {},
): Promise<ProbeResult> {
  const found = await reach(address);
  if (typeof found !== 'string') return found;
  for (let tries = 1; ; tries++) {
    const result = await handshake(found, psk, measure);
    if ('failure' in result) {
      if (tries < HANDSHAKE_TRIES) continue;
      return result;
    }
    if (result.peer === expected) return result;
    if (ownIds.includes(result.peer)) return { failure: 'self' };
    return expected === '' ? result : { failure: 'other-node' };
  }
}

/** Returns the multiaddr at which something like a node responded, or the failure. */
async function reach(address: string): Promise<string | ProbeResult> {
  const url = webSocketUrl(address);
  if (url !== undefined) {
    const failure = await (await import('./knock-websocket.ts')).knockWebSocket(url);
    if (failure instanceof ProxyError) return { failure: 'proxy', reason: failure.message };
    return failure === undefined ? bareAddress(address)! : { failure };
  }
  const zones = listInterfaces().filter(({ internal, zone }) => !internal && zone !== '');
  const places = inZones([address], zones.map(({ zone }) => zone).slice(0, ZONES_TRIED_MAX))
    .map(socketAddress)
    .filter((place) => place !== undefined);
  const knocks = await Promise.all(places.map(knock));
  const found = knocks.find((one) => 'host' in one) ?? knocks[0] ?? { failure: 'no-host' };
  return 'failure' in found ? found : addressAt(found);
}

async function handshake(address: string, psk: Uint8Array, measure: boolean): Promise<ProbeResult> {
  const node = await startProbeNode(psk);
  const greeting = Promise.withResolvers<Hello | undefined>();
  const timer = setTimeout(() => greeting.resolve(undefined), DIAL_TIMEOUT_MS + HELLO_TIMEOUT_MS);
  let connection: Connection | undefined;
  try {
    await receiveHello(node, greeting.resolve);
    connection = await node
      .dial(multiaddr(address), { signal: AbortSignal.timeout(DIAL_TIMEOUT_MS) })
      .catch(() => undefined);
    if (connection === undefined) return { failure: 'key' };
    connection.addEventListener('close', () => greeting.resolve(undefined));
    const hello = await greeting.promise;
    if (hello === undefined) return { failure: 'version' };
    const peer = connection.remotePeer.toString();
    return { peer, hello, measures: measure ? await measureLink(connection) : {} };
  } finally {
    clearTimeout(timer);
    connection?.abort(new Error('the probe has finished'));
    await node.stop();
  }
}
