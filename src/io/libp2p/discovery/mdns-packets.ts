/**
 * Encodes and decodes mDNS packets in libp2p's format (https://github.com/libp2p/specs,
 * discovery/mdns): one service name per cluster name, and a TXT record with the addresses of each
 * node.
 */
import { AUTHORITATIVE_ANSWER, decode, encode, type Answer } from 'dns-packet';
import { peerIdFromString } from '@libp2p/peer-id';
import type { NodeId } from '../../../core/lib/ids.ts';
import { nodeId } from '../../../core/lib/ids.ts';
import { isLinkLocalIp6, peerOf, withZone } from '../addresses.ts';
import { MDNS_TEXT_BYTES_MAX, MDNS_TTL_S } from '../limits.ts';

/** The maximum length of one string in a TXT record. */
const TEXT_LENGTH_MAX = 255;
const ADDRESS = 'dnsaddr=';

/**
 * Encodes a response.
 * @param addresses Multiaddrs with the peer ID, best first. Those that do not fit in one packet are
 * omitted.
 */
export function encodeMdnsResponse(
  tag: string,
  self: NodeId,
  addresses: readonly string[],
): Uint8Array {
  const name = `${self}.${tag}`;
  const texts: string[] = [];
  let bytesLeft = MDNS_TEXT_BYTES_MAX;
  for (const address of addresses) {
    const text = `${ADDRESS}${address}`;
    bytesLeft -= text.length + 1;
    if (bytesLeft < 0) break;
    if (text.length <= TEXT_LENGTH_MAX) texts.push(text);
  }
  return encode({
    type: 'response',
    flags: AUTHORITATIVE_ANSWER,
    answers: [
      { name: tag, type: 'PTR', class: 'IN', ttl: MDNS_TTL_S, data: name },
      { name, type: 'TXT', class: 'IN', ttl: MDNS_TTL_S, data: texts },
    ],
  });
}

export type MdnsPacket =
  | { readonly type: 'question' }
  | { readonly type: 'answer'; readonly peer: NodeId; readonly addresses: readonly string[] };

/**
 * Decodes a packet.
 * @param zone The interface on which the packet arrived, which is added to link-local addresses.
 * @returns Undefined for packets that are malformed or belong to other services, such as printers.
 */
export function decodeMdnsPacket(
  bytes: Uint8Array,
  tag: string,
  zone: string,
): MdnsPacket | undefined {
  try {
    const packet = decode(Buffer.from(bytes));
    if (packet.type === 'query')
      return packet.questions?.some(({ name }) => isSame(name, tag))
        ? { type: 'question' }
        : undefined;
    const records = [...(packet.answers ?? []), ...(packet.additionals ?? [])];
    if (!records.some((record) => record.type === 'PTR' && isSame(record.name, tag)))
      return undefined;
    const addresses = records.flatMap(addressesIn);
    const peer = peerOf(addresses[0] ?? '');
    return {
      type: 'answer',
      peer: nodeId(peerIdFromString(peer).toString()),
      addresses: addresses
        .filter((address) => peerOf(address) === peer)
        .map((address) => (isLinkLocalIp6(address) ? withZone(address, zone) : address)),
    };
  } catch {
    return undefined;
  }
}

function isSame(name: string, tag: string): boolean {
  return name.toLowerCase() === tag;
}

function addressesIn(record: Answer): string[] {
  if (record.type !== 'TXT') return [];
  return [record.data]
    .flat()
    .map(String)
    .filter((text) => text.startsWith(ADDRESS))
    .map((text) => text.slice(ADDRESS.length));
}
