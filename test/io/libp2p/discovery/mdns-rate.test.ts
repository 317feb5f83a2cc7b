/** mDNS queries back off, and responses are limited to one round a second. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { QuerySchedule } from '../../../../src/io/libp2p/discovery/query-schedule.ts';
import { inOwnNetwork, noOwnNetwork } from '../network-namespace.ts';

/** Returns the seconds at which the nodes of one network send their next `count` queries. */
function queryTimes(nodes: readonly QuerySchedule[], count: number): number[] {
  const times: number[] = [];
  while (times.length < count) {
    const now = Math.min(...nodes.map(({ dueAt }) => dueAt));
    for (const { dueAt } of nodes) if (dueAt === now) times.push(now / 1000);
    for (const [index, node] of nodes.entries()) node.queried(now, index / nodes.length);
  }
  return times;
}

test('the mDNS query interval backs off to 16 seconds and resets on restart', () => {
  const node = new QuerySchedule();
  node.restart(0);
  assert.deepEqual(queryTimes([node], 8), [0, 1, 2, 4, 8, 16, 32, 48]);
  node.restart(50_000);
  assert.deepEqual(queryTimes([node], 4), [50, 51, 52, 54]);
});

test('a hundred idle nodes send a total of one mDNS query per interval', () => {
  const nodes = Array.from({ length: 100 }, () => new QuerySchedule());
  for (const node of nodes) node.queried(60_000, 0);
  const times = queryTimes(nodes, 110).slice(100);
  for (const [index, time] of times.slice(1).entries()) {
    const interval = time - times[index]!;
    assert.ok(interval >= 12 && interval <= 16, `${interval} s`);
  }
});

test(
  'mDNS responses are limited to one per second and remain compatible with @libp2p/mdns [full]',
  { skip: noOwnNetwork },
  () => {
    const { responses, seconds } = inOwnNetwork(
      ['10.9.0.1/24'],
      `const { execSync } = await import('node:child_process');
      const { createSocket } = await import('node:dgram');
      const { mdns } = await import('@libp2p/mdns');
      const { encodeMdnsQuery, serviceTag } = await import('${new URL('../../../../src/io/libp2p/discovery/mdns-query.ts', import.meta.url).href}');
      execSync('ip route add default dev wan');
      const node = await makeTransport({ listen: { port: 0, fixed: true }, mdns: true });
      const socket = createSocket({ type: 'udp4', reuseAddr: true });
      await new Promise((resolve) => socket.bind(5353, resolve));
      socket.addMembership('224.0.0.251');
      let responses = 0;
      socket.on('message', (bytes) => (responses += bytes[2] >> 7));

      const log = Object.assign(() => {}, { trace() {}, error() {} });
      const library = mdns({ serviceTag: serviceTag('test') })({
        addressManager: { getAddresses: () => [] },
        logger: { forComponent: () => log },
      });
      let isFound = false;
      library.addEventListener('peer', ({ detail }) => (isFound ||= String(detail.id) === node.self));
      await library.start();

      const startedAt = performance.now();
      node.start(silence);
      await until(() => responses > 0, 'the node announces itself');
      const before = responses;
      for (let i = 0; i < 50; i++) socket.send(encodeMdnsQuery(serviceTag('test')), 5353, '224.0.0.251');
      await until(() => responses > before && isFound, 'the burst gets a response');
      // Surplus responses would arrive during this time. The limit grows with the time that passes.
      await new Promise((resolve) => setTimeout(resolve, 200));
      console.log(JSON.stringify({ responses, seconds: (performance.now() - startedAt) / 1000 }));
      socket.close();
      await Promise.all([library.stop(), stopAll([node])]);`,
    ) as { responses: number; seconds: number };
    // A round has the library's response to its first query, and one for all later queries.
    assert.ok(responses <= 2 * Math.floor(1 + seconds), `${responses} responses in ${seconds} s`);
  },
);

test(
  'an early mDNS query shortens peer discovery at startup unless another node responds [full]',
  { skip: noOwnNetwork },
  () => {
    const headStarts = inOwnNetwork(
      ['10.9.0.1/24'],
      `const { EarlySearch } = await import('${new URL('../../../../src/io/libp2p/discovery/early-search.ts', import.meta.url).href}');
      const nodes = [];
      const headStarts = [];
      for (const loadingMs of [100, 1500]) {
        const earlySearch = new EarlySearch();
        await earlySearch.query('test');
        await new Promise((resolve) => setTimeout(resolve, loadingMs));
        const node = await makeTransport({ listen: { port: 0, fixed: true }, mdns: true, earlySearch });
        node.start(silence);
        headStarts.push(node.headStartMs());
        nodes.push(node);
      }
      await until(() => nodes.every((node) => node.peers().length === 1), 'they connect');
      console.log(JSON.stringify([...headStarts, nodes[0].headStartMs()]));
      await stopAll(nodes);`,
    ) as number[];
    assert.ok(headStarts[0]! >= 99);
    assert.deepEqual(headStarts.slice(1), [0, 0]);
  },
);

test(
  'an early mDNS query does not shorten peer discovery if the network changes [full]',
  { skip: noOwnNetwork },
  () => {
    const [before, after] = inOwnNetwork(
      ['10.9.0.1/24'],
      `const { EarlySearch } = await import('${new URL('../../../../src/io/libp2p/discovery/early-search.ts', import.meta.url).href}');
    const { execSync } = await import('node:child_process');
    const earlySearch = new EarlySearch();
    await earlySearch.query('test');
    const before = earlySearch.elapsedMs();
    execSync('ip address add 10.8.0.1/24 dev wan');
    console.log(JSON.stringify([before, earlySearch.elapsedMs()]));
    await earlySearch.multicast.close();`,
    ) as number[];
    assert.ok(before! > 0);
    assert.equal(after, 0);
  },
);

test(
  'a quiet node does not respond to mDNS, and a found peer is dialled only if wanted [full]',
  { skip: noOwnNetwork },
  () => {
    const seen = inOwnNetwork(
      ['10.9.0.1/24'],
      `const { execSync } = await import('node:child_process');
      execSync('ip route add default dev wan');
      const make = () => makeTransport({ listen: { port: 0, fixed: true }, mdns: true });
      const [watcher, quiet, loud] = [await make(), await make(), await make()];
      const found = [];
      let isWanted = false;
      quiet.start({ ...silence, found: () => false });
      quiet.setQuiet(true);
      loud.start({ ...silence, found: () => false });
      watcher.start({ ...silence, found: (peer) => (found.push(peer), isWanted) });
      const times = ({ self }) => found.filter((peer) => peer === self).length;
      await until(() => times(loud) >= 2, 'the other node responds repeatedly');
      const seen = { responses: times(quiet), peers: watcher.peers().length };
      isWanted = true;
      quiet.setQuiet(false);
      await until(() => watcher.peers().length === 2, 'both are dialled');
      console.log(JSON.stringify(seen));
      await stopAll([watcher, quiet, loud]);`,
    );
    assert.deepEqual(seen, { responses: 0, peers: 0 });
  },
);
