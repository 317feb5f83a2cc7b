/** Tests what a push is compared with, and when a commit that was handled runs again. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { triggerRow } from '../../../../src/core/cell/occasions/rows.ts';
import { ownTools } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { statusAt } from '../../../../src/features/notifications/core/statuses.ts';
import { repositoryStateOf } from '../../../../src/features/repositories/core/build-queue.ts';
import { finding, findingOfBuild } from '../../../../src/features/repositories/runtime/findings.ts';
import { pipelineOfProblem } from '../../../../src/features/triggers/core/occasions/pipeline-name.ts';
import type { BuildOutcome } from '../../../../src/ports/repositories.ts';
import type { Revision } from '../../../../src/records/automation/repository.ts';
import {
  failed,
  module,
  spec,
  succeeded,
  type TestCell,
} from '../../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver } from '../../../core/cell/support/halves.ts';
import { cron, HOUR } from '../../triggers/runtime/schedules.ts';
import { branch, FakeServer, Following, pipeline, pull } from './following.ts';
import { OlderCell } from '../../../upgrade/state/older-cell.ts';

const FILTERED: BuildOutcome = { type: 'ignored', reason: 'filtered' };
const INVALID: BuildOutcome = { type: 'invalid', problem: 'unknown key' };
const POLL_MS = 5000;

function follow(pollMs = POLL_MS, cell?: TestCell): Following {
  const ci = new Following(new FakeServer(), cell);
  const value = encodeValue('secrets', { sealed: '000000.key.token', by: '', at: 0 });
  ci.cell.apply({ type: 'put', table: 'secrets', key: 'TOKEN', row: '', value });
  return ci.follow({ pollMs, tokenSecret: 'TOKEN' });
}

function push(ci: Following, revision: Revision, outcome = pipeline('allow')): Following {
  ci.server.outcome = () => outcome;
  return ci.push(revision).work(3);
}

function end(ci: Following, position: number, outcome = succeeded()): void {
  const { cell } = ci;
  const { number } = ci.runs[position]!;
  const session = cell.open('a', { capabilities: { tools: ownTools } });
  cell.result(number, 0, cell.claim(number, 0, session), outcome);
}

/** Pushes a commit that is filtered, and returns the commit that it was compared with. */
function tested(ci: Following): string | undefined {
  push(ci, branch(`f${ci.server.prepared.length}`), FILTERED);
  return ci.server.prepared.at(-1)!.coverage?.tested;
}

function split(a: Following): Following {
  const b = new Following(a.server, copyOf(a.cell));
  goOn(b.cell, ['a'], { agreed: a.cell.index });
  return b;
}

function request(base: string, isFork = false): Revision {
  const revision = pull('b', isFork);
  return { ...revision, pullRequest: { ...revision.pullRequest!, base } };
}

function bases({ runs }: Following): string {
  return runs.map(({ spec }) => spec.occasion!.build!.revision.pullRequest!.base).join();
}

function statuses({ cell: { state } }: Following): string {
  return [...state.tables.commitStatuses.rows.keys()]
    .map((key) => statusAt(state, key)!.state)
    .join();
}

/** Keeps the server down until the fetch of a delivered revision has given up. */
function failFetch(ci: Following, revision: Revision): Following {
  ci.server.listError = new Error('the token has expired');
  ci.server.outcome = () => ci.server.listError ?? pipeline();
  ci.deliver(revision);
  ci.work(400, 20).server.listError = undefined;
  return ci;
}

test("a success, a failure and a user's cancel are verdicts", () => {
  const ci = follow();
  end(push(ci, branch('b')), 0);
  assert.equal(tested(ci), 'b');
  end(push(ci, branch('c')), 1, failed());
  assert.equal(tested(ci), 'c');
  push(ci, branch('d')).cell.apply({ type: 'cancel', run: ci.runs[2]!.number, reason: '' });
  assert.equal(tested(ci), 'd');
  ci.hasRuns('b succeeded', 'c failed', 'd cancelled');
});

