/**
 * Tests the checkers: every mutant (a protocol rule that is switched off) must be caught in its drill, and the same drill
 * must pass with the rule switched on. The recorded seed is tried first. A code change can make another seed find the mutant,
 * so further seeds follow; `npm run sim:mutants` reports the new ones.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { drills } from '../../sim/mutants/drills.ts';
import { hunt, playControl } from '../../sim/mutants/hunt.ts';
import { hunts, redundantSafeguards, type Hunt } from '../../sim/mutants/hunts.ts';
import { mutants } from '../../sim/mutants/list.ts';
import { simulate } from '../../sim/runner/run.ts';
import { scenarios } from '../../sim/scenarios/list.ts';

const SEEDS = 25;

test('every mutant has either a test scenario or a reason why it is undetectable', () => {
  const told = [
    ...hunts.map(({ mutant }) => mutant),
    ...redundantSafeguards.map(({ mutant }) => mutant),
  ];
  assert.deepEqual(told.toSorted(), mutants.map(({ name }) => name).toSorted());
  assert.equal(new Set(told).size, told.length);
  const played = new Set<string>(hunts.map(({ drill }) => drill));
  assert.deepEqual(
    Object.keys(drills).filter((name) => !played.has(name)),
    [],
  );
});

/** Returns whether scenario-mutants.test.ts already plays this drill with this mutant, and accepts no other invariants. */
function isScenarioProof({ mutant, partner, invariants, drill }: Hunt): boolean {
  const proof = scenarios.find((scenario) => scenario === drills[drill])?.proof;
  return (
    proof !== undefined &&
    'mutants' in proof &&
    partner === undefined &&
    proof.mutants.join() === mutant &&
    proof.invariants.every((invariant) => invariants.includes(invariant))
  );
}

/** The drills that have already passed without a mutant, with their partner and seed. */
const controlled = new Set<string>();

for (const row of hunts.filter((one) => !isScenarioProof(one))) {
  const { mutant, invariants, seed, partner, drill } = row;
  test(`the ${mutant} mutant violates ${invariants.join(' or ')} in ${drill} [full]`, (t) => {
    const seeds = [
      seed,
      ...Array.from({ length: SEEDS }, (_, at) => String(at + 1)).filter((other) => other !== seed),
    ];
    const found = hunt(row, seeds);
    assert.ok(found !== undefined, `not within ${SEEDS} seeds`);
    assert.ok(invariants.includes(found.invariant), `${found.invariant}: ${found.message}`);
    if (found.seed !== seed) t.diagnostic(`seed ${found.seed} finds it now, no longer ${seed}`);
    const story = `${drill} ${partner ?? ''} ${found.seed}`;
    if (controlled.has(story)) return;
    controlled.add(story);
    assert.equal(
      playControl(row, found.seed),
      undefined,
      'the story goes wrong with the rule in force, too',
    );
  });
}

test('the tables-not-sent mutant violates S225 after a fork in random restore seeds [full]', () => {
  const settings = { nodes: 2, minutes: 1, parting: 'restores' } as const;
  const seed = Array.from({ length: SEEDS }, (_, at) => String(at + 1)).find((one) => {
    const broken = simulate({ ...settings, seed: one, mutants: new Set(['tables-not-sent']) });
    return broken.violation?.invariant === 'S225' && 'any/forked-seed' in broken.figures.exemptions;
  });
  assert.ok(seed !== undefined, `not within ${SEEDS} seeds`);
  assert.equal(simulate({ ...settings, seed }).violation, undefined);
});
