/**
 * Only one of three nodes accepts inbound connections, so it relays between the other two. They
 * exchange artifacts at once. Without the relay they are partitioned, and they recover when it
 * returns.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

function demandExchange(scene: Scene, from: string, to: string): void {
  const [maker, taker] = modulesOf(2, { kind: 'ok', durationMs: 10 });
  const key = scene.submit([
    {
      ...maker!,
      requires: { ...maker!.requires, labels: [from] },
      files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] },
    },
    {
      ...taker!,
      needs: [0],
      requires: { ...taker!.requires, labels: [to] },
      files: { inputs: [{ variable: 'IN', module: 0, output: 'o' }], outputs: [] },
    },
  ]);
  scene.demandSuccess(key, 1000);
}

export const noInbound: Scenario = {
  name: 'no-inbound',
  description: 'two nodes accept no inbound connections; they exchange artifacts through the third',
  proof: {
    argument:
      'the two nodes are connected only through the relay, and the script checks that they are disconnected without it',
  },
  scenery: { nodes: 3 },
  play(scene) {
    const [relay, b, c] = scene.three();
    const isRelayed = (): boolean =>
      scene.cluster.network.host(b.id).transport?.endTo(c.id)?.open === true;
    for (const [node, label] of [
      [b, 'b'],
      [c, 'c'],
    ] as const) {
      scene.crash(node, 'process');
      scene.cluster.network.host(node.id).acceptsInbound = false;
      Object.assign(node, { capabilities: { labels: { [label]: '' } } });
    }
    scene.bootAll([b, c]);
    scene.demandWithin('L1', 5000, isRelayed, 'the two nodes are not connected');
    scene.run(10_000);
    demandExchange(scene, 'b', 'c');

    scene.split([relay]);
    scene.demandWithin('L1', 60_000, () => !isRelayed(), 'the connection outlives its relay');
    scene.healAll();
    scene.run(30_000);
    demandExchange(scene, 'c', 'b');

    const workload = scene.clients();
    scene.run(3000);
    scene.demandAllIsWell(workload);
  },
};
