/** The `deadline` of a run on simulated nodes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { compileCondition } from '../../../src/pipeline/expressions/condition.ts';

const init = { seed: 'deadline', mutants: new Set<string>() };
const HANGS = 600_000;
const REASON = 'RUN_DEADLINE: the run did not finish within its deadline of 4 s';

function formed(setup: ConstructorParameters<typeof Scene>[1]): Scene {
  const scene = new Scene(init, setup);
  scene.form();
  return scene;
}

function submit(scene: Scene, modules: ModuleSpec[], deadlineMs = 4000): string {
  const key = scene.submitRun({ name: 'p', params: {}, env: {}, bundles: {}, modules, deadlineMs });
  scene.run(200);
  return key;
}

function withCleanUp(workMs: number, cleanUpMs: number): ModuleSpec[] {
  const [work, cleanUp] = chain(workMs, cleanUpMs);
  return [work!, { ...cleanUp!, condition: compileCondition('always()', {}) }];
}

function endOf(scene: Scene, key: string) {
  const { phase, reason, modules } = scene.runOf(key)!;
  return [phase, reason, ...modules.map((module) => module.phase)];
}

test('a run fails at its deadline and not before, also after the leader is lost', () => {
  const scene = formed({ nodes: 3 });
  const [late, quick] = [submit(scene, chain(HANGS)), submit(scene, chain(100))];
  scene.run(500);
  scene.crash(scene.leader);
  scene.run(3000);
  assert.equal(scene.runOf(late)!.phase, 'running');
  scene.run(2000);
  assert.deepEqual(endOf(scene, late), ['failed', REASON, 'cancelled']);
  assert.equal(scene.runOf(quick)!.phase, 'succeeded');
});

test('a run that is past its deadline cleans up, unless it never started', () => {
  const scene = formed({ nodes: 1 });
  const started = submit(scene, withCleanUp(HANGS, 2500));
  const [work, cleanUp] = withCleanUp(10, 10);
  const requires = { ...work!.requires, labels: ['absent=true'] };
  const waiting = submit(scene, [{ ...work!, requires }, cleanUp!]);
  scene.run(9000);
  assert.deepEqual(endOf(scene, started).toSpliced(2, 1), ['failed', REASON, 'succeeded']);
  assert.deepEqual(endOf(scene, waiting), ['failed', REASON, 'cancelled', 'cancelled']);
});

test('a clean-up that hangs is stopped after a minute [full]', () => {
  const scene = formed({ nodes: 1 });
  const key = submit(scene, withCleanUp(HANGS, HANGS));
  scene.run(60_000);
  assert.equal(scene.runOf(key)!.phase, 'running');
  scene.run(8000);
  assert.deepEqual(endOf(scene, key).toSpliced(2, 1), ['failed', REASON, 'cancelled']);
});

test('a paused run outlasts its deadline until it is resumed', () => {
  const scene = formed({ nodes: 1 });
  const key = submit(scene, chain(1000, HANGS));
  const pause = { type: 'pauseRun', run: scene.runOf(key)!.number, reason: '' } as const;
  send(scene, scene.leader, { ...pause, on: true, write: 'pause' });
  scene.run(8000);
  assert.equal(scene.runOf(key)!.phase, 'paused');
  send(scene, scene.leader, { ...pause, on: false, write: 'resume' });
  scene.run(1500);
  assert.equal(scene.runOf(key)!.reason, REASON);
});

test('a run that expires on one or both sides of a partition stays failed after the merge [full]', () => {
  for (const apartMs of [0, 20_000]) {
    const scene = formed(TWO_NODES);
    const key = submit(scene, chain(HANGS));
    partition(scene, pairOf(scene)[1]);
    scene.run(apartMs);
    merge(scene);
    assert.deepEqual(endOf(scene, key).slice(0, 2), ['failed', REASON]);
  }
});
