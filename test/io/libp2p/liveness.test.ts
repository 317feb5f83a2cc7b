/** Only silent connections are pinged. half-open.test.ts covers a ping that is not answered. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { PING_AFTER_MS } from '../../../src/io/libp2p/limits.ts';
import { router } from './router.ts';
import { makeTransport, silence, stopAll, until } from './support.ts';

/** A yamux header in a Noise record: the size of a ping, and of its answer. */
const PING_BYTES = 2 + 12 + 16;

/** Connects two transports, and waits until their handshakes are over. */
async function pair(t: TestContext) {
  const [a, b] = [await makeTransport(), await makeTransport()];
  t.after(() => stopAll([a, b]));
  for (const one of [a, b]) one.start(silence);
  const { port, sizes } = await router(t, b.port);
  a.learn(b.self, [`/ip4/127.0.0.1/tcp/${port}`]);
  await until(() => a.isConnected(b.self) && b.isConnected(a.self), 'connected');
  while (sizes.splice(0).length > 0) await sleep(1500);
  return { a, b, sizes };
}

test('a connection that carries messages is not pinged [full]', async (t) => {
  const { a, b, sizes } = await pair(t);
  for (let waitedMs = 0; waitedMs < 1.5 * PING_AFTER_MS.inbound; waitedMs += 250) {
    assert.ok(a.send(b.self, 'work', Uint8Array.of(1)) && b.send(a.self, 'work', Uint8Array.of(2)));
    await sleep(250);
  }
  assert.ok(sizes.length > 0);
  assert.ok(!sizes.includes(PING_BYTES));
});

test('a silent connection is pinged repeatedly, but only from one end [full]', async (t) => {
  const { sizes } = await pair(t);
  const pingsAt = [];
  for (let round = 0; round < 3; round++) {
    await until(() => sizes.length >= 2, 'a ping and its answer');
    assert.deepEqual(sizes.splice(0, 2), [PING_BYTES, PING_BYTES]);
    pingsAt.push(performance.now());
  }
  // If both ends pinged, three pings would fit into little more than one interval.
  assert.ok(pingsAt[2]! - pingsAt[0]! > 1.5 * PING_AFTER_MS.outbound);
});
