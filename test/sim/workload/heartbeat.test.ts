/** `--heartbeat-url` on simulated nodes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Scene } from '../../../sim/scenarios/scene.ts';

function start(nodes: number) {
  const scene = new Scene({ seed: 'heartbeat', mutants: new Set() }, { nodes });
  scene.form();
  scene.blackout();
  for (const node of scene.cluster.nodes) node.heartbeatUrl = 'https://monitor.test/secret';
  scene.bootAll();
  scene.run(5000);
  const { receivers } = scene.cluster;
  const sendersWithin = (ms: number): string[] => {
    receivers.heartbeats.length = 0;
    scene.run(ms);
    return receivers.heartbeats.toSorted();
  };
  return { scene, receivers, sendersWithin };
}

test('each node sends a heartbeat once a minute, unless it is cut off from the majority [full]', () => {
  const { scene, sendersWithin } = start(3);
  assert.deepEqual(sendersWithin(60_000), ['n1', 'n2', 'n3']);
  scene.isolate(scene.cluster.nodes[2]!);
  assert.deepEqual(sendersWithin(61_000), ['n1', 'n2']);
});

test('heartbeats continue after the monitor has not answered [full]', () => {
  const { receivers, sendersWithin } = start(1);
  receivers.react = () => ({ type: 'hangs' });
  assert.equal(sendersWithin(181_000).length, 3);
});
