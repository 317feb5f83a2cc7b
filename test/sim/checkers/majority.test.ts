import assert from 'node:assert/strict';
import test from 'node:test';
import { demandMajorityProgress } from '../../../sim/checkers/merge/majority.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { playScenario } from '../../../sim/scenarios/play.ts';
import type { Scenario } from '../../../sim/scenarios/scenario.ts';
import { shutMidMerge } from '../../../sim/scenarios/merges/shut-mid-merge.ts';
import { startMerge } from '../../../sim/scenarios/two-clusters.ts';

const interrupted: Scenario = {
  ...shutMidMerge,
  play(scene) {
    const laptop = scene.others(scene.newLeader())[0]!;
    const modules = modulesOf(1, { kind: 'ok', durationMs: 10 });
    scene.submit(modules);
    scene.run(1000);
    scene.isolate(laptop);
    scene.demandCell(laptop);
    scene.submit(modules, { node: laptop });
    startMerge(scene, { nodes: [laptop], leader: laptop });
    demandMajorityProgress(scene.cluster, scene.cluster.nodes);
  },
};

test('L12: reports a majority that is blocked because a node left during a merge [full]', () => {
  const play = (...mutants: string[]): string | undefined =>
    playScenario(interrupted, { seed: '1', mutants: new Set(mutants) }).violation?.message;
  assert.equal(play(), undefined);
  assert.match(play('merge-holds-schedules') ?? '', /the majority does not start/);
});
