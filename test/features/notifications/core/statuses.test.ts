/** Tests which run decides the status of a commit. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { deliveryKey } from '../../../../src/features/notifications/core/statuses.ts';
import { standInRun } from '../../../../src/features/triggers/core/occasions/stand-ins.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { copiesAt, storeCombined } from '../../../../src/core/cell/tables/combined.ts';
import {
  COMMIT_STATUSES_MAX,
  OTHER_REFS_MAX,
} from '../../../../src/records/automation/commit-status.ts';
import { deliveryProblems } from '../../../../src/features/notifications/runtime/views.ts';
import { finding } from '../../../../src/features/repositories/runtime/findings.ts';
import { failed, module, spec, succeeded } from '../../../core/cell/support/cells.ts';
import { handOver, isWhole } from '../../../core/cell/support/halves.ts';
import { branch, Reporting, runOf } from './reporting.ts';

const main = branch('main');
const same = { manual: { id: 'same', event: 'manual', hasOwnParams: false } } as const;
const problem = { outcome: 'problem', detail: 'skein.yaml:3:1: unknown key\nmore' } as const;
const pull = (number: number, isFork: boolean) => ({
  ...main,
  ref: `refs/pull/${number}/head`,
  pullRequest: { number, head: 'topic', base: 'main', isFork },
});

test('the newest run decides, even if an older one ends later', () => {
  const ci = new Reporting();
  const [older, newer] = [ci.build(), ci.build()];
  ci.end(newer, failed());
  ci.end(older, succeeded());
  assert.equal(ci.states(), 'failed');
  const rerun = runOf(ci.rerun(newer));
  assert.equal(ci.states(), 'running');
  ci.end(rerun, succeeded());
  assert.equal(ci.states(), 'succeeded');
});

test('a commit stays red while the latest run of any of its refs has failed', () => {
  const ci = new Reporting();
  const first = ci.build();
  ci.end(ci.build(branch('topic')), succeeded());
  assert.equal(ci.states(), 'running');
  ci.end(first, failed());
  ci.end(ci.build(branch('other')), succeeded());
  assert.equal(ci.states(), 'failed');
  ci.end(runOf(ci.rerun(first)), succeeded());
  assert.equal(ci.states(), 'succeeded');
});

test('a failure counts among more refs than a row remembers', () => {
  const ci = new Reporting();
  const runs = Array.from({ length: OTHER_REFS_MAX + 3 }, (_, at) => ci.build(branch(`b${at}`)));
  ci.end(runs[0]!, failed());
  assert.equal(ci.states(), 'failed');
});

test('a commit with more refs than a row remembers turns green only with its last run', () => {
  const ci = new Reporting();
  const runs = Array.from({ length: OTHER_REFS_MAX + 3 }, (_, at) => ci.build(branch(`b${at}`)));
  for (const run of runs.toReversed()) {
    assert.equal(ci.states(), 'running');
    ci.end(run, succeeded());
  }
  assert.equal(ci.states(), 'succeeded');
});

test('a commit with more failures than a row remembers stays red until each is rerun', () => {
  const ci = new Reporting();
  const runs = Array.from({ length: OTHER_REFS_MAX + 3 }, (_, at) => ci.build(branch(`b${at}`)));
  for (const run of runs) ci.end(run, failed());
  for (const run of runs) {
    assert.equal(ci.states(), 'failed');
    ci.end(runOf(ci.rerun(run)), succeeded());
  }
  assert.equal(ci.states(), 'succeeded');
});

test("a trigger that is added again takes over its predecessor's status", () => {
  const ci = new Reporting();
  const [run, { on }] = [ci.build(), ci.view()];
  ci.change('remove');
  ci.put(on, standInRun('t'));
  ci.end(ci.build(), succeeded());
  ci.end(run, failed());
  assert.equal(ci.states(), 'succeeded');
});

test('an approved commit does not stay pending if it is filtered or its trigger is removed', () => {
  for (const isRemoved of [false, true]) {
    const ci = new Reporting();
    const { cell, wall } = ci;
    const { name, id: row, version } = ci.view();
    const run = ci.build(pull(1, true), { outcome: 'listed' });
    cell.apply({ type: 'answer', run, verb: 'approve', name: 'approve', values: {}, by: 'ada' });
    const { id, repeats, revision } = copiesAt(cell.state, 'repositories', row)[0]!.queue[0]!;
    const basis = { wall, name, row, version, entry: { id, repeats }, previous: '' };
    if (isRemoved) ci.change('remove');
    else cell.apply({ type: 'build', ...basis, ...finding(revision, 'ignored', '[skip ci]') });
    assert.equal(ci.states(), 'skipped');
    assert.match(ci.statuses()[0]!.reason, isRemoved ? /no longer followed/ : /skip ci/);
  }
});

test('neither a partial rerun nor other parameters or modules turn a commit green', () => {
  const ci = new Reporting();
  const run = ci.build(main, { spec: encodeStoredRun(spec([module('a'), module('b')])) });
  const { spec: copied, runId } = ci.cell.state.runs.get(run)!;
  ci.end(run, succeeded());
  ci.end(run, failed(), 1);
  const rerun = runOf(
    ci.cell.apply({ type: 'rerun', requestKey: 'r', run, failedOnly: false, modules: [0] }),
  );
  ci.end(rerun, succeeded());
  assert.equal(ci.states(), 'running');
  ci.end(rerun, failed(), 1);
  const tuned = ci.build(main, { manual: { ...same.manual, hasOwnParams: true } });
  ci.end(tuned, succeeded());
  ci.rerun(tuned);
  const edited = { ...copied, modules: [module('a')], resumes: { run: runId, modules: [] } };
  ci.cell.apply({ type: 'submit', requestKey: 's', spec: edited });
  assert.equal(ci.states(), 'failed');
});

test('an approval gives no success, and takes away no result', () => {
  const ci = new Reporting();
  const run = ci.build(pull(1, true), { outcome: 'listed' });
  assert.equal(ci.states(), 'waiting');
  ci.cell.apply({ type: 'answer', run, verb: 'approve', name: 'approve', values: {}, by: 'ada' });
  assert.equal(ci.states(), 'approved');
  ci.end(ci.build(pull(2, false)), succeeded());
  ci.build(pull(3, true), { outcome: 'listed' });
  assert.equal(ci.states(), 'succeeded');
});

test('a problem names its file and line, and each event has its own status', () => {
  const ci = new Reporting();
  ci.build(main, problem);
  ci.build(pull(1, false));
  assert.equal(ci.states(), 'failed,running');
  assert.equal(ci.statuses()[0]!.reason, 'skein.yaml:3:1: unknown key');
});

test('a cancel on a new branch leaves the result of the branch that it started from', () => {
  for (const [kind, wanted] of [
    ['github', 'succeeded'],
    ['gitlab', 'succeeded,cancelled'],
  ] as const) {
    const ci = new Reporting(kind);
    const [first, run] = [ci.build(), ci.build(branch('topic'))];
    ci.end(first, succeeded());
    isWhole(ci.cell);
    ci.cell.apply({ type: 'cancel', run, reason: '' });
    assert.equal(ci.states(), wanted);
  }
});

const partitions: Record<string, (a: Reporting, b: Reporting) => void> = {
  'an unfinished duplicate': (a, b) => {
    a.end(a.build(main, same), succeeded());
    b.build(main, same);
  },
  'a failed duplicate': (a, b) => {
    a.end(a.build(main, same), succeeded());
    b.end(b.build(main, same), failed());
  },
  'a later duplicate of the run that was rerun': (a, b) => {
    const run = a.build(main, same);
    a.end(run, failed());
    a.end(runOf(a.rerun(run)), succeeded());
    b.end(b.build(main, same), failed());
  },
  'a later failure to fetch': (a, b) => {
    a.end(a.build(), succeeded());
    b.build(main, problem);
  },
};

for (const [name, play] of Object.entries(partitions))
  test(`a merge with ${name} keeps the success, and sends it again`, () => {
    for (const isTarget of [true, false]) {
      const target = new Reporting();
      const source = target.split();
      const [a, b] = isTarget ? [target, source] : [source, target];
      b.cell.now += 1000;
      play(a, b);
      for (const { cell } of [a, b])
        for (const row of cell.state.tables.commitStatuses.rows.keys())
          cell.apply({
            type: 'notified',
            key: deliveryKey(cell.state, row),
            result: 'delivered',
            error: '',
          });
      handOver(source.cell.state, target.cell);
      assert.deepEqual(
        target.statuses().map(({ state, rounds }) => [state, rounds]),
        [['succeeded', 0]],
      );
      isWhole(target.cell);
    }
  });

test('a merge shows the request for approval that only one side has replaced', () => {
  const a = new Reporting();
  const b = a.split();
  for (const side of [a, b]) side.build(pull(1, true), { ...same, outcome: 'listed' });
  a.build({ ...pull(1, true), commit: 'f' }, { outcome: 'listed' });
  handOver(b.cell.state, a.cell);
  assert.equal(a.states(), 'waiting,waiting');
});

test('a full table forgets delivered results first, and reports any other loss', () => {
  const ci = new Reporting();
  const { state } = ci.cell;
  ci.build(main, problem);
  const [status, { id }] = [ci.statuses()[0]!, ci.view()];
  for (let at = 1; at < COMMIT_STATUSES_MAX; at++)
    storeCombined(state, 'commitStatuses', `${id} ${at}`, { ...status, rounds: Number(at === 9) });
  ci.build(branch('main', 2));
  assert.deepEqual(deliveryProblems(state), []);
  ci.build(branch('main', 3));
  assert.partialDeepStrictEqual(deliveryProblems(state), [{ trigger: 't', dropped: 1 }]);
  assert.equal(ci.statuses().length, COMMIT_STATUSES_MAX);
});

test('an outage is a problem only for a status that has not been delivered', () => {
  const ci = new Reporting();
  ci.build();
  const problems = (['retrying', 'delivered', 'retrying'] as const).map((result) => {
    const [row] = ci.cell.state.tables.commitStatuses.rows.keys();
    ci.cell.apply({
      type: 'notified',
      key: deliveryKey(ci.cell.state, row!),
      result,
      error: 'down',
    });
    return ci.view().repository!.warnings;
  });
  assert.deepEqual(problems, [['a status was not delivered: down'], [], []]);
});
