/** Sends one mDNS query for a cluster name and collects the responses. */
import { setTimeout as delay } from 'node:timers/promises';
import { mergedAddresses } from '../libp2p/addresses.ts';
import { listInterfaces } from '../libp2p/discovery/interfaces.ts';
import { decodeMdnsPacket } from '../libp2p/discovery/mdns-packets.ts';
import { encodeMdnsQuery, serviceTag } from '../libp2p/discovery/mdns-query.ts';
import { Multicast } from '../libp2p/discovery/multicast.ts';
import { KNOWN_PEERS_MAX, MDNS_RESPONSE_INTERVAL_MS } from '../libp2p/limits.ts';

export interface MdnsScan {
  /** Why multicast does not work on this host, or ''. */
  readonly problem: string;
  /** The multiaddrs of each node that responded, by node ID. Its key may be a different one. */
  readonly nodes: ReadonlyMap<string, readonly string[]>;
}

export async function scanMdns(clusterName: string): Promise<MdnsScan> {
  const tag = serviceTag(clusterName);
  const nodes = new Map<string, readonly string[]>();
  let hasReceived = false;
  const multicast = new Multicast({
    received: (bytes, host) => {
      const packet = decodeMdnsPacket(bytes, tag, host.split('%')[1] ?? '');
      hasReceived ||= packet !== undefined;
      // A node responds once for each interface and IP version, with different addresses.
      if (packet?.type === 'answer' && nodes.size < KNOWN_PEERS_MAX)
        nodes.set(packet.peer, mergedAddresses(nodes.get(packet.peer) ?? [], packet.addresses));
    },
  });
  try {
    const error = await multicast.send(listInterfaces(), () => encodeMdnsQuery(tag));
    if (error !== undefined) return { problem: `a query cannot be sent: ${error.message}`, nodes };
    await delay(1.5 * MDNS_RESPONSE_INTERVAL_MS);
    // Multicast is looped back, so at least the query itself should have arrived.
    return { problem: hasReceived ? '' : 'this host receives no multicast packets', nodes };
  } finally {
    await multicast.close();
  }
}
