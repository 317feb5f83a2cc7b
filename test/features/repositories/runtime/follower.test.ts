import assert from 'node:assert/strict';
import test from 'node:test';
import { holdEffects } from '../../../../src/core/cell/lost-history.ts';
import { statusAt } from '../../../../src/features/notifications/core/statuses.ts';
import { standInRun } from '../../../../src/features/triggers/core/occasions/stand-ins.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { ownTools } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { queuedBehind } from '../../../../src/core/cell/state/trigger-runs.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { triggerProblems } from '../../../../src/features/triggers/core/trigger-problems.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver } from '../../../core/cell/support/halves.ts';
import { cron, HOUR } from '../../triggers/runtime/schedules.ts';
import { branch, Following, pipeline, pull } from './following.ts';

const polled = (): Following => new Following().follow();
const unpolled = (): Following => new Following().follow({ pollMs: 0 });

test('the first listing builds nothing, and idle polls write nothing', () => {
  const ci = polled();
  const { index } = ci.cell;
  ci.work().hasRuns();
  assert.equal(ci.cell.index, index);
  ci.server.push(branch('b'));
  ci.work().hasRuns('b');
  assert.equal(ci.server.prepared[0]!.previous, 'a');
});

test('a commit that is polled, delivered and redelivered runs once', () => {
  const ci = polled();
  ci.stalled = 'prepare';
  ci.push(branch('b')).work().push(branch('b'));
  ci.stalled = undefined;
  assert.equal(ci.work().deliver(branch('b')).type, 'skipped');
  ci.work().hasRuns('b');
});

test('a delivery is built even if the baseline has overtaken it', () => {
  polled().push(branch('a')).work().hasRuns('a');
});

test('two quick pushes both run, and a force-push back runs again', () => {
  const ci = polled().push(branch('b'), 'a').push(branch('c'), 'b').work();
  ci.deliver(branch('b'), 'a');
  ci.work().hasRuns('b', 'c');
  ci.push(branch('b'), 'c').work().deliver(branch('c'), 'b');
  ci.work().hasRuns('b', 'c', 'b');
});

test('a late delivery is superseded, and leads to the latest commit', () => {
  const ci = unpolled().push(branch('c'), 'b').work();
  ci.server.push(branch('d'));
  ci.deliver(branch('b'), 'a');
  ci.work().hasRuns('c', 'd');
  assert.equal(ci.view().history[1]!.message, 'superseded by commit d');
});

test('a late delivery does not run because a force-push has returned to its parent', () => {
  const ci = unpolled().push(branch('d'), 'c').work().push(branch('b'), 'd').work();
  ci.deliver(branch('c'), 'b');
  ci.push(branch('e'), 'b').work().hasRuns('d', 'b', 'e');
});

test('a stale listing undoes no delivery', () => {
  const ci = polled();
  ci.stalled = 'list';
  ci.server.push(branch('b'));
  ci.work().push(branch('c'), 'b').push(branch('n', 'new'), '').work();
  ci.stalled = undefined;
  ci.work().hasRuns('c', 'n');
});

test('a recreated ref runs again, but not after a late report of its deletion', () => {
  const ci = polled().push(branch('b', 'x')).work();
  ci.server.push(branch('', 'x'));
  ci.work().push(branch('b', 'x')).work().deliver(branch('', 'x'));
  ci.work().hasRuns('b', 'b');
});

test('overlap applies within one ref', () => {
  for (const overlap of ['replace', 'queue'] as const) {
    const ci = polled();
    ci.server.outcome = () => pipeline(overlap);
    for (const one of [branch('b'), branch('x', 'other'), branch('c')]) ci.push(one).work();
    ci.hasRuns(overlap === 'replace' ? 'b cancelled' : 'b', 'x', 'c');
    assert.deepEqual(
      ci.runs.map((run) => queuedBehind(ci.cell.state, run) !== undefined),
      [false, false, overlap === 'queue'],
    );
  }
});

