/**
 * When the liveness check pings. These tests normally end before yamux's own ping after 30 s.
 * half-open.test.ts covers a ping that is not answered.
 */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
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
  // Neither end's real timer may expire during this time.
  for (let waitedMs = 0; waitedMs < 1.5 * PING_AFTER_MS.inbound; waitedMs += 250) {
    assert.ok(a.send(b.self, 'work', Uint8Array.of(1)) && b.send(a.self, 'work', Uint8Array.of(2)));
    await sleep(250);
  }
  assert.ok(sizes.length > 0);
  assert.ok(!sizes.includes(PING_BYTES));
});

test('an idle connection is pinged repeatedly, but only from one end [full]', async (t) => {
  const { sizes } = await pair(t);
  // A round may be spoilt by a stall of this process, after which both ends are due.
  let single = 0;
  for (let round = 0; round < 5 && single < 2; round++) {
    await until(() => sizes.length > 0, 'a ping');
    // The other end must not ping during this time.
    await sleep(PING_AFTER_MS.outbound / 2);
    if (isDeepStrictEqual(sizes.splice(0), [PING_BYTES, PING_BYTES])) single += 1;
  }
  assert.equal(single, 2);
});
