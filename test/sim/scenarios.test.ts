/** Every scenario must pass. scenario-mutants.test.ts shows that each can also fail. */
import assert from 'node:assert/strict';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { parseArguments } from '../../sim/runner/arguments.ts';
import { mutants } from '../../sim/mutants/list.ts';
import { runScenario } from '../../sim/scenarios/command.ts';
import { scenarioNamed, scenarios } from '../../sim/scenarios/list.ts';
import { playScenario } from '../../sim/scenarios/play.ts';

const SEEDS = ['1'];
/** These scenarios are in the full tier. Each takes about half a second of CPU time or more. */
const SLOW: ReadonlySet<string> = new Set([
  'edit-on-share',
  'triggered-once',
  'kept-deliveries-apart',
  'kept-deliveries-failover',
  'missing-program',
  'rows-apart',
  'failed-files-apart',
  'restored-after-lost-contacts',
  'replaced-after-lost-contacts',
  'restored-splits-once',
  'reverted-leader',
  'reverted-unawares',
  'reverted-and-restarted',
  'reverted-briefly',
  'reverted-leaves-alone',
  'reverted-while-alone',
  'merge-across-dropping-link',
  'merge-beside-dropping-link',
  'groups-apart',
  'independent-rows-apart',
  'independent-groups-apart',
  'row-lost-beside-failure',
  'rows-ahead-apart',
  'row-used-apart',
  'added-while-down',
  'applied-once',
  'audit-apart',
  'backfill-apart',
  'backfill-failover',
  'backfill-repair-apart',
  'burst-on-slow-cpus',
  'late-turns',
  'busy-machines',
  'cache-age-apart',
  'child-jobs',
  'continued-repairs',
  'call-streams',
  'claims-ahead',
  'users-share-slots',
  'clean-shutdown',
  'computing-function',
  'crashing-module',
  'damaged-log',
  'demoted-node',
  'duplicate-ends',
  'every-node',
  'every-node-apart',
  'failure-apart',
  'flipped-snapshot',
  'followed-repository',
  'gpus-apart',
  'hand-over-apart',
  'history-apart',
  'history-survives',
  'jobs-apart',
  'jobs-started-apart',
  'jobs-failover',
  'jobs-behind-a-backlog',
  'jobs-corrected-clock',
  'jobs-wrong-clock',
  'jobs-wrong-clock-apart',
  'jobs-unique',
  'jobs-rate',
  'jobs-full-rate',
  'jobs-next-year',
  'stored-jobs-failover',
  'batches-apart',
  'stored-jobs-apart',
  'stored-jobs-minority',
  'stored-jobs-mid-merge',
  'stored-jobs-restored',
  'stored-jobs-source-restored',
  'postponed-jobs-failover',
  'postponed-jobs-apart',
  'task-paused-apart',
  'repaired-apart',
  'jobs-updated-apart',
  'jobs-updated-retry',
  'hub-chained',
  'hub-constrained',
  'hub-quorum-loss',
  'hung-disk',
  'idle-cluster',
  'join-as-worker',
  'kept-apart',
  'large-results',
  'large-results-apart',
  'large-run',
  'large-snapshot',
  'lasting-files',
  'left-in-the-old-cell',
  'long-apart',
  'lopsided-logs',
  'minority-works',
  'mixed-settings',
  'mixed-timeouts',
  'network-partition',
  'nobody-looks',
  'node-by-node',
  'nodes-sleep',
  'old-packets',
  'old-term-commit',
  'one-number-twice',
  'one-way-link',
  'partition-kill-remove',
  'pins-apart',
  'packages-apart',
  'placement-apart',
  'named-node-apart',
  'fixed-path-apart',
  'power-loss-and-pauses',
  'prevote-deadlock',
  'queue-at-holder',
  'reconfigure-partitioned',
  'removed-returns',
  'repeated-reruns',
  'replaced-key',
  'replaced-long-ago',
  'replaced-voter',
  'rerun-apart',
  'restart-alone',
  'restart-every-order',
  'resume-apart',
  'retry-elsewhere',
  'rewind-after-failed-fetch',
  'roaming-laptop',
  'secret-limits-apart',
  'sleep-apart',
  'share-schedule',
  'slow-follower',
  'slow-link',
  'snapshot-crash',
  'state-survives',
  'stream-apart',
  'stream-kills',
  'stream-stalled',
  'wait-for-space',
  'full-disk-stubs',
  'out-of-space',
  'temporary-nodes',
  'three-apart',
  'tokens-apart',
  'trigger-edits-race',
  'triggers-in-trouble',
  'vanishing-members',
  'whole-lan',
  'inviter-stays-off',
  'long-partition-without-multicast',
  'wiped-voter',
  'work-goes-along',
  'worker-failover',
  'worker-late-result',
  'workers-apart',
]);
const FOLDER = new URL('../../sim/scenarios/', import.meta.url);

for (const scenario of scenarios) {
  const { name } = scenario;
  for (const seed of SEEDS) {
    test(`the ${name} scenario passes with seed ${seed}${SLOW.has(name) ? ' [full]' : ''}`, () => {
      const { violation } = playScenario(scenario, { seed, mutants: new Set() });
      assert.equal(
        violation,
        undefined,
        `npm run sim -- --scenario ${name} --seed ${seed} --trace`,
      );
    });
  }
}

