/** Key rotations between real transports, with faults at chosen moments. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { chooseKey } from '../../../src/io/key/choose-key.ts';
import { fingerprintOf, formatKey, pskOf } from '../../../src/io/key/cluster-key.ts';
import type { Keyring } from '../../../src/io/key/keyring.ts';
import type { RotationRequest } from '../../../src/io/key/rotation-messages.ts';
import { KeyRotator, type KeyRotatorInit } from '../../../src/io/key/rotation.ts';
import type { Libp2pTransport } from '../../../src/io/libp2p/transport.ts';
import { makeTransport, silence, stopAll, until } from '../libp2p/support.ts';

const OLD = formatKey(new Uint8Array(32).fill(1));
const NEW = formatKey(new Uint8Array(32).fill(2));
const plain = { force: false };

interface Node {
  readonly name: string;
  readonly transport: Libp2pTransport;
  readonly keyring: Keyring;
  readonly rotator: KeyRotator;
}

/** Nodes whose first one is the only voter. They always start with the first key. */
class World {
  readonly nodes = new Map<string, Node>();
  readonly #root = mkdtempSync(join(tmpdir(), 'skein-rotation-'));
  readonly #identities = new Map<string, Awaited<ReturnType<typeof generateKeyPair>>>();

  constructor(t: TestContext) {
    t.after(async () => {
      await Promise.all(Array.from(this.nodes.values(), crash));
      rmSync(this.#root, { recursive: true });
    });
  }

  async start(name: string, hasKeyFile = false): Promise<Node> {
    const dataDir = join(this.#root, name);
    mkdirSync(dataDir, { recursive: true });
    const keyFile = join(dataDir, 'cluster.key');
    if (hasKeyFile) writeFileSync(keyFile, OLD);
    const chosen = chooseKey(dataDir, hasKeyFile ? { keyFile } : { key: OLD });
    const privateKey = this.#identities.get(name) ?? (await generateKeyPair('Ed25519'));
    this.#identities.set(name, privateKey);
    const { psk } = chosen.key;
    const transport = await makeTransport({ privateKey, psk });
    const nodes = (): unknown[] =>
      Array.from(this.nodes.values(), (node) => ({
        nodeId: node.transport.self,
        name: node.name,
        addresses: node.transport.addresses(),
      }));
    const status = (): unknown => ({ quorum: true, voters: nodes().slice(0, 1), standbys: [] });
    const rotator = new KeyRotator({
      ...chosen,
      self: transport.self,
      channel: transport.keys,
      api: { nodes, status } as KeyRotatorInit['api'],
      observer: { notify: () => undefined },
    });
    transport.start(silence);
    const node = { name, transport, keyring: chosen.keyring, rotator };
    this.nodes.set(name, node);
    return node;
  }

  /** Starts three nodes that are connected to each other. */
  async three(): Promise<[Node, Node, Node]> {
    const [a, b, c] = [await this.start('a'), await this.start('b'), await this.start('c')];
    await Promise.all([connect(a, b), connect(a, c), connect(b, c)]);
    return [a, b, c];
  }

  get keys(): string[] {
    return [...new Set(Array.from(this.nodes.values(), ({ keyring }) => keyring.key))];
  }
}

async function connect({ transport: from }: Node, { transport: to }: Node): Promise<void> {
  from.learn(to.self, to.addresses());
  await until(() => from.isConnected(to.self) && to.isConnected(from.self), 'a connection');
}

function crash({ rotator, transport }: Node): Promise<void> {
  rotator.stop();
  return stopAll([transport]);
}

/** Runs `fault` before each request of this type from one node to another. */
function before(
  t: TestContext,
  type: RotationRequest['type'],
  [from, to]: [Node, Node],
  fault: () => Promise<unknown>,
): void {
  const { keys } = from.transport;
  const ask = keys.request.bind(keys);
  t.mock.method(keys, 'request', async (...values: Parameters<typeof ask>) => {
    if (values[0] === to.transport.self && (values[2] as RotationRequest).type === type)
      await fault();
    return ask(...values);
  });
}

/** Returns whether a stranger with this key can talk to the node. */
async function admits({ transport }: Node, key: string): Promise<boolean> {
  const stranger = await makeTransport({ psk: pskOf(key) });
  const reply = await stranger.keys.request(transport.self, transport.addresses(), {
    type: 'state',
  });
  await stopAll([stranger]);
  return typeof reply !== 'string';
}

test('key rotation keeps connections open and is idempotent [full]', async (t) => {
  const world = new World(t);
  const [a, b, c] = await world.three();
  const request = { ...plain, requestKey: 'once' };
  const [result, resent] = await Promise.all([
    a.rotator.rotate(request),
    a.rotator.rotate(request),
  ]);
  assert.deepEqual([result.nodeCount, result.unconfirmed, resent], [3, [], result]);
  assert.equal((await b.rotator.rotate(request)).fingerprint, result.fingerprint);
  assert.deepEqual(world.keys.map(fingerprintOf), [result.fingerprint]);
  for (const node of [a, b, c]) {
    assert.deepEqual(node.keyring.earlierKeys, [OLD]);
    assert.equal(node.transport.peers().length, 2);
  }
  assert.ok(await admits(c, a.keyring.key));
});

test('the old cluster key is saved to a private file before a key rotation takes effect', async (t) => {
  const { keyring, rotator } = await new World(t).start('a', true);
  const retired = `${keyring.keyFile}.retired-${fingerprintOf(OLD)}`;
  const commit = keyring.commit.bind(keyring);
  let saved = '';
  t.mock.method(keyring, 'commit', (...values: Parameters<typeof commit>) => {
    saved = readFileSync(retired, 'utf8').trim();
    commit(...values);
  });
  const { oldKey } = await rotator.rotate(plain);
  assert.deepEqual([saved, oldKey?.file], [OLD, retired]);
  if (process.platform !== 'win32') assert.equal(statSync(retired).mode & 0o077, 0);
});

test('a node accepts only the old and new keys during a rotation [full]', async (t) => {
  const world = new World(t);
  const a = await world.start('a');
  a.transport.keys.setKeys(pskOf(OLD), pskOf(NEW));
  const keys = [OLD, NEW, formatKey(new Uint8Array(32))];
  assert.deepEqual(await Promise.all(keys.map((key) => admits(a, key))), [true, true, false]);
});

test('only one of two concurrent key rotations takes effect', async (t) => {
  const world = new World(t);
  const [a, b] = await world.three();
  const results = await Promise.allSettled([a.rotator.rotate(plain), b.rotator.rotate(plain)]);
  const refused = results.filter((result) => result.status === 'rejected');
  assert.equal(refused.length, 1);
  assert.match(String(refused[0]?.reason), /another rotation is in progress/);
  assert.equal(world.keys.length, 1);
  assert.deepEqual(a.keyring.earlierKeys, [OLD]);
});

test('no node switches keys unless all nodes can store the new key', async (t) => {
  const world = new World(t);
  const [a, b, c] = await world.three();
  t.mock.method(c.keyring, 'prepare', () => assert.fail('no space left'));
  await assert.rejects(a.rotator.rotate({ force: true }), /on c: .* no space left/);
  assert.deepEqual(
    [world.keys, a.keyring.pending, b.keyring.pending],
    [[OLD], undefined, undefined],
  );
});

test('a forced key rotation disconnects and locks out the excluded node [full]', async (t) => {
  const world = new World(t);
  const [a, b, c] = await world.three();
  const { keys } = b.transport;
  const ask = keys.request.bind(keys);
  t.mock.method(keys, 'request', async (...values: Parameters<typeof ask>) =>
    values[0] === c.transport.self ? 'unreachable' : ask(...values),
  );
  await assert.rejects(b.rotator.rotate(plain), /because c cannot be reached/);
  assert.deepEqual((await b.rotator.rotate({ force: true })).leftOut, ['c']);
  await until(() => c.transport.peers().length === 0, 'c is disconnected');
  assert.deepEqual(await Promise.all([admits(a, OLD), admits(b, OLD)]), [false, false]);
  assert.equal(c.keyring.key, OLD);
});

test('a minority of nodes cannot force a key rotation', async (t) => {
  const world = new World(t);
  const [a, b] = await world.three();
  await crash(a);
  await assert.rejects(b.rotator.rotate({ force: true }), /majority of the voters/);
});

for (const direction of ['dials', 'is dialled'])
  test(`a node that crashes before a key rotation commits catches up when it ${direction} [full]`, async (t) => {
    const world = new World(t);
    const [a, b, c] = await world.three();
    before(t, 'commit', [a, c], () => crash(c));
    assert.deepEqual((await a.rotator.rotate(plain)).unconfirmed, ['c']);
    await crash(a);
    const again = await world.start('c');
    assert.equal(again.keyring.key, OLD);
    await (direction === 'dials' ? connect(again, b) : connect(b, again));
    await until(() => world.keys.length === 1, 'c has switched');
    assert.deepEqual(again.keyring.earlierKeys, [OLD]);
  });

test('a key rotation is rolled back if its coordinator crashes before committing it [full]', async (t) => {
  const world = new World(t);
  const [a, b, c] = await world.three();
  for (const node of [a, b, c]) await crash(node);
  const nodes = [a, b, c].map(({ transport }) => transport.self);
  const rotation = { key: NEW, requestKey: 'r', coordinator: a.transport.self, nodes, leftOut: [] };
  for (const { keyring } of [a, b]) keyring.prepare(rotation);
  const again = await world.three();
  await until(() => again.every(({ keyring }) => keyring.pending === undefined), 'the abort');
  assert.deepEqual(world.keys, [OLD]);
  assert.equal((await again[2].rotator.rotate(plain)).nodeCount, 3);
});

test('a forced key rotation replaces a pending rotation that lost its coordinator', async (t) => {
  const world = new World(t);
  const [a, b, c] = await world.three();
  await crash(c);
  await until(() => [a, b].every(({ transport }) => transport.peers().length === 1), 'c is gone');
  const rotation = { key: NEW, requestKey: 'r', coordinator: c.transport.self, leftOut: [] };
  for (const { keyring } of [a, b]) keyring.prepare({ ...rotation, nodes: [] });
  const { fingerprint } = await a.rotator.rotate({ force: true });
  assert.equal(fingerprintOf(b.keyring.key), fingerprint);
});
