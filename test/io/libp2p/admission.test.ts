/** Tests which peers are admitted, and what is logged for those that are refused. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { noise } from '@libp2p/noise';
import { tcp } from '@libp2p/tcp';
import { yamux } from '@libp2p/yamux';
import type { Stream } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { encode } from 'cborg';
import { createLibp2p, type Libp2p } from 'libp2p';
import type { NodeId } from '../../../src/core/lib/ids.ts';
import { encodeFrame } from '../../../src/io/libp2p/channels/frame.ts';
import { encodeHello } from '../../../src/io/libp2p/channels/hello.ts';
import { Connector } from '../../../src/io/libp2p/connect.ts';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import { WIRE_VERSION } from '../../../src/io/libp2p/limits.ts';
import { privateNetwork } from '../../../src/io/libp2p/protector.ts';
import type { Note } from '../../../src/ports/observer.ts';
import { makeTransport, pskOf, silence, stopAll, testPsk, until } from './support.ts';

test('a restarted node notices that its bootstrap address has another key [full]', async (t) => {
  const rotated = await makeTransport({ psk: pskOf(2) });
  const restarted = await makeTransport({ bootstrap: [`127.0.0.1:${rotated.port}`] });
  const accepting = await makeTransport();
  t.after(() => stopAll([rotated, restarted, accepting]));
  for (const transport of [rotated, restarted, accepting]) transport.start(silence);
  await until(() => restarted.isRejectedBy(rotated.self), 'the rejection is noticed');
  assert.equal(restarted.isLockedOut(), true);
  // Once a peer accepts the key, a rejection is no longer attributed to nodes without an address.
  restarted.learn(accepting.self, accepting.addresses());
  await until(() => restarted.isConnected(accepting.self), 'they are connected');
  assert.equal(restarted.isRejectedBy(rotated.self), false);
  assert.equal(restarted.isLockedOut(), false);
});

test('refuses a peer with a different cluster key and logs how to fix it', async (t) => {
  const notes: Note[] = [];
  const dial = t.mock.method(Connector.prototype, 'dial');
  const a = await makeTransport({}, notes);
  const b = await makeTransport({ psk: pskOf(2) });
  t.after(() => stopAll([a, b]));
  const ups: string[] = [];
  a.start({ ...silence, peerUp: (peer) => ups.push(peer) });
  b.start({ ...silence, peerUp: (peer) => ups.push(peer) });
  a.learn(b.self, b.addresses());
  const told = (): Note[] => notes.filter((note) => note.event === 'key-mismatch');
  await until(() => told().length > 0, 'the mismatch is told');
  // The warning is logged only once, even after several more attempts.
  const dials = (): number => dial.mock.callCount();
  const before = dials();
  await until(() => dials() >= before + 2, 'it tries again');
  await dial.mock.calls.at(-1)?.result;
  assert.equal(told().length, 1);
  assert.match(
    told()[0]!.message,
    new RegExp(`127\\.0\\.0\\.1/tcp/${b.port} .*cluster key differs.*skein invite.*SKEIN_KEY`),
  );
  assert.equal(told()[0]!.level, 'warn');
  assert.deepEqual(ups, []);
});

test('peers with different cluster names reject each other, and both log why', async (t) => {
  const notes: Note[][] = [[], []];
  const a = await makeTransport({ clusterName: 'one' }, notes[0]);
  const b = await makeTransport({ clusterName: 'two' }, notes[1]);
  t.after(() => stopAll([a, b]));
  const ups: string[] = [];
  for (const transport of [a, b]) transport.start({ ...silence, peerUp: (peer) => ups.push(peer) });
  a.learn(b.self, b.addresses());
  const told = (side: number): boolean =>
    notes[side]!.some((note) => note.event === 'cluster-name-mismatch');
  await until(() => told(0) && told(1), 'both sides say why');
  assert.deepEqual(ups, []);
  assert.deepEqual([a.peers(), b.peers()], [[], []]);
});

test('reports two processes that share a node key, with their addresses', async (t) => {
  const notes: Note[] = [];
  const privateKey = await generateKeyPair('Ed25519');
  const sees = await makeTransport({}, notes);
  const twins = await Promise.all([1, 2].map(() => makeTransport({ privateKey })));
  t.after(() => stopAll([sees, ...twins]));
  const boots = new Set<string>();
  sees.start({ ...silence, peerUp: (_peer, bootId) => boots.add(bootId) });
  for (const twin of twins) {
    twin.start(silence);
    twin.learn(sees.self, sees.addresses());
  }
  const told = (): Note[] => notes.filter((note) => note.event === 'node-twice');
  await until(() => told().length > 0, 'it is told');
  assert.equal(boots.size, 2);
  assert.equal(told()[0]!.level, 'warn');
  assert.equal(told()[0]!.data?.['peer'], twins[0]!.self);
  assert.match(
    told()[0]!.message,
    /two processes, at \S+\/tcp\/\d+ and \S+\/tcp\/\d+, have the same node identity.*node\.key/,
  );
});

/** Creates a libp2p node that has the cluster key but is not a Skein node. */
async function stranger(): Promise<Libp2p> {
  return await createLibp2p({
    addresses: { listen: [] },
    transports: [tcp()],
    connectionProtector: privateNetwork(testPsk),
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
  });
}

