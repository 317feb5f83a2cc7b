/** Tests the calls and dials of `--discover` on a virtual clock. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { nodeId, type NodeId } from '../../../src/core/lib/ids.ts';
import { DIALS_PER_BATCH, DIALS_PER_LISTING_MAX } from '../../../src/io/discover/listed-dials.ts';
import {
  LISTED_ADDRESSES_MAX,
  parseListing,
  type ListedNode,
} from '../../../src/io/discover/listing.ts';
import {
  CALL_INTERVAL_MS,
  CALL_RETRY_MS,
  CALL_TIMEOUT_MS,
  RegistryDiscovery,
  type RegistryDiscoveryInit,
} from '../../../src/io/discover/registry-discovery.ts';
import { DIAL_TIMEOUT_MS } from '../../../src/io/libp2p/limits.ts';
import type { Discover, DiscoverRequest } from '../../../src/options.ts';
import { NodeConditions } from '../../../src/runtime/node-conditions.ts';

const newId = async (): Promise<NodeId> =>
  nodeId(peerIdFromPrivateKey(await generateKeyPair('Ed25519')).toString());
const [self, known, stranger] = [await newId(), await newId(), await newId()];
const at = (port: number): string => `/ip4/192.0.2.1/tcp/${port}`;
const many = (length: number): string[] => Array.from({ length }, (_, index) => at(index + 1));
const hang = (): Promise<never> => new Promise(() => undefined);

class Bench {
  readonly timers = new Set<{ delayMs: number; callback: () => void }>();
  readonly requests: DiscoverRequest[] = [];
  readonly dialled: ListedNode[] = [];
  readonly #conditions = new NodeConditions({ now: () => 0 }, { notify: () => undefined });
  readonly discovery: RegistryDiscovery;

  constructor(discover: Discover, init: Partial<RegistryDiscoveryInit>) {
    this.discovery = new RegistryDiscovery({
      self,
      clusterName: 'lab',
      conditions: this.#conditions,
      clock: {
        setTimer: (delayMs, callback) => {
          const timer = { delayMs, callback };
          this.timers.add(timer);
          return { cancel: () => void this.timers.delete(timer) };
        },
      },
      addresses: () => [`/ip4/127.0.0.1/tcp/1/p2p/${self}`, `${at(1)}/p2p/${self}`],
      hasPeers: () => false,
      isPassive: () => false,
      isConnected: (peer) => peer === known,
      ...init,
      discover: (request) => {
        this.requests.push(request);
        return discover(request);
      },
      dial: async (node) => {
        this.dialled.push(node);
        return init.dial?.(node);
      },
    });
  }

  get condition(): string {
    return this.#conditions.list()[0]?.text ?? '';
  }

  /** Fires the only timer, and returns its delay. */
  async advance(): Promise<number> {
    assert.equal(this.timers.size, 1);
    const { delayMs, callback } = [...this.timers][0]!;
    this.timers.clear();
    callback();
    await nextTurn();
    return delayMs;
  }
}

async function start(
  discover: Discover,
  init: Partial<RegistryDiscoveryInit> = {},
): Promise<Bench> {
  const bench = new Bench(discover, init);
  bench.discovery.start();
  await nextTurn();
  return bench;
}

test('registers its external addresses, and dials only unconnected nodes', async () => {
  const bench = await start(({ addresses }) => [
    ...addresses,
    `${at(2)}/p2p/${known}`,
    ...[3, 3, 4].map((port) => `${at(port)}/p2p/${stranger}`),
  ]);
  assert.deepEqual(bench.requests[0]!.addresses, [`${at(1)}/p2p/${self}`]);
  assert.deepEqual(bench.dialled, [{ peer: stranger, addresses: [at(3), at(4)] }]);
  assert.equal(bench.condition, '');
});

