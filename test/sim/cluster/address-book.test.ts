import assert from 'node:assert/strict';
import test from 'node:test';
import type { CellId, NodeId } from '../../../src/core/lib/ids.ts';
import { SAVED_PEERS_MAX } from '../../../src/ports/address-store.ts';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';

function formed(setup: StageSetup, prepare?: (nodes: readonly SimNode[]) => void): Scene {
  const scene = new Scene(
    { seed: 'book', mutants: new Set() },
    { network: { mdns: false }, ...setup },
  );
  prepare?.(scene.cluster.nodes);
  scene.form();
  return scene;
}

function savedBy(node: SimNode): NodeId[] {
  return node.addressStore.load().map((peer) => peer.node);
}

test('members and workers keep an offline peer, and forget it once it is removed [full]', () => {
  const scene = formed({ nodes: 9 });
  const lost = scene.cluster.nodes.findLast(({ replica }) => replica === undefined)!;
  const keepers = (): number =>
    scene.others(lost).filter((node) => savedBy(node).includes(lost.id)).length;
  scene.crash(lost);
  scene.run(60_000);
  assert.equal(keepers(), 8);
  const { process, runtime } = scene.leader.incarnation!;
  const write = runtime.context.newWriteId();
  process.run(() =>
    runtime.write({ type: 'delete', table: 'nodes', key: lost.id, row: '', write }, assert.ifError),
  );
  scene.run(30_000);
  assert.equal(keepers(), 0);
});

test('a worker that founds a cell while all others are off keeps their addresses [full]', () => {
  const scene = formed({ nodes: 8 });
  const worker = scene.cluster.nodes.find(({ replica }) => replica === undefined)!;
  scene.blackout();
  scene.boot(worker);
  scene.run(90_000);
  assert.equal(scene.leader, worker);
  assert.equal(savedBy(worker).length, 7);
});

test('in a large cluster, the book holds only the members [full]', () => {
  const scene = formed({ nodes: 12, fullMeshNodesMax: 8 });
  scene.run(15_000);
  for (const node of scene.cluster.nodes) {
    const members = scene.others(node).filter(({ replica }) => replica !== undefined);
    assert.deepEqual(new Set(savedBy(node)), new Set(members.map(({ id }) => id)));
  }
});

test('a full book drops the peer that was seen least recently', () => {
  const strangers = Array.from({ length: SAVED_PEERS_MAX }, (_, at) => ({
    node: `stranger-${at}` as NodeId,
    addresses: ['/sim/nowhere'],
    cell: 'other' as CellId,
  }));
  const scene = formed({ nodes: 2 }, ([node]) =>
    node!.addressStore.save(strangers, assert.ifError),
  );
  const [first, second] = scene.cluster.nodes;
  assert.deepEqual(savedBy(first!), [...strangers.slice(1).map(({ node }) => node), second!.id]);
});

test('a failed write is retried, and an unchanged book is not written again', () => {
  const scene = formed(
    { nodes: 2 },
    ([node]) => void (node!.addressStore.failure = new Error('full')),
  );
  const [first, second] = scene.cluster.nodes;
  first!.addressStore.failure = undefined;
  scene.run(70_000);
  assert.deepEqual(savedBy(first!), [second!.id]);
  assert.equal(first!.addressStore.writes, 2);
});
