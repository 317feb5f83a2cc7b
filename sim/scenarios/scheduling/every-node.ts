/**
 * Modules with `foreach: nodes` go through a resent submit, the loss of the leader while its item
 * runs, its return, and a drain.
 */
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { itemName } from '../../../src/core/cell/state/names/item-names.ts';
import type { OfflinePolicy } from '../../../src/records/module.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

export function onEveryNode(offline: OfflinePolicy, durationMs: number): ModuleSpec {
  const foreach = { source: { type: 'nodes', offline }, failFast: false, parallelMax: 0 } as const;
  return modulesOf(1, { kind: 'ok', durationMs }, { name: 'prune', foreach, timeoutMs: 0 })[0]!;
}

/**
 * Asserts the phases of a run and of its items, as `at` sees them. Every success must have been
 * executed on the item's node.
 */
export function demandItems(
  scene: Scene,
  key: string,
  phase: string,
  items: readonly (readonly [SimNode, string])[],
  at?: SimNode,
): void {
  const expected = [phase, ...items.map(([{ name }, one]) => `${name} ${one}`).sort()].join(', ');
  const found = (): string => {
    const node = at ?? scene.cluster.leader();
    const run = node && scene.runOf(key, node);
    const own = run?.modules.filter(({ item }) => item !== -1) ?? [];
    return [run?.phase, ...own.map((item) => `${itemName(item)} ${item.phase}`)].join(', ');
  };
  scene.demandWithin(
    'S146',
    60_000,
    () => found() === expected,
    () => `the run is [${found()}] instead of [${expected}]`,
  );
  for (const [node] of items.filter(([, one]) => one === 'succeeded')) {
    const count = scene
      .executionsOf(key)
      .filter((one) => one.node === node.id && one.name.startsWith('prune') && one.ok).length;
    scene.demand('S146', count === 1, `${node.name} completed its item ${count} times`);
  }
}

export const everyNode: Scenario = {
  name: 'every-node',
  description:
    'a module runs once on every node, and a lost or drained node fails it, is skipped or is awaited',
  proof: { mutants: ['item-not-pinned', 'offline-node-unlisted'], invariants: ['S145', 'S146'] },
  scenery: { nodes: 3 },
  play(scene) {
    const [lost, second, third] = scene.three();
    const rest = [
      [second, 'succeeded'],
      [third, 'succeeded'],
    ] as const;
    const submit = (offline: OfflinePolicy): string => {
      const key = scene.submit([onEveryNode(offline, 3000)], { node: second });
      return scene.submit([onEveryNode(offline, 3000)], { key, node: third });
    };
    const [fails, skips, waits] = [submit('fail'), submit('skip'), submit('wait')];
    scene.run(1000);
    scene.crash(lost, 'power');
    demandItems(scene, fails, 'failed', [...rest, [lost, 'failed']]);
    demandItems(scene, skips, 'succeeded', [...rest, [lost, 'skipped']]);
    demandItems(scene, submit('fail'), 'failed', [...rest, [lost, 'failed']]);
    demandItems(scene, waits, 'running', [...rest, [lost, 'ready']]);
    scene.boot(lost);
    demandItems(scene, waits, 'succeeded', [...rest, [lost, 'succeeded']]);

    send(scene, scene.newLeader(), { type: 'drain', node: lost.id, on: true });
    demandItems(scene, submit('skip'), 'succeeded', [...rest, [lost, 'skipped']]);
    send(scene, scene.newLeader(), { type: 'drain', node: lost.id, on: false });
    scene.demandAllIsWell(scene.idle());
  },
};
