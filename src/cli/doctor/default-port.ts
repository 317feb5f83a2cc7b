/** Recognises an address that has the right host but the wrong port, such as that of the web UI. */
import { probePeer, type ProbeFailure } from '../../io/diagnosis/peer-probe.ts';
import { addressAt, hostPort, webSocketUrl } from '../../io/libp2p/addresses.ts';
import { P2P_PORT_DEFAULT } from '../../options/values.ts';
import { explainFailure, shownAddress, type Explanation } from './probe-failure.ts';

/** The failures that a wrong port can cause. */
const WRONG_PORT: ReadonlySet<ProbeFailure> = new Set([
  'refused',
  'blocked',
  'silent',
  'mute',
  'other-program',
]);

interface Prober {
  readonly psk: Uint8Array;
  /** The ID of the node that is running on this host, if there is one. */
  readonly ownIds: readonly string[];
}

/**
 * Explains the failure of an address that the user gave. If a node answers on the default port of
 * that host, the advice names it.
 * @param address A multiaddr.
 */
export async function explainGivenAddress(
  address: string,
  { failure, reason }: { readonly failure: ProbeFailure; readonly reason?: string | undefined },
  { psk, ownIds }: Prober,
): Promise<Explanation> {
  const explanation = explainFailure(failure, address, reason);
  const endpoint = webSocketUrl(address) === undefined ? hostPort(address) : undefined;
  if (!WRONG_PORT.has(failure) || endpoint === undefined || endpoint.port === P2P_PORT_DEFAULT)
    return explanation;
  const usual = addressAt({ host: endpoint.host, port: P2P_PORT_DEFAULT });
  const result = await probePeer(usual, psk, { ownIds });
  const isNode = 'hello' in result || result.failure === 'key' || result.failure === 'version';
  if (!isNode) return explanation;
  const advice = `A node answers at ${shownAddress(usual)}. Unless you meant another node on that host, use this address instead.`;
  return { ...explanation, advice };
}
