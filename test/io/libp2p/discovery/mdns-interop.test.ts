/** A node and a plain js-libp2p peer discover each other by mDNS. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { inOwnNetwork, noOwnNetwork } from '../network-namespace.ts';

/** Starts `node` and `plain`, and records the addresses that the plain peer discovers. */
const BOTH = `
  const { execSync } = await import('node:child_process');
  const { createLibp2p } = await import('libp2p');
  const { mdns } = await import('@libp2p/mdns');
  const { noise } = await import('@libp2p/noise');
  const { preSharedKey } = await import('@libp2p/pnet');
  const { tcp } = await import('@libp2p/tcp');
  const { yamux } = await import('@libp2p/yamux');
  const { testPsk } = await import('${new URL('../support.ts', import.meta.url).href}');
  execSync('ip route add default dev wan');
  const plain = await createLibp2p({
    addresses: { listen: ['/ip4/0.0.0.0/tcp/0'] },
    transports: [tcp()],
    connectionProtector: preSharedKey({ psk: testPsk }),
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    services: { mdns: mdns({ serviceTag: '_skein-test._udp.local', interval: 1500 }) },
  });
  const discovered = new Set();
  plain.services.mdns.addEventListener('peer', ({ detail }) => {
    for (const address of detail.multiaddrs) discovered.add(String(address));
  });
  const node = await makeTransport({ listen: { port: 9000, fixed: true }, mdns: true });
  node.start(silence);`;
const STOP = 'await Promise.all([plain.stop(), stopAll([node])]);';

test(
  'a node dials a plain js-libp2p peer, and responds to it through @libp2p/mdns [full]',
  { skip: noOwnNetwork },
  () => {
    const discovered = inOwnNetwork(
      ['10.9.0.1/24'],
      `${BOTH}
      let isDialled = false;
      plain.addEventListener('peer:connect', ({ detail }) => (isDialled ||= String(detail) === node.self));
      // Only the library writes a separate record for each address.
      let records = 0;
      plain.services.mdns.mdns.on('response', ({ answers }) => {
        const own = answers.filter(({ type, data }) => type === 'TXT' && String(data).includes(node.self));
        records = Math.max(records, own.length);
      });
      await until(() => isDialled, 'the node dials the peer');
      await until(() => records > 1, 'the library responds');
      console.log(JSON.stringify([...discovered]));
      ${STOP}`,
    ) as string[];
    assert.ok(discovered.includes('/ip4/10.9.0.1/tcp/9000'), discovered.join());
  },
);

test(
  'a plain js-libp2p peer discovers a public address, which @libp2p/mdns would omit [full]',
  { skip: noOwnNetwork },
  () => {
    const discovered = inOwnNetwork(
      ['11.9.0.1/24'],
      `${BOTH}
      await until(() => discovered.size > 0, 'the node responds');
      console.log(JSON.stringify([...discovered]));
      ${STOP}`,
    ) as string[];
    assert.equal(discovered[0], '/ip4/11.9.0.1/tcp/9000');
  },
);