test('an invalid file and a refused pipeline give failed runs that cannot be rerun', () => {
  const ci = polled();
  ci.server.outcome = () => ({ type: 'invalid', problem: 'skein.yaml:3: unknown key\nmore' });
  ci.push(branch('b')).work();
  assert.equal(ci.runs[0]!.reason, 'PIPELINE_INVALID: skein.yaml:3: unknown key');
  assert.match(
    JSON.stringify(ci.rerun(ci.runs[0]!.number)),
    /skein trigger run t --ref '?push:refs.heads.main/,
  );
  ci.follow({ grants: [{ secret: 'KEY', branches: ['main'], tags: [] }] });
  ci.server.outcome = () => ({
    type: 'run',
    spec: spec([module('a', [], { secrets: ['KEY'] })]),
    overlap: 'default',
  });
  ci.push(branch('c')).work().hasRuns('b problem failed', 'c problem failed');
  assert.match(ci.runs[1]!.reason, /KEY/);
  assert.deepEqual(
    ci.view().history.map(({ result }) => result),
    ['failed', 'failed'],
  );
});

test('a fetch that keeps failing blocks no other ref, and ends in a failed run', () => {
  const ci = polled();
  ci.server.outcome = ({ revision }) => (revision.commit === 'b' ? new Error('down') : pipeline());
  ci.push(branch('b')).push(branch('x', 'other')).work().hasRuns('x');
  assert.deepEqual(ci.view().repository!.warnings, ['refs/heads/main is being retried: down']);
  ci.work(400, 10).hasRuns('x', 'b problem failed');
  assert.deepEqual(ci.view().repository!.warnings, []);
});

test("a fork's latest commit outlasts a late delivery during a long outage", () => {
  const ci = unpolled();
  ci.server.listError = new Error('down');
  ci.push(pull('new')).deliver(pull('old'));
  ci.work(400, 10).hasRuns();
  assert.match(ci.view().repository!.warnings.join(), /is being retried: down/);
  ci.server.listError = undefined;
  ci.work(400, 10);
  assert.deepEqual(
    ci.runs.map((run) => run.spec.occasion!.subject.commit),
    ['new'],
  );
});

test('a queued commit outlasts a new leader and an edit', () => {
  const ci = unpolled();
  ci.stalled = 'prepare';
  ci.push(branch('b')).work().newLeader();
  assert.match(JSON.stringify(ci.work().put({})), /commits that wait/);
  ci.stalled = undefined;
  ci.follow({ pollMs: 0, file: 'ci.yaml' }).work().hasRuns('b');
  assert.equal(ci.server.prepared.at(-1)!.settings.file, 'ci.yaml');
});

test('a new URL gets a new baseline, and keeps the queue', () => {
  const ci = polled().push(branch('b'));
  ci.server.push(branch('x', 'other'));
  ci.follow({ url: 'https://example.org/moved.git' }).work().hasRuns('b');
});

test('a pause holds commits, and a resume builds the latest of each ref', () => {
  const ci = unpolled();
  ci.change('pause');
  ci.push(branch('b'), '').push(branch('c'), 'b').work().hasRuns();
  ci.change('resume');
  ci.work().hasRuns('c');
});

test('nothing of a fork is fetched until that very commit is approved', () => {
  const ci = polled().push(pull('f')).work().push(pull('g')).work();
  ci.deliver(pull('e'));
  ci.work().hasRuns('f approval cancelled', 'g approval');
  assert.deepEqual(ci.server.prepared, []);
  ci.answer('approve').work().hasRuns('f approval cancelled', 'g approval succeeded', 'g');
  assert.equal(ci.view().succeededAt, undefined);
  assert.match(JSON.stringify(ci.rerun(ci.runs[1]!.number)), /--ref pull\/7/);
});

test('a commit that is pushed after the approval needs its own', () => {
  const ci = unpolled().push(pull('f')).work().answer('approve');
  ci.server.push(pull('g'));
  ci.work().answer('reject').work().hasRuns('f approval succeeded', 'g approval failed');
});

test('closing a pull request or removing the trigger cancels its approval', () => {
  const ci = polled().push(pull('f')).work().push(pull('')).work();
  ci.push(pull('f')).work().hasRuns('f approval cancelled', 'f approval');
  ci.change('remove');
  ci.work().hasRuns('f approval cancelled', 'f approval cancelled');
  const { repositories, repositoryRefs } = ci.cell.state.tables;
  assert.equal(repositories.rows.size + repositoryRefs.rows.size, 0);
});