test('remembers which node is at an address without an ID', async () => {
  for (const [reached, dials] of [
    [self, 1],
    [known, 1],
    [stranger, 2],
  ] as const) {
    const bench = await start(() => ['192.0.2.1:5'], { dial: async () => reached });
    await bench.advance();
    assert.equal(bench.dialled.length, dials);
  }
});

test('reports an invalid address, and dials the valid ones', async () => {
  for (const bad of [
    'OK',
    '',
    'Error:',
    'https://a.test',
    'a:99999',
    `${at(1)}/p2p/12D3`,
    '/tmp',
  ]) {
    const bench = await start(() => [bad, at(2)]);
    assert.ok(bench.condition.includes(`it returned "${bad}", which is not`), bad);
    assert.deepEqual(bench.dialled, [{ peer: '', addresses: [at(2)] }]);
  }
});

test('reports a failure until a call succeeds', async () => {
  const failures: Array<[() => unknown, RegExp]> = [
    [() => assert.fail('thrown'), /: thrown$/],
    [() => Promise.reject(new Error('rejected')), /: rejected$/],
    [() => Promise.reject(new AggregateError([], '')), /it threw AggregateError/],
    [() => undefined, /a list of strings/],
    [() => [[at(1)]], /a list of strings/],
  ];
  for (const [failure, text] of failures) {
    const answers = [failure, () => []];
    const bench = await start(() => answers.shift()!() as string[], { hasPeers: () => true });
    assert.match(bench.condition, text);
    assert.ok((await bench.advance()) <= CALL_RETRY_MS);
    assert.equal(bench.condition, '');
    assert.ok((await bench.advance()) > CALL_INTERVAL_MS / 2);
  }
});

test('aborts a call that hangs, and calls again until it is stopped', async () => {
  const bench = await start(hang);
  assert.equal(bench.discovery.isFirstSearch, true);
  assert.equal(await bench.advance(), CALL_TIMEOUT_MS);
  assert.match(bench.condition, /did not finish within 15 s/);
  assert.equal(bench.discovery.isFirstSearch, false);
  await bench.advance();
  assert.deepEqual(
    bench.requests.map(({ signal }) => signal.aborted),
    [true, false],
  );
  bench.discovery.stop();
  assert.equal(bench.requests[1]!.signal.aborted, true);
  assert.equal(bench.timers.size, 0);
});

test('ends the first search although its dials hang', async () => {
  const bench = await start(() => many(1), { dial: hang });
  assert.equal(bench.discovery.isFirstSearch, true);
  assert.equal(await bench.advance(), DIAL_TIMEOUT_MS);
  assert.equal(bench.discovery.isFirstSearch, false);
});

test('backs off while the node is alone', async () => {
  const bench = await start(() => []);
  for (const seconds of [2, 4, 8, 16, 32, 60, 60]) {
    const share = (await bench.advance()) / (seconds * 1000);
    assert.ok(share >= 0.8 && share <= 1, `${share} of ${seconds} s`);
  }
});

test('works through a long list of stale addresses over several calls', async () => {
  const bench = await start(() => many(120));
  assert.equal(bench.dialled.length, DIALS_PER_LISTING_MAX);
  await bench.advance();
  assert.equal(new Set(bench.dialled.flatMap(({ addresses }) => addresses)).size, 120);
});

test('dials one batch of a large cluster, or nothing if it is passive', async () => {
  const joining = await start(() => many(120), { dial: async () => stranger });
  assert.equal(joining.dialled.length, DIALS_PER_BATCH);
  const passive = await start(() => many(120), { isPassive: () => true });
  assert.deepEqual([passive.requests.length, passive.dialled.length], [1, 0]);
});

test('truncates a list that is too long, and says so [full]', async () => {
  const { nodes, problem } = await parseListing(many(LISTED_ADDRESSES_MAX + 1));
  assert.equal(nodes.size, LISTED_ADDRESSES_MAX);
  assert.match(problem, /only 16384 are used/);
});