test('an invalid file, a failed fetch and a skipped overlap are no verdicts', () => {
  const ci = follow();
  assert.equal(tested(push(ci, branch('b'), INVALID)), 'a');
  assert.equal(tested(failFetch(ci, ci.server.push(branch('c')))), 'a');
  for (const commit of ['d', 'e']) push(ci, branch(commit), pipeline('skip'));
  assert.equal(tested(ci), 'd');
});

test('a run in progress covers its commit until it is replaced', () => {
  const concurrency = { group: 'ci', cancelInProgress: true, queue: 'single' } as const;
  const grouped = {
    type: 'run',
    spec: { ...spec([module('test')]), concurrency },
    overlap: 'allow',
  } as const;
  const ci = push(follow(), branch('b'), grouped);
  assert.equal(tested(ci), 'b');
  push(ci, branch('c', 'topic'), grouped).hasRuns('b cancelled', 'c');
  assert.equal(tested(ci), 'a');
});

test('a run that ends late does not move the verdict back', () => {
  const ci = push(push(follow(), branch('b')), branch('c'));
  end(ci, 1);
  end(ci, 0);
  assert.equal(tested(ci), 'c');
});

test('only a delivery from the last handled commit shows a single push', () => {
  const ci = follow();
  ci.server.push(branch('b'));
  ci.work(8).push(branch('c'), 'b').work(8).push(branch('e'), 'd').work(8);
  assert.deepEqual(
    ci.server.prepared.map(({ coverage }) => coverage!.isOnePush),
    [false, true, false],
  );
});

test('a merge keeps a verdict that only the other side has reached', () => {
  const a = push(follow(), branch('b'));
  const b = split(a);
  end(b, 0);
  push(a, branch('c'), INVALID);
  handOver(b.cell.state, a.cell);
  assert.equal(tested(a), 'b');
});

test('a scheduled time that two sides ran on different commits gives each its own status', () => {
  const a = follow(0).follow({ pollMs: 0, tokenSecret: 'TOKEN' }, cron('0 * * * *'));
  // The runs of different commits differ, so a merge does not take them for one.
  a.server.outcome = () => ({
    type: 'run',
    spec: spec([module(`test${a.server.prepared.length}`)]),
    overlap: 'allow',
  });
  const b = split(a);
  a.pass(HOUR);
  a.work(3).server.push(branch('b'));
  b.pass(HOUR);
  end(b.work(3), 0);
  handOver(b.cell.state, a.cell);
  assert.equal(statuses(a), 'replaced,succeeded');
});

test('a commit whose fetch is slow does not run after the manual build of a newer one', () => {
  const ci = follow();
  ci.stalled = 'prepare';
  ci.push(branch('b'), 'a').work(2).push(branch('c'), 'b');
  const { name, id: row, version } = ci.view();
  const manual = { id: 'by hand', event: 'push', hasOwnParams: false } as const;
  const prepared = { revision: branch('c'), head: 'c', outcome: pipeline(), warnings: [] };
  const basis = { name, row, version, manual, previous: 'a' };
  ci.cell.apply({ type: 'build', wall: ci.wall, ...basis, ...findingOfBuild(prepared, true) });
  ci.stalled = undefined;
  ci.push(branch('d'), 'c').work().hasRuns('c', 'd');
});

test('a pull request runs for each new base, but not for a late delivery', () => {
  for (const pollMs of [0, POLL_MS]) {
    const ci = push(follow(pollMs), request('lower'), pipeline('skip'));
    for (const base of ['main', 'lower']) {
      ci.server.push(request(base));
      if (pollMs === 0) ci.deliver(request(base));
      assert.equal(ci.work(8).server.prepared.at(-1)!.coverage!.tested, '');
    }
    ci.deliver(request('main'));
    assert.equal(bases(ci.work()), 'lower,main,lower');
  }
});

