/** Helpers for the scenarios in which a node starts an effect alone, and its merge is cut off. */
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { merge } from '../apart.ts';
import type { Scene } from '../scene.ts';

/** Gives the cell a run, without which it would join the other cell, and returns its nodes. */
export function withHistory(scene: Scene): readonly [SimNode, SimNode, SimNode] {
  const nodes = scene.three();
  scene.demandSuccess(scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 })), 5000);
  return nodes;
}

/** Returns the key of the run. */
export function startEffectAlone(scene: Scene, node: SimNode): string {
  scene.isolate(node);
  scene.demandCell(node);
  const effect = modulesOf(1, { kind: 'ok', durationMs: 50_000 }, { effectful: true });
  const key = scene.submit(effect, { node });
  scene.until('the effect to start', () => scene.runOf(key, node)?.phase === 'running');
  return key;
}

export function interruptMerge(scene: Scene, key: string, source: SimNode, target: SimNode): void {
  scene.until('the import', () => scene.runOf(key, target) !== undefined, 60_000, 0.05);
  scene.isolate(source);
  scene.run(30_000);
  merge(scene);
  scene.demandSuccess(key, 120_000);
}
