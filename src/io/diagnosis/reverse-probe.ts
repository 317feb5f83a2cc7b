/**
 * Performs the handshake with a node on the LAN whose firewall admits no connections. The probe
 * announces itself with mDNS, as a node would, and waits to be dialled.
 */
import { nodeId } from '../../core/lib/ids.ts';
import { addressAt, hostOf, hostPort } from '../libp2p/addresses.ts';
import { listInterfaces } from '../libp2p/discovery/interfaces.ts';
import { encodeMdnsResponse } from '../libp2p/discovery/mdns-packets.ts';
import { serviceTag } from '../libp2p/discovery/mdns-query.ts';
import { Multicast } from '../libp2p/discovery/multicast.ts';
import { DIAL_TIMEOUT_MS, HELLO_TIMEOUT_MS, MDNS_RESPONSE_INTERVAL_MS } from '../libp2p/limits.ts';
import { receiveHello, startProbeNode } from './probe-node.ts';

/**
 * @param expected The multiaddr of each node that may dial, by node ID.
 * @returns The first of these nodes that proves to be a member, or undefined if none does in time.
 */
export async function reverseProbe(
  expected: ReadonlyMap<string, string>,
  psk: Uint8Array,
  clusterName: string,
): Promise<string | undefined> {
  if (expected.size === 0) return undefined;
  const node = await startProbeNode(psk, Array.from(expected.values(), hostOf));
  const self = nodeId(node.peerId.toString());
  const { port } = hostPort(String(node.getMultiaddrs()[0]))!;
  const multicast = new Multicast({ received: () => undefined });
  const announce = (): void =>
    void multicast.send(listInterfaces(), ({ ip4 }, family) => {
      const addresses = ip4.map((host) => `${addressAt({ host, port })}/p2p/${self}`);
      return family === 4
        ? encodeMdnsResponse(serviceTag(clusterName), self, addresses)
        : undefined;
    });
  const member = Promise.withResolvers<string | undefined>();
  const timeout = setTimeout(() => member.resolve(undefined), DIAL_TIMEOUT_MS + HELLO_TIMEOUT_MS);
  const repeats = setInterval(announce, MDNS_RESPONSE_INTERVAL_MS);
  try {
    await receiveHello(node, (hello, peer) => {
      if (expected.has(peer) && hello.clusterName === clusterName) member.resolve(peer);
    });
    announce();
    return await member.promise;
  } finally {
    clearTimeout(timeout);
    clearInterval(repeats);
    await multicast.close();
    await node.stop();
  }
}