test('deliveries out of order end with a run for the current base', () => {
  const ci = follow(0).push(request('main'));
  ci.deliver(request('lower'));
  assert.equal(bases(ci.work()), 'main');
});

test('a head that is found through a late delivery runs for its own base', () => {
  const ci = follow(0);
  ci.server.push({ ...request('main'), commit: 'c' });
  ci.deliver(request('lower'));
  assert.equal(bases(ci.work()), 'main');
});

test('a moved pull request loses its green status, even if nothing runs', () => {
  const ci = follow(0);
  end(push(ci, request('lower')), 0);
  assert.equal(statuses(ci), 'succeeded');
  assert.equal(statuses(push(ci, request('main'), FILTERED)), 'skipped');
});

test('a moved pull request from a fork needs a new approval', () => {
  const ci = push(follow(0), request('lower', true)).answer('approve').work(3);
  end(ci, 1);
  assert.equal(statuses(push(ci, request('main', true))), 'waiting');
  assert.equal(bases(ci.answer('approve').work(3)), 'lower,lower,main,main');
});

test("a user can build a fork's pull request whose move was never reported", () => {
  const ci = push(follow(0), request('lower', true));
  const found = finding(ci.server.push(request('main', true)), 'listed');
  const { name, id: row, version } = ci.view();
  const manual = { id: 'by hand', event: 'pull-request', hasOwnParams: false } as const;
  const basis = { name, row, version, manual, previous: 'b' };
  ci.cell.apply({ type: 'build', wall: ci.wall, ...basis, ...found });
  ci.work(3).answer('approve').work(3);
  const { role, revision } = ci.runs.at(-1)!.spec.occasion!.build!;
  assert.deepEqual([role, revision.pullRequest!.base], ['pipeline', 'main']);
});

test('a pull request that two sides built for different bases runs again after the merge', () => {
  const a = follow(0);
  const b = split(a);
  end(push(a, request('lower')), 0);
  push(b, request('main'));
  handOver(b.cell.state, a.cell);
  assert.equal(statuses(a.work()), 'running');
  assert.match(bases(a), /main$/);
});

test('a head whose fetch gave up runs when the server is back, even under a new leader', () => {
  for (const pollMs of [0, POLL_MS]) {
    const ci = follow(pollMs);
    failFetch(ci, ci.server.push(branch('b'))).newLeader();
    end(ci.work(120, 10), 1);
    ci.hasRuns('b problem failed', 'b succeeded');
    assert.equal(statuses(ci), 'succeeded');
  }
});

test('a fetch that keeps failing is reported once, and is tried less and less often', () => {
  const ci = follow(0);
  failFetch(ci, ci.server.push(branch('b'))).server.outcome = () => new Error('no such submodule');
  ci.server.prepared.length = 0;
  ci.work(3600, 30).hasRuns('b problem failed');
  const attempts = ci.server.prepared.length;
  assert.ok(attempts > 2 && attempts < 10, `${attempts} attempts in an hour`);
});

test('a force-push back from a commit that could not be fetched runs again', () => {
  const ci = push(follow(0), branch('b'));
  failFetch(ci, ci.server.push(branch('c')))
    .push(branch('b'))
    .work(60, 5);
  ci.hasRuns('b', 'c problem failed', 'b');
});

test('the failed fetch of a late delivery does not repeat the head', () => {
  const ci = push(follow(0), branch('c'));
  failFetch(ci, branch('b')).work(60, 5).hasRuns('c', 'b problem failed');
});

test("a slow listing does not settle a fork's commit that was displaced and delivered again", () => {
  const ci = follow(0).push(pull('f'));
  const { name, id: row, version } = ci.view();
  const { state } = ci.cell;
  const { id, repeats } = repositoryStateOf(state, triggerRow(state, name, row)!).queue[0]!;
  const basis = { name, row, version, entry: { id, repeats }, previous: '' };
  const found = { ...finding(pull('f'), 'listed'), head: pull('f') };
  ci.push(pull('g')).deliver(pull('f'));
  ci.cell.apply({ type: 'build', wall: ci.wall, ...basis, ...found });
  ci.work().hasRuns('g approval');
});

