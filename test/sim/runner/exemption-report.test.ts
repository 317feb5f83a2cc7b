/** Tests how the simulator counts and prints the uses of exemptions. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { parseArguments } from '../../../sim/runner/arguments.ts';
import { formatFigures, formatTotals, Totals } from '../../../sim/runner/report.ts';
import { drawOptions } from '../../../sim/runner/options.ts';
import { Simulation } from '../../../sim/runner/run.ts';
import { runScenario } from '../../../sim/scenarios/command.ts';
import type { Scenario } from '../../../sim/scenarios/scenario.ts';

function simulation(): Simulation {
  const args = { seed: '1', nodes: 1, minutes: 0.1 };
  return new Simulation(args, drawOptions(args));
}

test('an excused violation is counted, and only one without an exemption ends the simulation', () => {
  const { cluster } = simulation();
  cluster.report('S20', 'first', 'suspend');
  cluster.report('S20', 'second', 'suspend');
  cluster.report('S20', 'third');
  cluster.report('S20', 'after the end', 'suspend');
  assert.equal(cluster.violation?.message, 'third');
  assert.deepEqual(cluster.exemptions, { 'S20/suspend': 2 });
});

test('a rolled-back disk counts as an exemption only once it has excused a violation', () => {
  const { cluster } = simulation();
  cluster.excuse = 'a disk was rolled back';
  cluster.report('S6', 'the term decreased', 'lost-disk');
  assert.deepEqual({ ...cluster.exemptions }, { 'S6/lost-disk': 1 });
  cluster.report('S3', 'the leader lacks an entry');
  assert.deepEqual(cluster.exemptions, { 'S6/lost-disk': 1, 'any/disk-rollback': 1 });
});

test('a seed prints the exemptions that it used, and the totals include zeros', () => {
  const seed = simulation();
  assert.match(formatFigures(seed.result(1)), /; exemptions none; /);
  seed.cluster.report('S20', 'an overlap', 'suspend');
  assert.match(formatFigures(seed.result(1)), /; exemptions S20\/suspend 1; /);
  const totals = new Totals();
  totals.add(seed.result(1));
  totals.add(seed.result(1));
  assert.match(
    formatTotals(totals),
    /\nexemptions\n {2}S20 {3}restored-alone 0, confirmed-off 0, suspend 2, clock-drift 0\n {2}all 0: any, S5, .*S19, S24, /,
  );
});

test('a range of seeds of a scenario prints the totals of its exemptions', () => {
  const scenario: Scenario = {
    name: 'excused',
    description: 'uses one exemption',
    proof: { argument: '' },
    scenery: { nodes: 1 },
    play: ({ cluster }) => cluster.report('S105', 'a withdrawn time ran', 'backfill'),
  };
  const printed: string[] = [];
  const args = parseArguments(['--scenario', 'excused', '--seeds', '1..3']);
  assert.equal(
    runScenario(args, scenario, (text) => void printed.push(text)),
    0,
  );
  assert.match(printed.at(-1)!, /^exemptions\n {2}S105 {2}backfill 3\n/);
});
