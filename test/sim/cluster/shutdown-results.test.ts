/** Tests modules that finish while all nodes are stopping. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';

test('records a result with artifacts while all other nodes are waiting to leave', () => {
  const scene = new Scene({ seed: 'down', mutants: new Set() }, { nodes: 4, absent: 1 });
  const { cluster } = scene;
  scene.form();
  // Idle nodes leave at once if only the leader is busy, so the module runs on another node.
  const busy = cluster.nodes.at(-1)!;
  busy.capabilities = { labels: { batch: '' } };
  scene.boot(busy);
  scene.run(3000);
  const requires = { cpu: 1, memory: 0, labels: ['batch'], tools: {}, os: [], arch: [] };
  const files = { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] };
  const key = scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10_000 }, { requires, files }));
  scene.run(1000);
  for (const node of cluster.nodes) cluster.leaveNode(node, false);
  const isDown = (): boolean => cluster.nodes.every(({ state }) => state === 'down');
  scene.until('all nodes have left', isDown, 60_000, 100);
  scene.bootAll();
  // This is enough for an election, but not for running the module again.
  scene.run(6000);
  assert.equal(scene.runOf(key)!.phase, 'succeeded');
});
