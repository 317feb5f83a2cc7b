/**
 * Each side of a partition lists the nodes, runs its own item and gives up on the other or waits for
 * it. After the merge every item has succeeded, and none has run twice.
 */
import type { OfflinePolicy } from '../../../../src/records/module.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import { demandItems, onEveryNode } from '../../scheduling/every-node.ts';

export const everyNodeApart: Scenario = {
  name: 'every-node-apart',
  description:
    "the other side's nodes count as offline during a partition, and the merge pairs items by node",
  proof: { mutants: ['item-not-pinned'], invariants: ['S145'] },
  scenery: { ...TWO_NODES, slots: 16 },
  play(scene) {
    // Only the first node's side knows that its tool is too old, so the two lists differ.
    for (const node of scene.cluster.nodes) {
      node.capabilities = { tools: { fsck: String(node.index + 1) } };
      scene.crash(node);
      scene.boot(node);
      scene.run(20_000);
    }
    const [server, laptop] = pairOf(scene);
    const submit = (offline: OfflinePolicy, durationMs: number): string =>
      scene.submit([...chain(8000), { ...onEveryNode(offline, durationMs), needs: [0] }], {
        node: server,
      });
    const keys = [submit('fail', 100), submit('skip', 100), submit('wait', 100)] as const;
    const running = submit('fail', 70_000);
    const prune = onEveryNode('fail', 100);
    const requires = { ...prune.requires, tools: { fsck: '>=2' } };
    const shifted = scene.submit([...chain(8000), { ...prune, requires, needs: [0] }]);
    scene.run(500);
    partition(scene, laptop);
    for (const [here, there] of [
      [server, laptop],
      [laptop, server],
    ] as const) {
      const items = (phase: string) => [[here, 'succeeded'] as const, [there, phase] as const];
      demandItems(scene, keys[0], 'failed', items('failed'), here);
      demandItems(scene, keys[1], 'succeeded', items('skipped'), here);
      demandItems(scene, keys[2], 'running', items('ready'), here);
    }
    merge(scene);
    for (const key of [...keys, running])
      demandItems(scene, key, 'succeeded', [
        [server, 'succeeded'],
        [laptop, 'succeeded'],
      ]);
    scene.demandSuccess(shifted, 30_000);
    const count = scene.executionsOf(shifted).filter(({ name }) => name !== 'm0').length;
    scene.demand('S146', count === 1, `the only matching node ran its item ${count} times`);
  },
};