test('simulator scenarios cover basic scheduling and the known failures of other systems', () => {
  const required = [
    'added-while-down',
    'applied-once',
    'blackout',
    'blocked-leader',
    'capability-selection',
    'cells-meet',
    'damaged-log',
    'demoted-node',
    'flipped-snapshot',
    'hub-chained',
    'hub-constrained',
    'hub-quorum-loss',
    'hundred-concurrent',
    'hung-disk',
    'lock-contention',
    'many-jobs',
    'mixed-settings',
    'network-partition',
    'old-term-commit',
    'one-way-link',
    'orphans',
    'partition-kill-remove',
    'power-loss-and-pauses',
    'prevote-deadlock',
    'queue-at-holder',
    'reconfigure-partitioned',
    'recovery-redistribution',
    'removed-returns',
    'reset-effectful',
    'restart-alone',
    'retry-elsewhere',
    'snapshot-crash',
    'state-survives',
    'suspended-laptop',
    'two-config-changes',
    'vanishing-members',
    'voter-behind',
    'wiped-voter',
    'worker-failure',
  ];
  for (const name of required) assert.equal(scenarioNamed(name).name, name);
});

test('every simulator scenario has its own file, is registered, and states how it can fail', () => {
  const stories = globSync('**/*.ts', { cwd: FOLDER }).filter((file) =>
    readFileSync(new URL(file, FOLDER), 'utf8').includes(': Scenario = {'),
  );
  assert.deepEqual(
    stories.map((file) => path.basename(file)).toSorted(),
    scenarios.map(({ name }) => `${name}.ts`).toSorted(),
  );
  const known = new Set(mutants.map(({ name }) => name));
  for (const { name, proof } of scenarios) {
    if ('argument' in proof) assert.ok(proof.argument.length > 40, name);
    else
      assert.deepEqual(
        proof.mutants.filter((mutant) => !known.has(mutant)),
        [],
        name,
      );
  }
});

test('the scenario command says what happened [full]', () => {
  const lines: string[] = [];
  const args = parseArguments(['--scenario', 'either-of-two']);
  runScenario(args, scenarioNamed('either-of-two'), (line) => void lines.push(line));
  const text = lines.join('\n');
  assert.match(
    text,
    /^either-of-two: [^]* s {2}n\d (is killed|loses power)$[^]* takes over without /m,
  );
  const { cluster } = playScenario(scenarioNamed('either-of-two'), {
    seed: '1',
    mutants: new Set(),
  });
  assert.ok(text.endsWith(`trace hash ${cluster.kernel.hash.digest()}`), 'it only observes');
});

test('the scenario command blames only partitioned nodes for requeued modules [full]', () => {
  const lines: string[] = [];
  const args = parseArguments(['--scenario', 'network-partition']);
  runScenario(args, scenarioNamed('network-partition'), (line) => void lines.push(line));
  const namesIn = (pattern: RegExp): string[] => lines.join('\n').match(pattern)?.toSorted() ?? [];
  assert.deepEqual(namesIn(/n\d(?= is not responding)/g), namesIn(/(?<=cut: )n\d/g));
});

test("the scenario command sets exit codes, prints a failure's timeline and writes an HTML page", (t) => {
  const told: string[] = [];
  const run = (name: string, ...more: string[]): number =>
    runScenario(
      parseArguments(['--scenario', name, ...more]),
      scenarioNamed(name),
      (text) => void told.push(text),
    );
  assert.equal(run('many-jobs', '--mutant', 'claim-before-needs', '--lines', '3'), 12);
  assert.ok(
    told.some((line) => line.startsWith('✗ violation of S19')) &&
      told.at(-1) ===
        'replay    npm run sim -- --scenario many-jobs --seed 1 --mutant claim-before-needs --trace',
    told.join('\n'),
  );
  const folder = mkdtempSync(path.join(tmpdir(), 'scenario-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const page = path.join(folder, 'page.html');
  assert.equal(run('hub-chained', '--mutant', 'no-prevote', '--seeds', '1..2', '--html', page), 11);
  assert.ok(readFileSync(page, 'utf8').includes('hub-chained, seed 1'));
  told.length = 0;
  assert.equal(run('many-jobs', '--seed', '4', '--trace'), 0);
  assert.ok(
    told.some((line) => line.includes('many-jobs: seven workers')) &&
      told.at(-1)?.startsWith('many-jobs seed 4: passed, virtual'),
    told.slice(-3).join('\n'),
  );
});

test('reports a mistyped scenario name', () => {
  assert.equal(scenarioNamed('prevote-deadlock').name, 'prevote-deadlock');
  assert.throws(() => scenarioNamed('prevote-deadlok'), {
    message: /unknown scenario, did you mean prevote-deadlock\?/,
  });
  assert.throws(() => parseArguments(['--scenario', 'blackout', '--nodes', '3']), {
    message: /--nodes cannot be used with --scenario/,
  });
  assert.throws(() => parseArguments(['--pipeline', 'p.yaml', '--scenario', 'blackout']), {
    message: /--scenario cannot be used with --pipeline/,
  });
  assert.deepEqual(
    [
      parseArguments(['--scenario', 'blackout', '--seeds', '3..4', '--mutant', 'no-prevote'])
        .scenario,
      parseArguments(['--list']).list,
    ],
    ['blackout', 'scenarios'],
  );
});
