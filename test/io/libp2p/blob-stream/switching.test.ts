/** The blob channel moves between libp2p and TLS without losing, repeating or reordering a message. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import test, { type TestContext } from 'node:test';
import { realClock } from '../../../../src/io/clock.ts';
import { OPEN_AFTER_BYTES, RETRY_MS_MAX } from '../../../../src/io/libp2p/blob-stream/limits.ts';
import type { Libp2pTransportInit } from '../../../../src/io/libp2p/transport.ts';
import type { Note } from '../../../../src/ports/observer.ts';
import { MESSAGE_BYTES_MAX } from '../../../../src/protocol/limits.ts';
import { makeTransport, silence, stopAll, until } from '../support.ts';

/** Forwards data of a stream. `passed` is how much the sender has sent on it before. */
type Line = (bytes: Buffer, to: Socket, passed: number, isFromSender: boolean) => void;

const intact: Line = (bytes, to) => void to.write(bytes);
const SIZES = [10, OPEN_AFTER_BYTES, ...Array.from({ length: 100 }, (_, i) => (i * 997) % 9000)];
/** At this point, some of the small messages have been delivered but not acknowledged. */
const FAULT_AT = OPEN_AFTER_BYTES + 100_000;

/** Connects two transports through a proxy, whose first connection is that of libp2p. */
async function pair(
  t: TestContext,
  dialer: 'sender' | 'receiver',
  receiverInit: Partial<Libp2pTransportInit> = {},
) {
  const notes: Note[] = [];
  let skippedMs = 0;
  const clock = { ...realClock(), now: () => performance.now() + skippedMs };
  const [sender, receiver] = [
    await makeTransport({ clock }, notes),
    await makeTransport(receiverInit),
  ];
  const [dialling, listening] = dialer === 'sender' ? [sender, receiver] : [receiver, sender];
  const received: Buffer[] = [];
  let downs = 0;
  const world = {
    sender,
    receiver,
    line: intact,
    sockets: [] as Socket[],
    streamBytes: 0,
    skip: (ms: number) => (skippedMs += ms),
    events: () => notes.flatMap(({ event }) => /^blob-stream-(.*)/.exec(event)?.[1] ?? []),
    async transfer(sizes = SIZES): Promise<void> {
      const sent = sizes.map((size) => randomBytes(size));
      for (const bytes of sent) assert.ok(sender.send(receiver.self, 'blob', bytes));
      await until(() => received.length >= sent.length, 'all messages arrived');
      const positions = received
        .splice(0)
        .map((bytes) => sent.findIndex((one) => one.equals(bytes)));
      assert.deepEqual(positions, [...sent.keys()]);
      assert.equal(downs, 0);
    },
  };
  const proxy = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: listening.port, host: '127.0.0.1', noDelay: true });
    const isStream = world.sockets.length > 0;
    world.sockets.push(near);
    let passed = 0;
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      const isFromSender = from === (dialer === 'sender' ? near : far);
      from.on('error', () => undefined).on('close', () => to.destroy());
      from.on('data', (bytes: Buffer) => {
        if (!isStream) return void to.write(bytes);
        world.line(bytes, to, passed, isFromSender);
        world.streamBytes += bytes.length;
        if (isFromSender) passed += bytes.length;
      });
    }
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  t.after(async () => {
    await stopAll([sender, receiver]);
    proxy.close();
  });
  sender.start(silence);
  receiver.start({
    ...silence,
    message: (_from, _channel, bytes) => received.push(Buffer.from(bytes)),
    peerDown: () => downs++,
  });
  const address = `/ip4/127.0.0.1/tcp/${(proxy.address() as AddressInfo).port}`;
  dialling.learn(listening.self, [receiverInit.listen?.webSocket ? `${address}/ws` : address]);
  await until(() => sender.isConnected(receiver.self), 'connected');
  return world;
}

const faults: Readonly<Record<string, Line>> = {
  'is refused': (_bytes, to) => void to.destroy(),
  'never opens': () => undefined,
  'is cut': (bytes, to, passed) => void (passed > FAULT_AT ? to.destroy() : to.write(bytes)),
  'is corrupted': (bytes, to, passed) => {
    if (passed > FAULT_AT) bytes[bytes.length - 1]! ^= 1;
    to.write(bytes);
  },
  'loses its acknowledgements': (bytes, to, passed, isFromSender) => {
    if (isFromSender || passed < FAULT_AT) to.write(bytes);
  },
};

for (const dialer of ['sender', 'receiver'] as const) {
  test(`a stream that the ${dialer} dials opens on demand, and closes with its connection [full]`, async (t) => {
    const world = await pair(t, dialer);
    await world.transfer([10, 1000]);
    assert.equal(world.sockets.length, 1);
    await world.transfer([...SIZES, MESSAGE_BYTES_MAX, 20]);
    assert.deepEqual(world.events(), ['opened']);
    assert.ok(world.streamBytes > MESSAGE_BYTES_MAX);
    // A key rotation does this to the nodes that it leaves out.
    world.receiver.keys.disconnectAllBut([]);
    await until(() => world.sockets[1]!.destroyed, 'the stream closed');
  });

  for (const [what, line] of Object.entries(faults))
    test(`messages arrive once and in order if a stream that the ${dialer} dials ${what} [full]`, async (t) => {
      const world = await pair(t, dialer);
      world.line = line;
      await world.transfer();
      await until(() => world.events().includes('failed'), 'the stream failed');
      world.skip(-RETRY_MS_MAX);
      await world.transfer();
      assert.equal(world.sockets.length, 2, 'the stream is not retried at once');
      world.line = intact;
      world.skip(2 * RETRY_MS_MAX);
      await world.transfer();
      assert.deepEqual(world.events().slice(-2), ['failed', 'opened']);
    });
}

const webSocket = { hosts: ['127.0.0.1'], port: 0, fixed: true, webSocket: true };
for (const [what, init] of [
  ['declines streams', { blobStream: false }],
  ['is connected by WebSocket', { listen: webSocket }],
] as const)
  test(`messages stay on libp2p if the receiver ${what} [full]`, async (t) => {
    const world = await pair(t, 'sender', init);
    await world.transfer();
    assert.equal(world.sockets.length, 1);
  });

test('a full queue refuses messages, and the accepted ones survive a failed stream [full]', async (t) => {
  const world = await pair(t, 'sender');
  world.line = faults['is refused']!;
  const arrived = world.transfer([MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX]);
  assert.ok(!world.sender.send(world.receiver.self, 'blob', new Uint8Array(MESSAGE_BYTES_MAX)));
  await arrived;
});
