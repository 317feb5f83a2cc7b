import assert from 'node:assert/strict';
import test from 'node:test';
import { simulate } from '../../../sim/runner/run.ts';
import { chain } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';

test('S210: a reported difference that no test has announced is a violation', () => {
  const setup = { nodes: 2, storage: { comparisonCheckMs: 200 } };
  const scene = new Scene({ seed: 'comparison', mutants: new Set() }, setup);
  scene.form();
  const { cluster } = scene;
  scene.until('the states agree', () => cluster.checkers.states.comparisons > 0, 10_000, 50);
  scene.replica(scene.leader).state.clusterName = 'altered';
  scene.submit(chain(10));
  cluster.run(10_000);
  assert.equal(cluster.violation?.invariant, 'S210');
});

test('the members of a random simulation compare their states, unless it is basic [full]', () => {
  const args = { seed: '1', nodes: 3, minutes: 0.1, faults: false };
  assert.ok(simulate(args).figures.comparisons > 0);
  assert.equal(simulate({ ...args, basic: true }).figures.comparisons, 0);
});
