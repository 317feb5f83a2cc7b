/**
 * Two nodes have a small and a large GPU each. A request for both devices must not starve behind
 * requests for one. A cancelled module keeps its device until it exits, and so does an execution that
 * its node carries into a merge.
 */
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { modulesOf } from '../../../workload/modules.ts';
import type { Behaviour } from '../../../workload/behaviour.ts';
import { gpusOfSizes, LARGE_GPU, SMALL_GPU } from '../../../workload/gpus.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';
import { demandOneCell } from '../../two-clusters.ts';

/** Enough runs that the merge source has the longer log. */
const SHORT_RUNS = 40;

function onGpus(modules: number, behaviour: Behaviour, count = 1, memory = 0): ModuleSpec[] {
  return modulesOf(modules, behaviour, { timeoutMs: 0 }).map((module) => ({
    ...module,
    requires: { ...module.requires, gpu: { count, memory } },
  }));
}

export const gpusApart: Scenario = {
  name: 'gpus-apart',
  description:
    'GPUs are never shared through cancellations, a takeover and a merge, and a large request does not starve',
  proof: {
    mutants: ['gpus-not-held', 'gpus-freed-at-stop', 'gpus-freed-by-merge', 'gpu-memory-ignored'],
    invariants: ['S83', 'S84', 'L2'],
  },
  scenery: { nodes: 2, takeover: 'two', capabilities: gpusOfSizes([SMALL_GPU, LARGE_GPU]) },
  play(scene) {
    largeRequest(scene);
    cancellation(scene);
    merge(scene);
  },
};

function largeRequest(scene: Scene): void {
  const small = scene.submit(onGpus(60, { kind: 'ok', durationMs: 5000 }));
  scene.run(1000);
  scene.demandSuccess(scene.submit(onGpus(1, { kind: 'ok', durationMs: 100 }, 2)), 45_000);
  scene.demandSuccess(small, 120_000);
  scene.demandSuccess(scene.submit(onGpus(4, { kind: 'ok', durationMs: 100 }, 1, LARGE_GPU)), 5000);
}

function cancellation(scene: Scene): void {
  const slow = scene.submit(onGpus(4, { kind: 'late', durationMs: 60_000 }));
  scene.run(1000);
  const next = scene.submit(onGpus(4, { kind: 'ok', durationMs: 100 }));
  const run = scene.runOf(slow)!.number;
  scene.leader.runtime!.write({ type: 'cancel', run, reason: 'not wanted' }, () => undefined);
  scene.demandSuccess(next, 10_000);
}

function merge(scene: Scene): void {
  const first = scene.leader;
  const [second] = scene.others(first);
  scene.isolate(first);
  scene.run(5000);
  const carried = scene.submit(onGpus(2, { kind: 'ok', durationMs: 60_000 }), { node: first });
  scene.demandTakeover(second!);
  const queued = scene.submit(onGpus(6, { kind: 'ok', durationMs: 30_000 }), { node: second! });
  for (let i = 0; i < SHORT_RUNS; i += 1) {
    scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }), { node: first });
    scene.run(50);
  }
  scene.healAll();
  demandOneCell(scene);
  for (const key of [carried, queued]) scene.demandSuccess(key, 150_000);
  scene.demand('L2', scene.executionsOf(carried).length === 2, 'the merge restarted an execution');
}