test('a pull request is built if its ref moves only after the delivery', () => {
  const ci = unpolled();
  ci.deliver(pull('p', false));
  ci.work(3).server.push(pull('p', false));
  ci.work().hasRuns('p');
});

test('forks use up neither the queue nor the limit of runs [full]', () => {
  const ci = polled();
  for (let number = 1; number <= 700; number++) ci.server.push(pull('f', true, number));
  assert.equal(ci.work(15).runs.length, 100);
  assert.match(JSON.stringify(ci.deliver(pull('f', true, 701))), /LIMIT_EXCEEDED/);
  assert.equal(ci.push(branch('b')).work(2).runs.length, 101);
});

test('every one of many new tags runs once, within the limit of runs [full]', () => {
  const ci = new Following();
  const count = 420;
  for (let at = 0; at < 2000; at++) ci.server.push(branch('a', `old${at}`));
  ci.follow({ pollMs: 20_000 });
  for (let at = 0; at < count; at++) ci.server.push({ ref: `refs/tags/v${at}`, commit: 'a' });
  for (let built = 100; built < count + 100; built += 100) {
    assert.equal(ci.work(50).runs.length, Math.min(built, count));
    for (const { number: run } of ci.runs) ci.cell.apply({ type: 'cancel', run, reason: '' });
  }
  assert.equal(new Set(ci.runs.map((run) => run.spec.occasion!.subject.tag)).size, count);
});

test('a schedule builds the default branch, and only its own run makes it skip', () => {
  const ci = new Following().follow({}, cron('0 * * * *')).push(branch('b')).work();
  for (const outcome of ['fired', 'overlap']) {
    ci.pass(HOUR);
    ci.work().hasRuns('b', 'b');
    assert.equal(ci.view().last!.outcome, outcome);
  }
  assert.equal(ci.runs[1]!.spec.occasion!.build!.event, 'schedule');
});

test('a failing poll is a problem until one works, and is written once', () => {
  const ci = polled();
  const facts = { now: 0, wall: 0, unreadableSecrets: new Set<string>() };
  const codes = (): string[] =>
    triggerProblems(ci.cell.state, facts)[0]!.problems.map(({ code }) => code);
  ci.server.listError = new Error('no answer after 3 ms');
  const { index } = ci.work().cell;
  ci.server.listError = new Error('no answer after 14 ms');
  assert.equal(ci.work().cell.index, index);
  assert.deepEqual(codes(), ['poll-failed']);
  ci.server.listError = undefined;
  ci.work();
  assert.deepEqual(codes(), []);
});

test("without polling, a fork's commit that waits for a listing is a problem", () => {
  const ci = new Following().follow({ pollMs: 0 });
  const facts = { now: 0, wall: 0, unreadableSecrets: new Set<string>() };
  const codes = (): string[] =>
    triggerProblems(ci.cell.state, facts)[0]!.problems.map(({ code }) => code);
  ci.server.listError = new Error('the token has expired');
  ci.push(pull('b')).work();
  assert.deepEqual(codes(), ['poll-failed']);
  ci.server.listError = undefined;
  ci.work(60);
  assert.deepEqual(codes(), []);
});

test('pull requests that could not be listed count neither as new nor as closed', () => {
  const ci = new Following();
  ci.server.push(pull('old', true, 1));
  ci.server.pullsError = new Error('rate limit');
  ci.follow().server.pullsError = undefined;
  ci.work().push(pull('f')).work().server.pullsError = new Error('rate limit');
  ci.work().hasRuns('f approval');
});

test('after a restore, effectful runs of the commits that the first poll finds start paused', () => {
  const ci = polled();
  ci.server.outcome = () => pipeline('default', true);
  ci.server.push(branch('b'));
  assert.deepEqual(holdEffects(ci.cell.state, 'restore', ci.wall).triggers, ['t']);
  ci.work().server.push(branch('c'));
  ci.work().hasRuns('b paused', 'c');
});

