/**
 * The fast path is used with the installed libp2p versions, and can be interleaved with the normal
 * path in any order.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import test, { type TestContext } from 'node:test';
import { AbstractMessageStream } from '@libp2p/utils';
import { FAST_PATH_BYTES_MAX, STREAM_WINDOW_BYTES } from '../../../../src/io/libp2p/limits.ts';
import type { Channel } from '../../../../src/ports/transport.ts';
import { makeTransport, silence, stopAll, until } from '../support.ts';

/** A relay function that may split or modify the bytes from the sender to the receiver. */
type Line = (bytes: Buffer, to: Socket) => void;

/** Connects a sender to a receiver through a relay, with the `raft` and `work` channels open. */
async function pair(t: TestContext) {
  const [sender, receiver] = [await makeTransport({ blobStream: false }), await makeTransport()];
  const world = {
    line: ((bytes, to) => void to.write(bytes)) as Line,
    /** The relay's socket for the return direction. */
    back: undefined as Socket | undefined,
    got: [] as { channel: Channel; bytes: Buffer }[],
    downs: 0,
    send: (channel: Channel, bytes: Uint8Array) =>
      assert.ok(sender.send(receiver.self, channel, bytes)),
    queued: (channel: Channel) => sender.queued(receiver.self, channel),
  };
  const relay = createServer({ noDelay: true }, (near) => {
    const far = (world.back = connect({ port: receiver.port, host: '127.0.0.1', noDelay: true }));
    near.on('data', (bytes: Buffer) => world.line(bytes, far));
    far.on('data', (bytes: Buffer) => near.write(bytes));
    for (const socket of [near, far]) {
      socket.on('error', () => undefined);
      socket.on('close', () => [near, far].map((each) => each.destroy()));
    }
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  t.after(async () => {
    await stopAll([sender, receiver]);
    relay.close();
  });
  sender.start(silence);
  receiver.start({
    ...silence,
    message: (_from, channel, bytes) => world.got.push({ channel, bytes: Buffer.from(bytes) }),
    peerDown: () => (world.downs += 1),
  });
  sender.learn(receiver.self, [`/ip4/127.0.0.1/tcp/${(relay.address() as AddressInfo).port}`]);
  await until(() => sender.isConnected(receiver.self), 'connected');
  for (const channel of ['raft', 'work'] as const) world.send(channel, Uint8Array.of(0));
  await until(() => world.got.length === 2, 'both channels are open');
  world.got = [];
  return world;
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function numbered(number: number, length: number): Buffer {
  return Buffer.alloc(length, `${number} `);
}

/** Counts the calls that the normal path makes for sending and for receiving. */
function watchNormalPath(t: TestContext) {
  const layers = AbstractMessageStream.prototype as unknown as Record<
    'send' | 'onData',
    () => unknown
  >;
  return [t.mock.method(layers, 'send'), t.mock.method(layers, 'onData')];
}

test("small frames bypass libp2p's buffers in both directions", async (t) => {
  const world = await pair(t);
  const longWays = watchNormalPath(t);
  const frames = 1000;
  for (let i = 0; i < frames; i += 1) {
    world.send('raft', numbered(i, 100));
    await nextTurn();
  }
  await until(() => world.got.length === frames, 'all arrived');
  // The normal path makes four calls per frame. A few remain for identify, gossip and pings.
  for (const { mock } of longWays) assert.ok(mock.callCount() < frames, `${mock.callCount()}`);
});

test('frames of any size and on any channel stay in order regardless of how the stream is split [full]', async (t) => {
  const world = await pair(t);
  // Hold back the end of each piece until the next turn, so that reads end inside lengths, headers
  // and tags.
  let kept: Buffer = Buffer.alloc(0);
  let cuts = 0;
  world.line = (bytes, to) => {
    const all = Buffer.concat([kept, bytes]);
    const cut = [all.length, 1, all.length - 1, 2, all.length, 9][cuts++ % 6]!;
    to.write(all.subarray(0, cut));
    const rest = (kept = all.subarray(cut));
    setTimeout(() => {
      if (kept !== rest) return;
      to.write(kept);
      kept = Buffer.alloc(0);
    });
  };
  const channels = ['raft', 'work', 'raft', 'blob', 'work'] as const;
  const sizes = [1, 60, 600, FAST_PATH_BYTES_MAX - 8, FAST_PATH_BYTES_MAX - 7, 30, 70_000];
  const sent = Array.from({ length: 350 }, (_, i) => ({
    channel: channels[i % channels.length]!,
    bytes: numbered(i, sizes[i % sizes.length]!),
  }));
  for (const { channel, bytes } of sent) {
    world.send(channel, bytes);
    await nextTurn();
  }
  await until(() => world.got.length === sent.length, 'all arrived');
  for (const channel of new Set(channels)) {
    const of = (list: typeof world.got) => list.filter((message) => message.channel === channel);
    assert.deepEqual(of(world.got), of(sent));
  }
  assert.equal(world.downs, 0);
});

test('small frames wait for the flow control window to reopen', async (t) => {
  const world = await pair(t);
  world.back!.pause();
  const length = 4000;
  const frames = Math.ceil((1.5 * STREAM_WINDOW_BYTES) / length);
  const sent = Array.from({ length: frames }, (_, i) => numbered(i, length));
  for (const bytes of sent) {
    world.send('work', bytes);
    await nextTurn();
  }
  assert.ok(world.queued('work') > 0);
  assert.ok(world.got.length * length <= STREAM_WINDOW_BYTES);
  world.back!.resume();
  await until(() => world.got.length === frames, 'all arrived');
  assert.deepEqual(
    world.got.map(({ bytes }) => bytes),
    sent,
  );
  assert.equal(world.downs, 0);
});

for (const firstPart of [Infinity, 1000])
  test(`a frame corrupted in transit is dropped and closes the connection (${firstPart === Infinity ? 'whole' : 'in two parts'})`, async (t) => {
    const world = await pair(t);
    let relayed = Promise.resolve();
    world.line = (bytes, to) => {
      // All other traffic is much shorter, so the flipped bit is in the message.
      if (bytes.length > 4000) bytes[bytes.length >> 1]! ^= 1;
      for (const part of [bytes.subarray(0, firstPart), bytes.subarray(firstPart)])
        relayed = relayed
          .then(() => void to.write(part))
          .then(nextTurn)
          .then(nextTurn);
    };
    world.send('raft', numbered(1, 4000));
    await until(() => world.downs > 0, 'the connection ended');
    assert.deepEqual(world.got, []);
  });
