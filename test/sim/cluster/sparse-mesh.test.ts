/** In a large cluster, workers keep few connections, and still reach every node when they must. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { ResolvedImage } from '../../../src/ports/images.ts';
import { nodeViews } from '../../../src/runtime/client/views/node-views.ts';
import { run } from '../../../src/runtime/flow.ts';
import type { NodeRuntime } from '../../../src/runtime/node-runtime.ts';
import { buildImage } from '../../../sim/ports/image-engine.ts';
import { isFormed } from '../../../sim/runner/formation.ts';
import { simulate } from '../../../sim/runner/run.ts';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { largeRunTraffic } from '../../../sim/scenarios/large-run-traffic.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { simBlobOf } from '../../../sim/workload/files.ts';

const NODES = 26;
const IMAGE = 'docker.io/library/app:1';

function newScene(setup: Partial<StageSetup> = {}): Scene {
  const init = { seed: 'sparse', mutants: new Set<string>() };
  return new Scene(init, { nodes: NODES, fullMeshNodesMax: 8, ...setup });
}

function settled(scene = newScene()): Scene {
  scene.form();
  scene.run(17_000);
  return scene;
}

function workersOf(scene: Scene): SimNode[] {
  return scene.cluster.up().filter(({ replica }) => replica === undefined);
}

function peersOf(node: SimNode): number {
  return node.incarnation!.transport.peers().length;
}

/** Returns a worker to which `node` is not connected. */
function strangerTo(scene: Scene, node: SimNode): SimNode {
  return workersOf(scene).findLast(({ id }) => !node.runtime!.context.isConnected(id))!;
}

function ask<T>(
  scene: Scene,
  node: SimNode,
  begin: (runtime: NodeRuntime, done: (answer: T) => void) => void,
): T {
  const answers: T[] = [];
  node.incarnation!.process.run(() => begin(node.runtime!, (answer) => answers.push(answer)));
  scene.until('an answer', () => answers.length > 0, 20_000, 5);
  return answers[0]!;
}

function addBlob(node: SimNode, text: string): ReturnType<typeof simBlobOf> {
  const blob = simBlobOf(new TextEncoder().encode(text));
  const { process, runtime } = node.incarnation!;
  node.blobs.put(blob.cid, blob.bytes, undefined, process.wall());
  process.run(() => runtime.blobs.added(blob.cid, blob.bytes.length));
  return blob;
}

function aliveFor(node: SimNode): number {
  return nodeViews(node.runtime!).filter(({ state }) => state === 'alive').length;
}

test("a worker's connections and messages do not grow with the cluster [full]", () => {
  const [small, large] = [55, 110].map((nodes) =>
    largeRunTraffic({ seed: 'growth', nodes, modules: 40, fullMeshNodesMax: 32 }),
  );
  for (const figure of ['connections', 'messages'] as const)
    for (const which of ['median', 'max'] as const)
      assert.ok(
        large![figure][which] <= 1.3 * small![figure][which],
        JSON.stringify({ small, large }),
      );
});

test('workers reach files, caches and images on nodes that they are not connected to', () => {
  const scene = settled();
  const [a, b, c, d, e] = workersOf(scene) as [SimNode, SimNode, SimNode, SimNode, SimNode];

  const holder = strangerTo(scene, a);
  const named = addBlob(holder, 'named');
  const before = peersOf(a);
  const options = { holders: [holder.id] };
  assert.ifError(ask(scene, a, ({ blobs }, done) => blobs.fetch(named.cid, done, options)));
  assert.equal(peersOf(a), before + 1);

  const unnamed = addBlob(strangerTo(scene, b), 'unnamed');
  assert.ifError(ask(scene, b, ({ blobs }, done) => blobs.fetch(unnamed.cid, done)));

  const { cid } = addBlob(strangerTo(scene, c), 'located');
  assert.deepEqual(
    ask(scene, c, ({ blobs }, done) => run(blobs.inventories.unseen([cid]), { done })),
    [],
  );

  const image = buildImage(['layer'], 0);
  const builder = strangerTo(scene, d);
  builder.images.tag(IMAGE, image);
  // A late beacon must not hide the newest image.
  d.runtime!.beacons.node(builder.id)!.seenAt -= 60_000;
  const found = ask<ResolvedImage>(scene, d, ({ images }, done) => images.resolve(IMAGE, done));
  assert.equal(found.type === 'resolved' && found.id, image.id);

  const owner = strangerTo(scene, e);
  const cache = addBlob(owner, 'cache');
  const entry = { key: 'deps', scope: '', cid: cache.cid, size: cache.bytes.length };
  owner.runtime!.caches.keep({ ...entry, about: '', ageMs: 0 });
  assert.deepEqual(
    ask(scene, e, ({ caches }, done) => caches.list((seen) => done(seen.map(({ node }) => node)))),
    [owner.id],
  );

  scene.run(70_000);
  assert.ok(!a.runtime!.context.isConnected(holder.id), 'the unused connection is closed');
});