test("a fork's approval outlasts the late delivery of a closing during a long outage", () => {
  const ci = push(follow(0), pull('f'));
  failFetch(ci, pull('')).work(60, 5).hasRuns('f approval');
});

test('an approval that an unconfirmed closing has cancelled is requested again', () => {
  const ci = push(follow(), pull('f'));
  const deliverLateClosing = (): Following => {
    ci.server.pullsError = new Error('rate limit');
    ci.deliver(pull(''));
    ci.work(3).server.pullsError = undefined;
    return ci.work(12);
  };
  deliverLateClosing().hasRuns('f approval cancelled', 'f approval');
  ci.answer('approve').work(3);
  deliverLateClosing().hasRuns('f approval cancelled', 'f approval succeeded', 'f');
});

test('a closing that waits for the server does not hide the failed fetch of an approved commit', () => {
  const ci = push(follow(0), pull('f'));
  ci.server.listError = new Error('down');
  ci.server.outcome = () => new Error('down');
  ci.deliver(pull(''));
  ci.answer('approve').work(800, 20).hasRuns('f approval succeeded', 'f problem failed');
});

test('a tag whose fetch gave up is not released later, after a newer one', () => {
  const ci = follow(0);
  failFetch(ci, ci.server.push({ ref: 'refs/tags/v1', commit: 'b' }));
  ci.push({ ref: 'refs/tags/v2', commit: 'c' }).work(120, 10).hasRuns('b problem failed', 'c');
});

test('a manual build that is ignored does not end the retries of a failed fetch', () => {
  const ci = follow(0);
  failFetch(ci, ci.server.push(branch('b')));
  const { name, id: row, version } = ci.view();
  const manual = { id: 'by hand', event: 'push', hasOwnParams: false } as const;
  const prepared = { revision: branch('b'), head: 'b', outcome: FILTERED, warnings: [] };
  const basis = { name, row, version, manual, previous: 'b' };
  ci.cell.apply({ type: 'build', wall: ci.wall, ...basis, ...findingOfBuild(prepared, true) });
  ci.server.outcome = () => FILTERED;
  assert.equal(statuses(ci.work(120, 10)), 'skipped');
});

test('`overlap: skip` does not drop a commit that is fetched again', () => {
  const ci = push(follow(0), branch('b'), pipeline('skip'));
  failFetch(ci, ci.server.push(branch('c'))).server.outcome = () => pipeline('skip');
  ci.work(120, 10).hasRuns('b', 'c problem failed', 'c');
});

test("an invalid file stands for the pipeline of its own branch, not for another's", () => {
  const named = (name: string): BuildOutcome => ({
    type: 'run',
    spec: { ...spec([module('test')]), name },
    overlap: 'allow',
  });
  const ci = push(follow(0), branch('b'), named('deploy'));
  push(push(ci, branch('c', 'topic'), named('experiment')), branch('d'), INVALID);
  assert.equal(pipelineOfProblem(ci.cell.state, ci.runs[2]!), 'deploy');
});

test('after an upgrade, the verdict comes from the runs that are left', () => {
  const cell = new OlderCell(6);
  const ci = follow(POLL_MS, cell);
  end(push(ci, branch('b')), 0);
  push(ci, branch('c'), INVALID);
  cell.upgrade();
  assert.equal(tested(ci), 'b');
});

test('an upgrade builds a pull request only if it has moved since its run', () => {
  for (const [base, expected] of [
    ['lower', 'lower'],
    ['main', 'lower,main'],
  ] as const) {
    const cell = new OlderCell(6);
    const ci = push(follow(POLL_MS, cell), request('lower'));
    ci.server.push(request(base));
    assert.equal(bases(ci.work(8)), 'lower');
    cell.upgrade();
    assert.equal(bases(ci.work(8)), expected);
    assert.equal(ci.cell.index, ci.work(12).cell.index);
  }
});
