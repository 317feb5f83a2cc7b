/** One side of a partition replaces a cached result, while the other side keeps using the old one. */
import { modulesOf } from '../../../workload/modules.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const replacedApart: Scenario = {
  name: 'replaced-apart',
  description:
    'a cached result that either side of a partition replaces stays replaced after the merge',
  proof: { argument: 'Without epochs in cache keys, the merge target keeps its own old result.' },
  scenery: TWO_NODES,
  play(scene) {
    const sides = pairOf(scene);
    const modules = modulesOf(2, { kind: 'ok', durationMs: 100 }, { cache: true }).map(
      (module) => ({ ...module, env: { NAME: module.name } }),
    );
    const spec = { name: 'drill', params: {}, env: {}, bundles: {}, modules };
    const { number: run } = scene.demandSuccess(scene.submitRun(spec), 5000);
    partition(scene, sides[1]);
    // One side uses `run --rerun` and the other `runs rerun --module`. Each request is sent twice.
    const keys = ['submitted', 'rerun'] as const;
    const rerun = { run, failedOnly: false, modules: [1], requestKey: keys[1] };
    const { process, runtime } = sides[1].incarnation!;
    for (let sent = 0; sent < 2; sent++) {
      scene.submitRun({ ...spec, repeats: [{ module: 0 }] }, { node: sides[0], key: keys[0] });
      process.run(() =>
        runtime.rerun(rerun, (_error, answer) => {
          if (answer !== undefined) scene.cluster.checkers.requests.answered(keys[1], answer.runId);
        }),
      );
    }
    const hasEnded = (key: string, at: number): boolean =>
      scene.runOf(key, sides[at])?.phase === 'succeeded';
    scene.until('both replacements', () => keys.every(hasEnded), 60_000, 10);
    merge(scene);
    const last = scene.demandSuccess(scene.submitRun(spec), 5000);
    for (const [at, key] of keys.entries()) {
      const count = scene.executionsOf(key).length;
      scene.demand('S18', count === 1, `a replacement had ${count} executions, not 1`);
      const isNew = last.modules[at]!.reusedFrom === scene.runOf(key)!.number;
      scene.demand('S18', isNew, `module ${at} did not reuse the result that replaced its old one`);
    }
    // Each side in turn uses `--no-cache`, and removes that run before the other side learns of it.
    for (const [at, node] of sides.entries()) {
      partition(scene, sides[1]);
      scene.submitRun(spec, { node: sides[1 - at]! });
      const uncached = { ...spec, noCache: true };
      const key = scene.submitRun(uncached, { node, key: scene.submitRun(uncached, { node }) });
      scene.until('the run without cache', () => hasEnded(key, at), 60_000, 10);
      const removal = { type: 'removeRun', run: scene.runOf(key, node)!.number } as const;
      for (let sent = 0; sent < 2; sent++) send(scene, node, removal);
      merge(scene);
      const next = scene.demandSuccess(scene.submitRun(spec), 5000);
      const isFresh = next.modules.every(({ reusedFrom }) => reusedFrom === 0);
      scene.demand('S18', isFresh, 'an old result came back after its replacement was removed');
    }
  },
};