test('after a restore, an unmarked pipeline builds commits, but its scheduled run starts paused', () => {
  const ci = new Following();
  ci.cell.apply({ type: 'level', level: LEVEL });
  ci.follow({}, cron('0 * * * *')).server.push(branch('b'));
  holdEffects(ci.cell.state, 'restore', ci.wall + 2 * HOUR);
  ci.cell.index = ci.cell.state.appliedIndex;
  ci.work().pass(HOUR);
  ci.work().hasRuns('b', 'b paused');
});

test('the stand-in cannot be started, or stored without its repository', () => {
  const ci = polled();
  assert.match(JSON.stringify(ci.fire('x', { kind: 'manual' })), /refused/);
  assert.match(JSON.stringify(ci.put({}, standInRun('t'))), /no pipeline of its own/);
  ci.hasRuns();
});

test('a cell that yields queues deliveries, and builds nothing before the merge', () => {
  const a = unpolled();
  const b = new Following(a.server, copyOf(a.cell));
  goOn(b.cell, ['a'], { agreed: a.cell.index, yields: true });
  b.push(branch('b')).work().hasRuns();
  handOver(b.cell.state, a.cell);
  a.work().hasRuns('b');
});

test('a merge pauses the effects of a commit if the other side has started a newer one', () => {
  const a = unpolled();
  a.server.outcome = () => pipeline('default', true);
  const b = new Following(a.server, copyOf(a.cell));
  goOn(b.cell, ['a'], { agreed: a.cell.index });
  b.push(branch('b')).work();
  a.push(branch('c'))
    .work()
    .cell.claim(a.runs[0]!.number, 0, a.cell.open('a', { capabilities: { tools: ownTools } }));
  const reverse = new Following(a.server, copyOf(b.cell));
  handOver(a.cell.state, reverse.cell);
  reverse.work().hasRuns('b paused', 'c running');
  handOver(b.cell.state, a.cell);
  a.work().hasRuns('c running', 'b paused');
});

function split(a: Following): Following {
  const b = new Following(a.server, copyOf(a.cell));
  goOn(b.cell, ['a'], { agreed: a.cell.index });
  return b;
}

test('a merge pauses an older commit that it queues behind a newer one, whatever the clocks say', () => {
  const a = unpolled();
  a.server.outcome = () => pipeline('queue', true);
  const b = split(a.push(branch('b')).work());
  b.cell.now += HOUR;
  b.push(branch('c')).work();
  a.push(branch('d')).work();
  handOver(b.cell.state, a.cell);
  a.work().hasRuns('b', 'd', 'c paused');
});

test('a merge pauses an older commit, although a force-push has reversed the order on the other side', () => {
  const a = unpolled();
  a.server.outcome = () => pipeline('queue', true);
  const b = split(a);
  b.push(branch('b')).work().push(branch('c')).work();
  a.push(branch('d')).work().push(branch('b')).work();
  handOver(b.cell.state, a.cell);
  const older = a.runs.find((run) => run.spec.occasion!.subject.commit === 'c')!;
  assert.equal(older.phase, 'paused');
});

test('a fetch from before a merge does not repeat a commit that the other side has built', () => {
  const a = unpolled();
  const b = split(a.push(branch('a')).work());
  a.stalled = 'prepare';
  a.push(branch('b')).work(2);
  b.push(branch('b')).work().push(branch('a')).work();
  handOver(b.cell.state, a.cell);
  a.stalled = undefined;
  a.work().hasRuns('a', 'b', 'a');
});

test("a force-push back to the other side's commit runs after a merge", () => {
  const a = unpolled();
  const b = split(a);
  b.push(branch('b')).work();
  a.cell.now += HOUR;
  a.push(branch('c')).work();
  handOver(b.cell.state, a.cell);
  a.work().push(branch('b'), 'c').work().hasRuns('c', 'b', 'b');
});

test('triggers that both sides added under one name build once if they are equal', () => {
  for (const [file, count] of [
    ['skein.yaml', 1],
    ['other.yaml', 2],
  ] as const) {
    const a = new Following();
    const b = split(a);
    a.follow();
    b.follow({ file, webUrl: 'http://b.test' });
    handOver(b.cell.state, a.cell);
    a.server.push(branch('b'));
    assert.equal(a.work().runs.length, count);
  }
});

