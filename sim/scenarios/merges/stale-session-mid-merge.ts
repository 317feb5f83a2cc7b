/** A merge is cut off while its target still has a session of the source's leader from before the split. */
import { modulesOf } from '../../runner/stage.ts';
import type { SimNode } from '../../sim-node.ts';
import { merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const common = {
  proof: { mutants: ['merge-trusts-stale-session'], invariants: ['S20'] },
  scenery: { nodes: 3, takeover: 'two' },
} as const satisfies Partial<Scenario>;

export const staleSessionMidMerge: Scenario = {
  ...common,
  name: 'stale-session-mid-merge',
  description: 'an effect of an interrupted merge waits for its node, whose old session was open',
  play(scene) {
    const [first, second, laptop] = withHistory(scene);
    // Only a leader ends sessions, so the laptop's stays open while the others have none.
    for (const node of [first, second]) scene.isolate(node);
    const effect = startEffectAlone(scene, laptop);
    scene.healAll();
    scene.isolate(laptop);
    scene.newLeader([first, second]);
    scene.healAll();
    interruptMerge(scene, effect, laptop, first);
  },
};

export const wakeMidMerge: Scenario = {
  ...common,
  name: 'wake-mid-merge',
  description:
    'an effect of an interrupted merge waits for its node, although the target has slept',
  play(scene) {
    const [first, second, laptop] = withHistory(scene);
    for (const node of [first, second]) scene.cluster.suspendNode(node);
    for (const node of [first, second]) scene.isolate(node);
    const effect = startEffectAlone(scene, laptop);
    scene.healAll();
    for (const node of [first, second]) scene.cluster.resumeNode(node);
    interruptMerge(scene, effect, laptop, first);
  },
};

/** Gives the cell a run, without which it would join the other cell, and returns its nodes. */
function withHistory(scene: Scene): readonly [SimNode, SimNode, SimNode] {
  const nodes = scene.three();
  scene.demandSuccess(scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 })), 5000);
  return nodes;
}

/** Returns the key of the run. */
function startEffectAlone(scene: Scene, node: SimNode): string {
  scene.isolate(node);
  scene.demandCell(node);
  const effect = modulesOf(1, { kind: 'ok', durationMs: 50_000 }, { effectful: true });
  const key = scene.submit(effect, { node });
  scene.until('the effect to start', () => scene.runOf(key, node)?.phase === 'running');
  return key;
}

function interruptMerge(scene: Scene, key: string, source: SimNode, target: SimNode): void {
  scene.until('the import', () => scene.runOf(key, target) !== undefined, 60_000, 0.05);
  scene.isolate(source);
  scene.run(30_000);
  merge(scene);
  scene.demandSuccess(key, 120_000);
}
