/** Tests the newest regression seeds, a few more whole simulations, and determinism. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';
import { parseArguments } from '../../sim/runner/arguments.ts';
import { exitCodeOf } from '../../sim/runner/exit-codes.ts';
import { simulate } from '../../sim/runner/run.ts';
import { passes, recentSeeds } from './corpus.ts';

for (const { found, ...seed } of recentSeeds) {
  test(`regression seed ${seed.seed} no longer reproduces its bug: ${found} [full]`, () =>
    passes(seed));
}

for (const nodes of [1, 3, 4, 7])
  test(`a ${nodes}-node cluster keeps its invariants under faults`, () =>
    passes({ seed: `nodes-${nodes}`, nodes, minutes: 0.3 }));

test('simulated clusters keep their invariants through partitions, merges and other faults [full]', () => {
  const counts = { parted: 0, merges: 0 };
  for (const nodes of [2, 3, 5])
    for (const seed of ['parting', 'meeting']) {
      const { violation, figures } = simulate({ seed, nodes, minutes: 0.75, parting: true });
      assert.equal(violation, undefined, `${seed}, ${nodes} nodes: ${violation?.message}`);
      counts.parted += figures.faults['parted'] ?? 0;
      counts.merges += figures.faults['merges'] ?? 0;
    }
  assert.ok(counts.parted > 0 && counts.merges > 0, JSON.stringify(counts));
});

test('stored jobs run once through faults, merges and restores [full]', () => {
  for (const parting of [false, true, 'restores'] as const) {
    let stored = 0;
    for (const nodes of [2, 3, 5]) {
      const settings = { seed: `jobs-${nodes}`, nodes, minutes: 0.5, parting, storedJobs: true };
      const { violation, figures } = simulate(settings);
      assert.equal(violation, undefined, `${JSON.stringify(settings)}: ${violation?.message}`);
      stored += figures.faults['storedJobs'] ?? 0;
    }
    assert.ok(stored > 0);
  }
});

test('bursts of stored jobs run once on slow CPUs [full]', () => {
  for (const parting of [false, true]) {
    const mode = { parting, storedJobs: true, slowCpus: true };
    const { violation, figures } = simulate({ seed: 'slow-cpus', nodes: 3, minutes: 0.5, ...mode });
    assert.equal(violation, undefined, `${JSON.stringify(mode)}: ${violation?.message}`);
    assert.ok((figures.faults['slowCpus'] ?? 0) > 0);
  }
});

test('no time, delivery or file of an unattended cluster is lost in silence [full]', () => {
  for (const seed of ['28', '75']) {
    const { violation, figures } = simulate({ seed, nodes: 3, minutes: 1, triggers: true });
    assert.equal(violation, undefined, `seed ${seed}: ${violation?.message}`);
    assert.ok(figures.faults['ended-succeeded']! > 0 && figures.faults['ended-notified']! > 0);
  }
});

test('no matching node is left out under faults, and the checker notices if one is [full]', () => {
  const settings = { nodes: 3, minutes: 0.5, parting: true, everyNode: true, basic: true };
  const mutants = new Set(['offline-node-unlisted']);
  const seed = ['3', '4', '5', '6', '7', '8', '9', '11', '14'].find(
    (one) => simulate({ ...settings, seed: one, mutants }).violation?.invariant === 'S146',
  );
  assert.ok(seed !== undefined);
  passes({ ...settings, seed });
});

test('the same seed gives the same history, and a different seed gives a different history [full]', () => {
  const run = (seed: string): ReturnType<typeof simulate> =>
    simulate({ seed, nodes: 3, minutes: 0.2 });
  const [first, again, other] = [run('same'), run('same'), run('other')];
  assert.equal(first.hash, again.hash);
  assert.equal(first.figures.events, again.figures.events);
  assert.notEqual(first.hash, other.hash);
});

test('the simulator CLI parses ranges, applies defaults and quotes invalid arguments in errors', () => {
  const { seeds, nodes, minutes } = parseArguments([]);
  assert.deepEqual({ seeds, nodes, minutes }, { seeds: ['1'], nodes: 5, minutes: 1 });
  assert.deepEqual(parseArguments(['--seeds', '3..5', '--nodes=7']).seeds, ['3', '4', '5']);
  const wrong = [
    ['--sed', '1'],
    ['--seed'],
    ['--nodes', '0'],
    ['--nodes', 'x'],
    ['--minutes', '-1'],
    ['--seeds', '5..3'],
    ['--mutant', 'nonsense'],
    ['--triggers', '--parting'],
    ['--seed', '1', '--seeds', '1..2'],
  ];
  for (const argv of wrong)
    assert.throws(
      () => parseArguments(argv),
      (error: Error) => argv.some((word) => error.message.includes(word.replace(/^--/, ''))),
      argv.join(' '),
    );
});

test('each kind of invariant violation maps to the correct exit code', () => {
  const codes = ['crash', 'L1', 'L10', 'T1', 'S1', 'S23', 'faults'].map(exitCodeOf);
  assert.deepEqual(codes, [10, 11, 11, 11, 12, 12, 12]);
});

test('the simulator CLI prints its options and statistics and sets the correct exit code [full]', () => {
  const main = (...argv: string[]): { status: number | null; output: string } => {
    const { status, stdout, stderr } = spawnSync(process.execPath, ['sim/main.ts', ...argv], {
      encoding: 'utf8',
    });
    return { status, output: stdout + stderr };
  };
  const good = main('--seed', 'main', '--nodes', '3', '--minutes', '0.1');
  assert.equal(good.status, 0, good.output);
  assert.match(good.output, /^seed +main: 3 nodes for [^]*^result +✓ no invariant was violated/m);
  for (const line of good.output.split('\n')) assert.ok(line.length <= 80, line);
  assert.match(
    main('--seed', 'main', '--nodes', '3', '--minutes', '0.1', '--verbose').output,
    /^options {2}seed=main nodes=3 [^\n]*\nvirtual [^\n]*elections \d+[^\n]*trace hash [0-9a-f]{16}\n$/,
  );
  assert.equal(main('--nodes', '-3').status, 2);
  const nowhere = main('--html', 'no/such/folder/page.html');
  assert.equal(nowhere.status, 2, 'before anything is simulated');
  assert.match(
    nowhere.output,
    /^--html no\/such\/folder\/page\.html: the directory .*no\/such\/folder does not exist\n/,
  );
  assert.match(main('--html', 'sim').output, /^--html sim: expected a file, found a directory\n/);
  const mutant = main(
    '--seed',
    'main',
    '--nodes',
    '3',
    '--minutes',
    '1',
    '--mutant',
    'reply-before-sync-append',
  );
  assert.equal(mutant.status, 12, mutant.output);
  assert.match(
    mutant.output,
    /violation of S\d+ at [\d.]+ s: .*\n[^]*replay {4}npm run sim -- --seed main --nodes 3 --minutes 1 --mutant reply-before-sync-append --trace/,
  );
});
