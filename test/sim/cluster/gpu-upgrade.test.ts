/** A session that was opened before the log could record GPUs is replaced once it can. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { playScenario } from '../../../sim/scenarios/play.ts';
import type { Scenario } from '../../../sim/scenarios/scenario.ts';
import { gpusOfSizes, SMALL_GPU } from '../../../sim/workload/gpus.ts';
import { anyRequires } from '../../../src/core/cell/spec/matching.ts';

const upgrade: Scenario = {
  name: 'gpu-upgrade',
  description: 'GPUs can be used after an upgrade, without another restart',
  proof: { argument: 'The run waits forever unless the node opens a new session.' },
  scenery: { nodes: 1, level: 4, capabilities: gpusOfSizes([SMALL_GPU]) },
  play(scene) {
    const node = scene.leader;
    scene.blackout([node]);
    node.level = 5;
    scene.boot(node);
    const isRaised = (): boolean => node.replica?.state.level === 5;
    scene.demandWithin('L2', 120_000, isRaised, 'the level was not raised');
    const requires = { ...anyRequires, gpu: { count: 1, memory: 0 } };
    const key = scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }, { requires }));
    scene.demandSuccess(key, 10_000);
  },
};

test('a node offers its GPUs once the cluster level is raised', () => {
  assert.equal(playScenario(upgrade, { seed: '1', mutants: new Set() }).violation, undefined);
});
