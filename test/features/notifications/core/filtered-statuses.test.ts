/** Tests the statuses of pull requests that are filtered out, or have moved to another base. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { withdrawStatus } from '../../../../src/features/notifications/core/statuses.ts';
import { failed, succeeded } from '../../../core/cell/support/cells.ts';
import { handOver, isWhole } from '../../../core/cell/support/halves.ts';
import { Following } from '../../repositories/runtime/following.ts';
import { branch, Reporting, runOf } from './reporting.ts';

const ignored = { outcome: 'ignored', detail: 'no match' } as const;
const passed = { ...ignored, isPassed: true } as const;
const reporting = (): Reporting => new Reporting();
const pull = (base: string, number = 1, isFork = false) => ({
  ...branch('main'),
  ref: `refs/pull/${number}/head`,
  pullRequest: { number, head: 'topic', base, isFork },
});

test('a filtered pull request passes without a run, and only if it is marked', () => {
  const ci = reporting();
  ci.settle(pull('main'), ignored);
  assert.equal(ci.states(), '');
  ci.settle(pull('main'), passed);
  assert.partialDeepStrictEqual(ci.statuses(), [
    { event: 'pull-request', state: 'succeeded', runId: '', reason: 'no match', rounds: 0 },
  ]);
  isWhole(ci.cell);
});

test("a fork's filtered commit passes only after its approval", () => {
  const ci = new Following(undefined, reporting().cell);
  const status = Object.assign(reporting(), { cell: ci.cell });
  ci.follow({ tokenSecret: 'TOKEN', passFiltered: true });
  ci.server.outcome = () => ({ type: 'ignored', reason: 'no match', isPassed: true });
  ci.push(pull('main', 1, true)).work();
  assert.equal(status.states(), 'waiting');
  ci.answer('approve').work();
  assert.equal(status.states(), 'succeeded');
});

test('a pass does not hold for another base, in the same pull request or in another', () => {
  for (const number of [1, 2])
    for (const [more, isFork, state] of [
      [{}, false, 'running'],
      [{ outcome: 'listed' }, true, 'waiting'],
      [{ outcome: 'problem', detail: 'invalid' }, false, 'failed'],
      [ignored, false, 'skipped'],
    ] as const) {
      const ci = reporting();
      ci.settle(pull('dev'), passed);
      ci.settle(pull('main', number, isFork), more);
      assert.equal(ci.states(), state);
      ci.settle(pull('other', 3), passed);
      assert.equal(ci.states(), state);
    }
});

test('a pass that is sent again does not replace a later result', () => {
  const ci = reporting();
  const manual = { id: 'same', event: 'pull-request', hasOwnParams: false } as const;
  ci.settle(pull('main'), { ...passed, manual });
  ci.end(ci.build(pull('main')), failed());
  ci.settle(pull('main'), { ...passed, manual });
  assert.equal(ci.states(), 'failed');
});

test('a merge brings back neither a pass nor a withdrawn success', () => {
  for (const isTarget of [true, false]) {
    const merged = (a: Reporting, b: Reporting): string => {
      const [target, source] = isTarget ? [a, b] : [b, a];
      handOver(source.cell.state, target.cell);
      return target.states();
    };
    const ran = reporting();
    const filtered = ran.split();
    ran.end(ran.build(pull('main')), failed());
    filtered.cell.now += 1000;
    filtered.settle(pull('dev'), passed);
    assert.equal(merged(ran, filtered), 'failed');

    const moved = reporting();
    moved.end(moved.build(pull('dev')), succeeded());
    const stale = moved.split();
    const build = { event: 'pull-request', revision: pull('main') } as const;
    withdrawStatus(moved.cell.state, moved.view().id, build, 'new base', () => true);
    assert.equal(merged(moved, stale), 'skipped');
  }
});

test("a pass outranks the other side's failed fetch only for the same base", () => {
  for (const [base, expected] of [
    ['main', 'succeeded'],
    ['dev', 'failed'],
  ] as const)
    for (const isTarget of [true, false]) {
      const offline = reporting();
      const online = offline.split();
      offline.settle(pull('main'), { outcome: 'problem', detail: 'the fetch failed' });
      online.settle(pull(base), passed);
      const [target, source] = isTarget ? [offline, online] : [online, offline];
      handOver(source.cell.state, target.cell);
      assert.equal(target.states(), expected);
    }
});

test('a rerun for the old base of a pull request sets no status', () => {
  const ci = reporting();
  const old = ci.build(pull('dev'));
  ci.end(old, succeeded());
  ci.end(ci.build(pull('main')), failed());
  ci.end(runOf(ci.rerun(old)), succeeded());
  assert.equal(ci.states(), 'failed');
});
