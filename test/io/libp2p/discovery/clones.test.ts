/**
 * Two processes with one node key detect each other, and a process that reaches itself reports
 * nothing.
 */
import assert from 'node:assert/strict';
import { connect, createServer, type AddressInfo } from 'node:net';
import test, { type TestContext } from 'node:test';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { realClock } from '../../../../src/io/clock.ts';
import type { Libp2pTransportInit } from '../../../../src/io/libp2p/transport.ts';
import type { Note } from '../../../../src/ports/observer.ts';
import { inOwnNetwork, noOwnNetwork } from '../network-namespace.ts';
import { makeTransport, silence, stopAll, until } from '../support.ts';

const privateKey = await generateKeyPair('Ed25519');

const HOUR_MS = 3_600_000;

async function clone(t: TestContext, given: Partial<Libp2pTransportInit> = {}, wallAheadMs = 0) {
  let agedMs = 0;
  const age = (ms: number): void => void (agedMs += ms);
  const clock = {
    ...realClock(),
    now: () => performance.now() + agedMs,
    wall: () => Date.now() + wallAheadMs,
  };
  const notes: Note[] = [];
  const stops: string[] = [];
  const onClone = (address: string): void => void stops.push(address);
  const transport = await makeTransport({ privateKey, onClone, clock, ...given }, notes);
  t.after(() => stopAll([transport]));
  const has = (event: string): boolean => notes.some((note) => note.event === event);
  return { transport, notes, stops, has, age };
}

for (const way of ['address', 'address with node ID', 'report to the earlier one'] as const) {
  test(`when two nodes share an identity, the one started later shuts down (discovery: ${way})`, async (t) => {
    const first = await clone(t);
    first.age(HOUR_MS);
    const bootstrap = {
      address: [`127.0.0.1:${first.transport.port}`],
      'address with node ID': first.transport.addresses(),
      'report to the earlier one': [],
    }[way];
    const second = await clone(t, { bootstrap });
    for (const { transport } of [first, second]) transport.start(silence);
    if (bootstrap.length === 0)
      first.transport.learn(first.transport.self, second.transport.addresses());
    await until(() => second.stops.length > 0 && first.has('node-cloned'), 'both notice it');
    assert.deepEqual([first.stops, second.stops[0]], [[], '127.0.0.1']);
    assert.equal(first.has('key-mismatch') || second.has('key-mismatch'), false);
  });
}

for (const [title, ofOriginal, ofCopy] of [
  ['the original stays if it decides', { bootId: 'a' }, { bootId: 'b' }],
  ['the original stays if the copy decides', { bootId: 'b' }, { bootId: 'a' }],
] as const)
  test(`when a copy starts with an old clock, ${title}`, async (t) => {
    const original = await clone(t, ofOriginal);
    original.age(HOUR_MS);
    const bootstrap = original.transport.addresses();
    const copy = await clone(t, { ...ofCopy, bootstrap }, -500 * HOUR_MS);
    for (const { transport } of [original, copy]) transport.start(silence);
    await until(() => copy.stops.length > 0 && original.has('node-cloned'), 'both notice it');
    assert.deepEqual(original.stops, []);
  });

test('a second connection between two clones cannot reverse the verdict', async (t) => {
  const [first, second] = [await clone(t), await clone(t)];
  for (const { transport } of [first, second]) transport.start(silence);
  first.age(HOUR_MS);
  first.transport.learn(first.transport.self, second.transport.addresses());
  await until(() => second.stops.length === 1, 'the first verdict');
  second.age(2 * HOUR_MS);
  second.transport.learn(second.transport.self, first.transport.addresses());
  await until(() => first.stops.length + second.stops.length > 1, 'the second verdict');
  assert.deepEqual(first.stops, []);
});

test('a node that reaches itself through a forwarded port is not treated as a clone', async (t) => {
  let port = 0;
  const proxy = createServer((outer) => {
    const inner = connect(port, '127.0.0.1');
    outer.pipe(inner).pipe(outer);
    for (const socket of [outer, inner]) socket.on('error', () => outer.destroy());
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  t.after(() => void proxy.close());
  const node = await clone(t, {
    bootstrap: [`127.0.0.1:${(proxy.address() as AddressInfo).port}`],
  });
  port = node.transport.port;
  node.transport.start(silence);
  await until(() => node.has('dial-failed'), 'the dial ends');
  const failed = node.notes.find(({ event }) => event === 'dial-failed');
  assert.deepEqual(
    [failed?.data?.['failure'], node.stops, node.has('node-cloned')],
    ['self', [], false],
  );
});

test(
  'nodes that share an identity detect each other through mDNS [full]',
  { skip: noOwnNetwork },
  () => {
    const stopped = inOwnNetwork(
      ['10.9.0.1/24', '10.9.0.2/24'],
      `const { generateKeyPair } = await import('@libp2p/crypto/keys');
    const privateKey = await generateKeyPair('Ed25519');
    const stopped = [];
    const clones = [];
    const { realClock } = await import('${import.meta.resolve('../../../../src/io/clock.ts')}');
    // An hour passes after each start.
    const clock = { ...realClock(), now: () => performance.now() + clones.length * ${HOUR_MS} };
    for (const host of ['10.9.0.1', '10.9.0.2']) {
      const listen = { hosts: [host], port: 0, fixed: true };
      const onClone = () => stopped.push(host);
      clones.push(await makeTransport({ privateKey, listen, mdns: true, onClone, clock }));
    }
    for (const clone of clones) clone.setSeeking(true);
    for (const clone of clones) clone.start(silence);
    await until(() => stopped.length > 0, 'one is told to stop');
    await stopAll(clones);
    console.log(JSON.stringify([...new Set(stopped)]));`,
    );
    assert.deepEqual(stopped, ['10.9.0.2']);
  },
);