test('a request to a worker that has lost power fails, and only the first one waits [full]', () => {
  const scene = settled();
  const [node] = workersOf(scene) as [SimNode];
  const dead = strangerTo(scene, node);
  scene.crash(dead, 'power');
  const [first, second] = [0, 1].map(() => {
    const startedAt = scene.cluster.kernel.now;
    const stock = ask(scene, node, ({ blobs }, done) =>
      run(blobs.inventories.ask(dead.id, []), { done }),
    );
    assert.equal(stock, undefined);
    return scene.cluster.kernel.now - startedAt;
  });
  assert.ok(first! > 1000 && second! < 100, `${first} ms, then ${second} ms`);
});

test('a node that joins asks every node about an image before their beacons arrive [full]', () => {
  const scene = settled(newScene({ absent: 1 }));
  const late = scene.cluster.nodes.at(-1)!;
  const image = buildImage(['layer'], 0);
  scene.crash(workersOf(scene)[0]!);
  scene.run(10_000);
  scene.boot(late);
  scene.until('a session', () => late.runtime!.worker.sessionId !== 0);
  const unknown = workersOf(scene).filter(({ id }) => !late.runtime!.beacons.node(id));
  unknown.find((node) => node !== late)!.images.tag(IMAGE, image);
  const found = ask<ResolvedImage>(scene, late, ({ images }, done) => images.resolve(IMAGE, done));
  assert.equal(found.type === 'resolved' && found.id, image.id);
  assert.equal(aliveFor(late), NODES - 1);
  assert.equal(late.runtime!.beacons.size, NODES - 1);
});

test('every node lists all others as alive while idle, busy and after a failover [full]', () => {
  const scene = settled();
  const watch = (seconds: number): void => {
    const nodes = scene.cluster.up();
    for (let second = 0; second < seconds; second += 2) {
      scene.run(2000);
      for (const node of nodes) assert.equal(aliveFor(node), nodes.length, node.name);
    }
  };
  watch(30);
  assert.ok(workersOf(scene).every(({ runtime }) => runtime!.context.idle.isIdle));
  scene.submit(modulesOf(1, { kind: 'ok', durationMs: 55_000 }));
  watch(16);
  scene.crash(scene.leader);
  scene.run(20_000);
  watch(6);
  assert.ok(workersOf(scene).every((node) => peersOf(node) < NODES - 4));
});

test('the sides of a long partition find each other and merge [full]', () => {
  const scene = settled(newScene({ takeover: 'always' }));
  const { cluster, leader } = scene;
  scene.demandSuccess(scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 })), 1000);
  const side = [leader, ...workersOf(scene).slice(0, 10)];
  scene.split(side);
  scene.run(45_000);
  assert.equal(new Set(cluster.nodes.map(({ runtime }) => runtime!.cell)).size, 2);
  scene.healAll();
  scene.until('one cell', () => isFormed(cluster, cluster.nodes), 60_000, 100);
});

test('a sparse mesh keeps every invariant under random faults [full]', () => {
  const { violation } = simulate({
    seed: '8',
    nodes: 20,
    minutes: 0.5,
    fullMeshNodesMax: 8,
    basic: true,
  });
  assert.equal(violation, undefined);
});