/** What happens during a partition, and the runs after the merge. */
const partitions: Record<string, [(a: Following, b: Following) => unknown, string[]]> = {
  'both sides build a commit': [(a, b) => [a.push(branch('b')).work(), b.work()], ['b']],
  'one side has only queued it': [
    (a, b) => [b.push(branch('b')), a.work().push(branch('c')).work()],
    ['b', 'c'],
  ],
  'the side with the older commit has a fast clock': [
    (a, b) => {
      a.cell.now += HOUR;
      a.push(branch('b')).work();
      b.push(branch('c')).work();
    },
    ['b', 'c'],
  ],
  'a ref returns to the commit that the other side still has': [
    (a) => a.push(branch('b')).work().server.push(branch('a')),
    ['a', 'b'],
  ],
  'both sides ask for an approval, and one gets it': [
    (a, b) => [a.push(pull('f')).work().answer('approve').work(), b.work()],
    ['f'],
  ],
};

for (const [title, [act, commits]] of Object.entries(partitions))
  test(`a merge leaves one run per commit if ${title}`, () => {
    const a = polled();
    const b = new Following(a.server, copyOf(a.cell));
    goOn(b.cell, ['a'], { agreed: a.cell.index });
    act(a, b);
    for (const [target, source] of [
      [a, b],
      [b, a],
    ] as const) {
      const merged = new Following(a.server, copyOf(target.cell));
      handOver(source.cell.state, merged.cell);
      const builds = merged.work().runs.map((run) => run.spec.occasion!.build!);
      assert.deepEqual(
        builds.flatMap(({ role, revision }) => (role === 'approval' ? [] : revision.commit)).sort(),
        commits,
      );
      assert.equal(merged.view().repository!.queued, 0);
    }
  });

test('a run that a restore holds sets no status unless it is resumed', () => {
  const ci = new Following();
  const { cell, server } = ci;
  const value = encodeValue('secrets', { sealed: '000000.key.token', by: '', at: 0 });
  cell.apply({ type: 'put', table: 'secrets', key: 'TOKEN', row: '', value });
  ci.follow({ tokenSecret: 'TOKEN' });
  const states = (): string[] =>
    [...cell.state.tables.commitStatuses.rows.keys()].map(
      (key) => statusAt(cell.state, key)!.state,
    );
  server.outcome = () => pipeline('default', true);
  server.push(branch('b'));
  server.push(branch('x', 'other'));
  holdEffects(cell.state, 'restore', ci.wall);
  ci.work().hasRuns('b paused', 'x paused');
  cell.apply({ type: 'cancel', run: ci.runs[0]!.number, reason: '' });
  assert.deepEqual(states(), []);
  const run = ci.runs[1]!.number;
  cell.apply({ type: 'runPause', run, on: false, reason: '' });
  assert.deepEqual(states(), ['running']);
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.deepEqual(states(), ['cancelled']);
});

test('a resumed run leaves the status to a newer run of its commit', () => {
  const ci = new Following();
  const { cell, server } = ci;
  const value = encodeValue('secrets', { sealed: '000000.key.token', by: '', at: 0 });
  cell.apply({ type: 'put', table: 'secrets', key: 'TOKEN', row: '', value });
  ci.follow({ tokenSecret: 'TOKEN' });
  server.outcome = () => pipeline('allow', true);
  const revision = server.push(branch('b'));
  holdEffects(cell.state, 'restore', ci.wall);
  ci.work().hasRuns('b paused');
  cell.now += 1000;
  const { name, id: row, version } = ci.view();
  cell.apply({
    type: 'build',
    wall: ci.wall,
    name,
    row,
    version,
    revision,
    previous: '',
    manual: { id: 'again', event: 'push', hasOwnParams: false },
    outcome: 'run',
    spec: encodeStoredRun(spec([module('a')])),
    overlap: 'allow',
    detail: '',
  });
  cell.apply({ type: 'runPause', run: ci.runs[0]!.number, on: false, reason: '' });
  const [key] = cell.state.tables.commitStatuses.rows.keys();
  assert.equal(statusAt(cell.state, key!)!.runId, ci.runs[1]!.runId);
});
