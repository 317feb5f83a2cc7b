/** Unit tests of the transport's pure parts: hello, queue, addresses, outcomes and backoff. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { encode } from 'cborg';
import * as fc from 'fast-check';
import { isSkeinError } from '../../../src/errors.ts';
import {
  bareAddress,
  hostPort,
  inZones,
  linkLocalAddresses,
  mergedAddresses,
  socketAddress,
} from '../../../src/io/libp2p/addresses.ts';
import { dialOrder, joinAddresses } from '../../../src/io/libp2p/paths/ranking.ts';
import { backoffMs } from '../../../src/io/libp2p/backoff.ts';
import { FrameParser, splitPayload } from '../../../src/io/libp2p/channels/frame.ts';
import {
  decodeHello,
  encodeHello,
  refusal,
  versionAdvice,
  type Hello,
} from '../../../src/io/libp2p/channels/hello.ts';
import {
  ADDRESSES_PER_PEER_MAX,
  FRAME_BATCH_BYTES,
  HELLO_BYTES_MAX,
  LENGTH_BYTES,
  QUEUE_MESSAGES_MAX,
  REDIAL_BACKOFF_MS,
  REDIAL_BACKOFF_MS_MAX,
  WIRE_VERSION,
} from '../../../src/io/libp2p/limits.ts';
import { versionsFromIdentify } from '../../../src/io/libp2p/channels/link.ts';
import { TransportLog } from '../../../src/io/libp2p/transport-log.ts';
import { dialFailure } from '../../../src/io/libp2p/dial-failure.ts';
import { SendQueue } from '../../../src/io/libp2p/channels/send-queue.ts';
import type { Note } from '../../../src/ports/observer.ts';

const hello: Hello = {
  wireVersion: WIRE_VERSION,
  nodeId: '12D3KooWa',
  bootId: 'boot',
  clusterName: 'skein',
  version: '1.2.3',
  level: 11,
  levelMin: 10,
  pathCost: 2,
};

test('a handshake message round-trips, and fields from later versions are ignored', () => {
  assert.deepEqual(decodeHello(encodeHello(hello)), hello);
  assert.deepEqual(
    decodeHello(encode([WIRE_VERSION, 'n', 'b', 'c', 'v', 2, 0, 1, { more: true }])).bootId,
    'b',
  );
});

test("a peer whose handshake omits the level is assumed to run Skein's first release", () => {
  assert.equal(decodeHello(encode([WIRE_VERSION, 'n', 'b', 'c', 'v'])).level, 0);
});

test('the handshake decoder fails only with FRAME_INVALID or FRAME_TOO_LARGE', () => {
  const junk = fc.oneof(
    fc.uint8Array({ maxLength: 100 }),
    fc.uint8Array({ minLength: HELLO_BYTES_MAX + 1, maxLength: HELLO_BYTES_MAX + 50 }),
    fc.anything({ maxDepth: 2, withBigInt: false }).map((value) => encodable(value)),
  );
  fc.assert(
    fc.property(junk, (bytes) => {
      try {
        decodeHello(bytes);
      } catch (error) {
        assert.ok(
          isSkeinError(error, 'FRAME_INVALID') || isSkeinError(error, 'FRAME_TOO_LARGE'),
          String(error),
        );
      }
    }),
  );
});

function encodable(value: unknown): Uint8Array {
  try {
    return encode([value, value, value, value, value]);
  } catch {
    return new Uint8Array(0);
  }
}

test('both peers reject a handshake for the same reason', () => {
  const newer = { ...hello, wireVersion: WIRE_VERSION + 1, version: '9.9.9' };
  const other = { ...newer, clusterName: 'lab' };
  assert.equal(refusal(hello, hello), undefined);
  for (const [own, theirs] of [
    [hello, newer],
    [newer, hello],
  ] as const)
    assert.equal(refusal(own, theirs), 'version-mismatch');
  for (const [own, theirs] of [
    [hello, other],
    [other, hello],
  ] as const)
    assert.equal(refusal(own, theirs), 'cluster-name-mismatch');
});

test('a version mismatch error says which node to upgrade and which version to install', () => {
  const newer = { ...hello, wireVersion: WIRE_VERSION + 1, version: '9.9.9' };
  assert.match(versionAdvice(hello, 'there', newer), /too old .*: install Skein 9\.9\.9 here$/);
  assert.match(versionAdvice(newer, 'there', hello), /too new .*: install Skein 9\.9\.9 there$/);
  assert.match(versionAdvice(hello, 'there', undefined), /install the same version on both$/);
});

test('nodes that are two releases apart refuse each other, and both name the one to upgrade', () => {
  const previous = { ...hello, level: 10, levelMin: 0 };
  const old = { ...hello, version: '0.6.0', level: 9, levelMin: 0 };
  assert.deepEqual([refusal(hello, previous), refusal(previous, hello)], [undefined, undefined]);
  assert.deepEqual(
    [refusal(hello, old), refusal(old, hello)],
    ['version-mismatch', 'version-mismatch'],
  );
  const remedy =
    'stop all nodes that are this old, install Skein 1.2.3 on them, and start them again';
  assert.equal(
    versionAdvice(hello, 'there', old),
    `the node at there, Skein 0.6.0, is too old for this node, Skein 1.2.3: ${remedy}`,
  );
  assert.equal(
    versionAdvice(old, 'there', hello),
    `this node, Skein 0.6.0, is too old for the node at there, Skein 1.2.3: ${remedy}`,
  );
});

test("detects a peer's protocol version without a handshake message", () => {
  const protocols = ['/ipfs/id/1.0.0', '/skein/raft/7', '/skein/work/7'];
  assert.deepEqual(versionsFromIdentify(protocols, 'skein/9.9.9 node/24'), {
    wireVersion: 7,
    version: '9.9.9',
  });
  assert.equal(versionsFromIdentify(['/ipfs/id/1.0.0'], 'js-libp2p/3'), undefined);
});

test('the send queue preserves order, limits frame sizes and rejects messages when full', () => {
  fc.assert(
    fc.property(
      fc.array(fc.nat(90_000), { maxLength: 60 }),
      fc.integer({ min: 1, max: 7 }),
      (sizes, every) => {
        const queue = new SendQueue(4 * FRAME_BATCH_BYTES);
        const taken: number[] = [];
        const received: number[] = [];
        const take = (): void => {
          const frame = queue.takeFrame();
          if (frame === undefined) return;
          const messages = new FrameParser().push(frame).flatMap(splitPayload);
          assert.ok(messages.length === 1 || frame.byteLength <= FRAME_BATCH_BYTES + LENGTH_BYTES);
          received.push(...messages.map((message) => message.byteLength));
        };
        for (const [i, size] of sizes.entries()) {
          const before = queue.bytes;
          if (queue.push(new Uint8Array(size))) taken.push(size);
          else assert.ok(before + size > 4 * FRAME_BATCH_BYTES);
          if (i % every === 0) take();
        }
        while (!queue.isEmpty) take();
        assert.deepEqual(received, taken);
        assert.equal(queue.bytes, 0);
      },
    ),
    { numRuns: 40 },
  );
  const queue = new SendQueue(10);
  for (let i = 0; i < QUEUE_MESSAGES_MAX; i++) assert.ok(queue.push(new Uint8Array(0)));
  assert.equal(queue.push(new Uint8Array(0)), false);
});

test('extracts the host and port of an address', () => {
  assert.deepEqual(
    hostPort('/ip4/10.0.0.1/tcp/9000/p2p/12D3KooWRdo3GLWPd6YBdr9CRAfr9vjF9wvqgiKDMnfx9b6H9k9q'),
    { host: '10.0.0.1', port: 9000 },
  );
  assert.equal(hostPort('/ip4/10.0.0.1/udp/9000'), undefined);
  assert.equal(hostPort('rubbish'), undefined);
  assert.equal(bareAddress('/dns4/node1/tcp/9000'), '/dns/node1/tcp/9000');
});

test('dials a link-local address on its interface, or on each interface in turn', () => {
  const known = '/ip6zone/eth0/ip6/fe80::1/tcp/9000';
  assert.equal(
    bareAddress(`${known}/p2p/12D3KooWRdo3GLWPd6YBdr9CRAfr9vjF9wvqgiKDMnfx9b6H9k9q`),
    known,
  );
  assert.deepEqual(hostPort(known), { host: 'fe80::1', port: 9000 });
  assert.deepEqual(socketAddress(known), { host: 'fe80::1%eth0', port: 9000 });
  const others = ['/ip4/10.0.0.1/tcp/9000', '/ip6/fd00::1/tcp/9000'];
  const told = '/ip6/fe80::1/tcp/9000';
  assert.deepEqual(inZones([told, ...others], ['eth0', 'wlan0']), [
    known,
    '/ip6zone/wlan0/ip6/fe80::1/tcp/9000',
    ...others,
  ]);
  assert.deepEqual(inZones([told, known, ...others], ['wlan0']), [known, ...others]);
});

test('a node listening on a wildcard address announces link-local addresses of the same IP version', () => {
  const own = ['192.168.1.5', '169.254.7.7', 'fe80::1', 'fd00::1'];
  const told = (...hosts: string[]): string[] => linkLocalAddresses(own, { hosts, port: 9000 });
  assert.deepEqual(told('0.0.0.0', '::'), ['/ip4/169.254.7.7/tcp/9000', '/ip6/fe80::1/tcp/9000']);
  assert.deepEqual(told('0.0.0.0', '::1'), ['/ip4/169.254.7.7/tcp/9000']);
  assert.deepEqual(told('192.168.1.5'), []);
});

test("merges a peer's addresses into a bounded list without duplicates, newest first", () => {
  assert.deepEqual(
    mergedAddresses(
      ['/ip4/10.0.0.1/tcp/1'],
      ['/ip4/10.0.0.2/tcp/1', '/ip4/10.0.0.1/tcp/1', 'nonsense'],
    ),
    ['/ip4/10.0.0.2/tcp/1', '/ip4/10.0.0.1/tcp/1'],
  );
  const many = Array.from({ length: 100 }, (_, i) => `/ip4/10.0.0.${i + 1}/tcp/1`);
  assert.equal(mergedAddresses([], many).length, ADDRESSES_PER_PEER_MAX);
});

test('dials loopback addresses only for peers on the same host', () => {
  const own = ['/ip4/127.0.0.1/tcp/9000', '/ip4/192.168.1.5/tcp/9000'];
  const away = ['/ip4/127.0.0.1/tcp/9000', '/ip4/192.168.1.6/tcp/9000'];
  assert.deepEqual(dialOrder(away, own, '', []), ['/ip4/192.168.1.6/tcp/9000']);
  const neighbour = ['/ip4/192.168.1.5/tcp/9001', '/ip4/127.0.0.1/tcp/9001'];
  assert.deepEqual(dialOrder(neighbour, own), [
    '/ip4/127.0.0.1/tcp/9001',
    '/ip4/192.168.1.5/tcp/9001',
  ]);
  assert.deepEqual(dialOrder(['/ip4/127.0.0.1/tcp/9001'], own), ['/ip4/127.0.0.1/tcp/9001']);
  const twoHomes = ['/ip4/10.0.0.6/tcp/1', '/ip4/192.168.1.6/tcp/1'];
  assert.equal(dialOrder(twoHomes, own, '192.168.1.6')[0], '/ip4/192.168.1.6/tcp/1');
});

test('the join command prefers a LAN IPv4 address', () => {
  const addresses = [
    '/ip4/127.0.0.1/tcp/9000',
    '/ip6/fd00::2/tcp/9000',
    '/ip4/169.254.1.1/tcp/9000',
    '/ip4/192.168.1.5/tcp/9000',
  ];
  assert.deepEqual(joinAddresses(addresses, []), [
    '192.168.1.5:9000',
    '[fd00::2]:9000',
    '169.254.1.1:9000',
    '127.0.0.1:9000',
  ]);
});

test('dial errors are classified by cause', () => {
  const refused = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
  const named = (name: string, message: string): Error =>
    Object.assign(new Error(message), { name });
  assert.equal(dialFailure(new AggregateError([new Error('x'), refused]), false), 'refused');
  assert.equal(dialFailure(named('InvalidPeerIdError', 'Can not dial self'), true), 'self');
  assert.equal(
    dialFailure(
      named(
        'EncryptionFailedError',
        'Payload identity key a does not match expected remote identity key b',
      ),
      true,
    ),
    'other-peer',
  );
  assert.equal(dialFailure(named('EncryptionFailedError', 'stream reset'), true), 'key');
  assert.equal(
    dialFailure(named('EncryptionFailedError', 'The operation was aborted'), true),
    'stuck',
  );
  assert.equal(dialFailure(named('TimeoutError', 'timed out'), false), 'unreachable');
  assert.equal(dialFailure('a string', false), 'unreachable');
});

test('the backoff delay grows but stays between its minimum and maximum', () => {
  assert.equal(backoffMs(0, 1), REDIAL_BACKOFF_MS);
  assert.equal(backoffMs(100, 1), REDIAL_BACKOFF_MS_MAX);
  fc.assert(
    fc.property(fc.nat(10_000), fc.double({ min: 0, max: 1, noNaN: true }), (failures, random) => {
      const wait = backoffMs(failures, random);
      assert.ok(wait >= REDIAL_BACKOFF_MS / 2 && wait <= REDIAL_BACKOFF_MS_MAX);
    }),
  );
});

test("the redial delay is at most half the peer's downtime plus the base delay", () => {
  fc.assert(
    fc.property(
      fc.array(fc.double({ min: 0, max: 1, noNaN: true }), { minLength: 20, maxLength: 20 }),
      (dice) => {
        let awayMs = 0;
        for (const [failures, random] of dice.entries()) {
          const wait = backoffMs(failures, random);
          assert.ok(wait <= awayMs / 2 + REDIAL_BACKOFF_MS + 1, `${wait} ms after ${awayMs} ms`);
          awayMs += wait;
        }
      },
    ),
  );
});

test('rate-limits repeated warnings per peer', () => {
  const given: Note[] = [];
  let now = 0;
  const notes = new TransportLog(
    { notify: (note) => given.push(note) },
    {
      now: () => now,
      wall: () => 0,
      slept: () => 0,
      setTimer: () => ({ cancel() {} }),
      defer() {},
      settle() {},
    },
  );
  notes.warn('key-mismatch', 'a', 'one');
  notes.warn('key-mismatch', 'a', 'two');
  notes.warn('key-mismatch', 'b', 'three');
  now = 61_000;
  notes.warn('key-mismatch', 'a', 'four');
  assert.deepEqual(
    given.map((note) => note.message),
    ['one', 'three', 'four'],
  );
});
