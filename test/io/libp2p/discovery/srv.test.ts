/** Tests bootstrap names with SRV records, against a DNS server on loopback. */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import dns from 'node:dns/promises';
import test, { type TestContext } from 'node:test';
import { resolveName } from '../../../../src/io/libp2p/discovery/resolve-name.ts';
import { makeTransport, silence, stopAll, until } from '../support.ts';

const NAME = '_skein._tcp.cluster.test';
const HEADER_BYTES = 12;

type SrvRecord = readonly [priority: number, port: number, target: string];

function words(...values: number[]): Buffer {
  return Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));
}

function encodeRecord([priority, port, target]: SrvRecord): Buffer {
  const labels = target.split('.').filter(Boolean);
  const name = `${labels.map((label) => String.fromCodePoint(label.length) + label).join('')}\0`;
  const data = Buffer.concat([words(priority, 0, port), Buffer.from(name)]);
  // A pointer to the question's name, type SRV, class IN, a TTL of 0 and the length.
  return Buffer.concat([words(0xc000 + HEADER_BYTES, 33, 1, 0, 0, data.length), data]);
}

/** Makes this process use a DNS server that answers each query with the current records. */
async function serve(t: TestContext, records: readonly SrvRecord[]): Promise<void> {
  const server = createSocket('udp4', (query, { port, address }) => {
    const question = query.subarray(HEADER_BYTES, query.indexOf(0, HEADER_BYTES) + 5);
    const header = words(query.readUInt16BE(0), 0x8580, 1, records.length, 0, 0);
    server.send(Buffer.concat([header, question, ...records.map(encodeRecord)]), port, address);
  });
  await new Promise<void>((resolve) => server.bind(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  dns.setServers([`127.0.0.1:${server.address().port}`]);
}

test('sorts SRV records by priority and ignores the "." target', async (t) => {
  const records: SrvRecord[] = [
    [20, 9002, 'localhost'],
    [10, 9001, 'localhost'],
    [0, 9003, '.'],
  ];
  await serve(t, records);
  const places = await resolveName({ host: NAME, port: 9000 });
  assert.deepEqual([...new Set(places.map(({ port }) => port))], [9001, 9002]);
  records.splice(0, 2);
  await assert.rejects(resolveName({ host: NAME, port: 9000 }), /SRV records have no target/);
});

test('a node connects to every target of an SRV bootstrap name [full]', async (t) => {
  const seeds = [await makeTransport(), await makeTransport()];
  const joiner = await makeTransport({ bootstrap: [NAME] });
  t.after(() => stopAll([joiner, ...seeds]));
  await serve(
    t,
    seeds.map(({ port }) => [0, port, 'localhost']),
  );
  for (const node of [...seeds, joiner]) node.start(silence);
  await until(() => seeds.every(({ self }) => joiner.isConnected(self)), 'it found both');
});
