/** Encodes the mDNS query. It is sent before libp2p is loaded, so this file must not import it. */
import { encode } from 'dns-packet';

const LABEL_LENGTH_MAX = 63;

/** Returns the DNS service name for a cluster name. */
export function serviceTag(clusterName: string): string {
  const label = clusterName
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]+/g, '-')
    .slice(0, LABEL_LENGTH_MAX - '_skein-'.length);
  return `_skein-${label}._udp.local`;
}

export function encodeMdnsQuery(tag: string): Uint8Array {
  return encode({ type: 'query', questions: [{ name: tag, type: 'PTR' }] });
}