/** Opens a channel to the transport from a non-Skein node and writes the bytes. */
async function write(
  node: Libp2p,
  address: string,
  channel: string,
  chunks: readonly Uint8Array[],
): Promise<Stream> {
  const stream = await node.dialProtocol(multiaddr(address), `/skein/${channel}/${WIRE_VERSION}`, {
    maxOutboundStreams: 100,
  });
  for (const chunk of chunks) if (stream.status === 'open') stream.send(chunk);
  return stream;
}

test('invalid data from an authenticated peer closes its streams without crashing the node', async (t) => {
  const notes: Note[] = [];
  const a = await makeTransport({}, notes);
  const b = await makeTransport();
  const hostile = await stranger();
  t.after(() => Promise.all([stopAll([a, b]), hostile.stop()]));
  let heard = 0;
  a.start({ ...silence, message: () => heard++ });
  b.start(silence);
  await hostile.start();
  for (const channel of ['raft', 'work', 'bulk'])
    await hostile.handle(`/skein/${channel}/${WIRE_VERSION}`, () => undefined);
  const target = a.addresses()[0]!;
  const greeting = encodeFrame([
    encodeHello({
      wireVersion: WIRE_VERSION,
      nodeId: hostile.peerId.toString(),
      bootId: 'b',
      clusterName: 'test',
      version: '0',
      level: LEVEL,
      levelMin: LEVEL_MIN,
      pathCost: 0,
    }),
  ]);
  const attacks: readonly (readonly Uint8Array[])[] = [
    [new Uint8Array(64).fill(0xff)],
    [new Uint8Array(4)],
    [encodeFrame([encode({ not: 'a hello' })])],
    [encodeFrame([greeting, greeting])],
    [greeting, new Uint8Array(64).fill(0xfe)],
    [greeting, Uint8Array.of(0, 0, 0, 5, 0, 0, 0, 9, 1)],
    [greeting, Uint8Array.of(0, 0, 0, 12), new Uint8Array(200_000).fill(0x41)],
  ];
  for (const channel of ['raft', 'work', 'bulk']) {
    for (const attack of attacks) {
      const stream = await write(hostile, target, channel, attack);
      await until(
        () => stream.status !== 'open' || stream.remoteWriteStatus === 'closed',
        `the stream on ${channel} is dropped`,
      );
    }
  }
  assert.ok(
    notes.some(
      (note) => note.event === 'frame-dropped' && note.data?.['code'] === 'FRAME_TOO_LARGE',
    ),
  );
  assert.ok(
    notes.some((note) => note.event === 'frame-dropped' && note.data?.['code'] === 'FRAME_INVALID'),
  );
  assert.equal(heard, 0);
  b.learn(a.self, a.addresses());
  await until(() => b.isConnected(a.self), 'an honest peer still gets in');
  b.send(a.self, 'work', new Uint8Array(3));
  await until(() => heard === 1, 'and is heard');
});

