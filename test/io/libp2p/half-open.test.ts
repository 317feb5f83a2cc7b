/** A half-open connection is dropped once the peer has reconnected. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { realClock } from '../../../src/io/clock.ts';
import { DIAL_TIMEOUT_MS, PING_AFTER_MS } from '../../../src/io/libp2p/limits.ts';
import { startLibp2p, type SkeinLibp2p } from '../../../src/io/libp2p/node.ts';
import { router } from './router.ts';
import { makeTransport, redialUntilReached, silence, stopAll, testPsk, until } from './support.ts';

test('replies to a reconnected peer on its new connection while the old one is half-open', async (t) => {
  const clock = realClock();
  let laterMs = 0;
  const stays = await makeTransport({ clock: { ...clock, now: () => clock.now() + laterMs } });
  const returns = await makeTransport();
  t.after(() => stopAll([stays, returns]));
  const story: string[] = [];
  const heard: string[] = [];
  stays.start({ ...silence, peerUp: () => story.push('up'), peerDown: () => story.push('down') });
  returns.start({
    ...silence,
    message: (_from, _channel, bytes) => heard.push(String(bytes[0])),
    peerUp: () => story.push('back'),
  });
  const way = await router(t, stays.port);
  returns.learn(stays.self, [`/ip4/127.0.0.1/tcp/${way.port}`]);
  await until(
    () => stays.isConnected(returns.self) && returns.isConnected(stays.self),
    'connected',
  );
  // Advance the clock, so that the next dial is not mistaken for a simultaneous first dial.
  laterMs = DIAL_TIMEOUT_MS + 1;
  const before = story.length;
  way.forget();
  await until(
    () => story.slice(before).includes('back') && story.slice(before).includes('up'),
    'both sides know that it is back',
  );
  assert.deepEqual(
    story.slice(before).filter((word) => word !== 'back'),
    ['down', 'up'],
    'what was on its way is lost, and the node is told so',
  );
  assert.ok(stays.send(returns.self, 'work', Uint8Array.of(42)));
  await until(() => heard.includes('42'), 'it is heard');
});

test('uses the new connection after redialling an unresponsive peer', async (t) => {
  // The message must arrive although the peer never finds out that the old connection is silent.
  const { inbound } = PING_AFTER_MS;
  Object.assign(PING_AFTER_MS, { inbound: 600_000 });
  t.after(() => Object.assign(PING_AFTER_MS, { inbound }));
  const asked = await makeTransport();
  const dials = await makeTransport();
  t.after(() => stopAll([asked, dials]));
  const heard: string[] = [];
  asked.start({ ...silence, message: (_from, _channel, bytes) => heard.push(String(bytes[0])) });
  dials.start(silence);
  const way = await router(t, asked.port);
  dials.learn(asked.self, [`/ip4/127.0.0.1/tcp/${way.port}`]);
  await until(() => asked.isConnected(dials.self) && dials.isConnected(asked.self), 'connected');
  way.drop();
  const outcome = await redialUntilReached(dials, asked.self, asked.bootId);
  assert.equal(outcome, 'connected');
  assert.ok(dials.send(asked.self, 'work', Uint8Array.of(42)));
  await until(() => heard.includes('42'), 'it is heard');
});

test('a node answers several concurrent pings from one peer', async (t) => {
  const start = async (): Promise<SkeinLibp2p> => {
    const { node } = await startLibp2p({
      privateKey: await generateKeyPair('Ed25519'),
      psk: testPsk,
      clusterName: 'test',
      version: '0.0.0',
      listen: { hosts: ['127.0.0.1'], port: 0, fixed: true },
      announce: [],
      clones: {
        boot: () => ({ bootId: 'boot', startedAt: 0, uptimeMs: 0 }),
        found: () => undefined,
      },
      debug: undefined,
    });
    t.after(() => node.stop());
    return node;
  };
  const [asks, asked] = [await start(), await start()];
  await asks.dial(asked.getMultiaddrs()[0]!);
  await Promise.all(Array.from({ length: 8 }, () => asks.services.ping.ping(asked.peerId)));
});

test('closes an unresponsive connection but keeps one that answers pings [full]', async (t) => {
  const [hub, silent, healthy] = [
    await makeTransport(),
    await makeTransport(),
    await makeTransport(),
  ];
  t.after(() => stopAll([hub, silent, healthy]));
  const lost: string[] = [];
  hub.start({ ...silence, peerDown: (peer) => lost.push(peer) });
  const way = await router(t, hub.port);
  for (const [peer, port] of [
    [silent, way.port],
    [healthy, hub.port],
  ] as const) {
    peer.start(silence);
    peer.learn(hub.self, [`/ip4/127.0.0.1/tcp/${port}`]);
    await until(() => hub.isConnected(peer.self), 'connected');
  }
  way.drop();
  // `until` gives up before the socket's own inactivity timeout.
  await until(() => lost.length > 0, 'the silent connection is closed');
  assert.deepEqual(lost, [silent.self]);
});
