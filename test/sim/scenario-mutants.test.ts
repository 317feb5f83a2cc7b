/**
 * Every scenario must be able to fail: with the rule that it tests switched off, a checker or one of the scenario's own
 * expectations has to report a violation.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { scenarios } from '../../sim/scenarios/list.ts';
import { playScenario } from '../../sim/scenarios/play.ts';

/** scenarios.test.ts plays this seed without mutants. */
const CONTROLLED_SEED = '1';
/** These seeds are tried in order until one of them exposes the mutants. */
const MUTANT_SEEDS = Array.from({ length: 30 }, (_, at) => String(at + 1));
/** The seed to try first, for scenarios whose search would be long. */
const FIRST_MUTANT_SEED: Readonly<Record<string, string>> = {
  'mixed-settings': '5',
  'recovery-redistribution': '67',
};

for (const scenario of scenarios) {
  const { name, proof } = scenario;
  if ('argument' in proof) continue;
  test(`the ${name} scenario detects injected bugs: ${proof.mutants.join(' and ')} [full]`, () => {
    for (const seed of new Set([FIRST_MUTANT_SEED[name] ?? '1', ...MUTANT_SEEDS])) {
      const { violation } = playScenario(scenario, { seed, mutants: new Set(proof.mutants) });
      if (violation === undefined) continue;
      assert.ok(
        proof.invariants.includes(violation.invariant),
        `${violation.invariant}: ${violation.message}`,
      );
      if (seed === CONTROLLED_SEED) return;
      const control = playScenario(scenario, { seed, mutants: new Set() });
      assert.equal(control.violation, undefined, `seed ${seed} also fails without the mutants`);
      return;
    }
    assert.fail(`it ends well with ${MUTANT_SEEDS.length} seeds`);
  });
}
