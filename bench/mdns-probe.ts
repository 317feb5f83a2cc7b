/**
 * Records the IPv4 mDNS packets of other hosts, and prints them as JSON. It prints an empty line
 * first, as soon as it is listening.
 *
 *     node bench/mdns-probe.ts ADDRESS MILLISECONDS QUERIES_PER_SECOND
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { decode } from 'dns-packet';
import { encodeMdnsQuery, serviceTag } from '../src/io/libp2p/discovery/mdns-query.ts';
import { MDNS_PORT } from '../src/io/libp2p/limits.ts';

const GROUP = '224.0.0.251';

export interface Packet {
  readonly atMs: number;
  readonly from: string;
  readonly isQuery: boolean;
}

const [address = '', ms, queriesPerSecond] = process.argv.slice(2);
const packets: Packet[] = [];
const socket = createSocket('udp4');
socket.on('message', (bytes, { address: from }) => {
  if (from !== address)
    packets.push({ atMs: performance.now(), from, isQuery: decode(bytes).type === 'query' });
});
await once(socket.bind(MDNS_PORT), 'listening');
socket.addMembership(GROUP, address);
process.stdout.write('\n');

const query = encodeMdnsQuery(serviceTag('skein'));
const timer =
  Number(queriesPerSecond) > 0
    ? setInterval(() => socket.send(query, MDNS_PORT, GROUP), 1000 / Number(queriesPerSecond))
    : undefined;
await sleep(Number(ms));
clearInterval(timer);
socket.close();
process.stdout.write(JSON.stringify(packets));