test('rejects a peer with a newer protocol version, and says what to install [full]', async (t) => {
  const notes: Note[] = [];
  const a = await makeTransport({}, notes);
  const newer = await stranger();
  t.after(() => Promise.all([stopAll([a]), newer.stop()]));
  const ups: string[] = [];
  const told: string[] = [];
  a.start({
    ...silence,
    peerUp: (peer) => ups.push(peer),
    incompatiblePeer: (_peer, why) => told.push(why),
  });
  await newer.start();
  await write(newer, a.addresses()[0]!, 'raft', [
    encodeFrame([
      encodeHello({
        wireVersion: 7,
        nodeId: newer.peerId.toString(),
        bootId: 'b',
        clusterName: 'test',
        version: '9.9.9',
        level: LEVEL,
        levelMin: LEVEL_MIN,
        pathCost: 0,
      }),
    ]),
  ]);
  await until(() => newer.getConnections().length === 0, 'the connection is closed');
  await until(() => told.length > 0, 'it is told');
  assert.match(told[0]!, /install Skein 9\.9\.9 here|install the same version on both/);
  assert.deepEqual(ups, []);
});

test('refuses a node that is two releases old, and connects to it once it is upgraded', async (t) => {
  const privateKey = await generateKeyPair('Ed25519');
  const a = await makeTransport({ version: '1.2.0' });
  const bootstrap = [a.addresses()[0]!];
  const old = await makeTransport({
    privateKey,
    bootstrap,
    version: '1.0.0',
    level: LEVEL_MIN - 1,
  });
  const upgraded = await makeTransport({
    privateKey,
    bootstrap,
    version: '1.1.0',
    level: LEVEL_MIN,
  });
  t.after(() => stopAll([a, old, upgraded]));
  const events: string[] = [];
  for (const transport of [a, old])
    transport.start({
      ...silence,
      peerUp: () => events.push('up'),
      incompatiblePeer: (_peer, why) => events.push(why),
    });
  const isReported = (text: RegExp): boolean => events.some((event) => text.test(event));
  await until(() => isReported(/^the node at .*1\.0\.0, is too old/), 'the new node reports it');
  await until(() => isReported(/^this node, Skein 1\.0\.0, is too old/), 'the old node reports it');
  assert.equal(isReported(/^up$/), false);
  await stopAll([old]);
  upgraded.start(silence);
  await until(() => a.isConnected(upgraded.self) && upgraded.isConnected(a.self), 'they connect');
});

test("rejects a peer that presents another node's ID", async (t) => {
  const notes: Note[] = [];
  const a = await makeTransport({}, notes);
  const liar = await stranger();
  t.after(() => Promise.all([stopAll([a]), liar.stop()]));
  a.start(silence);
  await liar.start();
  for (const channel of ['raft', 'work', 'bulk'])
    await liar.handle(`/skein/${channel}/${WIRE_VERSION}`, () => undefined);
  await write(liar, a.addresses()[0]!, 'work', [
    encodeFrame([
      encodeHello({
        wireVersion: WIRE_VERSION,
        nodeId: a.self,
        bootId: 'b',
        clusterName: 'test',
        version: '0',
        level: LEVEL,
        levelMin: LEVEL_MIN,
        pathCost: 0,
      }),
    ]),
  ]);
  await until(() => notes.some((note) => note.event === 'hello-invalid'), 'it is told');
  await until(() => liar.getConnections().length === 0, 'the connection is closed');
  assert.deepEqual(a.peers(), []);
});

test('damaged IDs and addresses from an address book do not stop other dials', async (t) => {
  const notes: Note[] = [];
  const [a, b] = [await makeTransport({}, notes), await makeTransport()];
  t.after(() => stopAll([a, b]));
  for (const transport of [a, b]) transport.start(silence);
  a.learn(`${b.self.slice(1)}!` as NodeId, b.addresses());
  await until(() => notes.some(({ event }) => event === 'dial-failed'), 'the dial fails');
  a.learn(b.self, ['', '/ip4/127.0.0/tcp/1', '/ip4/127.0.0.1/tcp/99999', ...b.addresses()]);
  await until(() => a.isConnected(b.self), 'they are connected');
});
