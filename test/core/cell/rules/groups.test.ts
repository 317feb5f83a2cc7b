/**
 * Tests concurrency groups: one run is in progress at a time, and the others are queued or
 * superseded.
 */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import { claimProblem } from '../../../../src/core/cell/rules/claims.ts';
import { GROUP_WAITING_MAX } from '../../../../src/core/cell/spec/limits.ts';
import {
  fromSections,
  stateHash,
  toSections,
} from '../../../../src/core/cell/snapshot/snapshot.ts';
import type { Concurrency, ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import type { RunNumber, SessionId } from '../../../../src/core/lib/ids.ts';
import { failed, hooks, module, spec, succeeded, TestCell } from '../support/cells.ts';

const ALWAYS = { text: 'always()', under: 15, open: false };
const WAITS = 'the run is waiting for another run of its concurrency group';

class GroupCell extends TestCell {
  private count = 0;

  enter(
    concurrency: Partial<Concurrency> = {},
    modules: readonly ModuleSpec[] = [module('x'), module('y', [0])],
  ): RunNumber {
    const reply = this.apply({
      type: 'submit',
      requestKey: `group-${++this.count}`,
      spec: {
        ...spec(modules),
        concurrency: { group: 'deploy', cancelInProgress: false, queue: 'single', ...concurrency },
      },
    });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    return reply.run;
  }

  problem(run: RunNumber, session: SessionId, index = 0): string {
    return claimProblem(this.state, this.module(run, index), this.state.sessions.get(session));
  }

  get turns(): RunNumber[] {
    return this.events.flatMap((event) => (event.type === 'runTurn' ? [event.run] : []));
  }

  phases(...runs: readonly RunNumber[]): string[] {
    return runs.map((run) => this.phase(run));
  }
}

test('a concurrency group allows one run at a time, regardless of outcome', () => {
  for (const end of [succeeded(), failed()]) {
    const cell = new GroupCell();
    const session = cell.open('a');
    const [one, two] = [cell.enter(), cell.enter()];
    const other = cell.enter({ group: 'test' });
    assert.deepEqual(
      [one, two, other].map((run) => cell.problem(run, session)),
      ['', WAITS, ''],
    );
    assert.equal(cell.claim(two, 0, session), 0);
    cell.result(one, 0, cell.claim(one, 0, session), end);
    if (end.ok) {
      assert.deepEqual([cell.problem(two, session), cell.turns], [WAITS, []]);
      cell.result(one, 1, cell.claim(one, 1, session), succeeded());
    }
    assert.deepEqual([cell.problem(two, session), cell.turns], ['', [two]]);
  }
});

test('a third run in a concurrency group supersedes the queued run, which keeps its request key', () => {
  const cell = new GroupCell();
  const session = cell.open('a');
  const [one, two] = [
    cell.enter(),
    cell.enter({}, [module('x'), { ...module('y', [0]), condition: ALWAYS }]),
  ];
  cell.claim(one, 0, session);
  const three = cell.enter({ group: 'Deploy' });
  assert.deepEqual(cell.phases(one, two, three), ['running', 'cancelled', 'queued']);
  const { reason } = cell.state.runs.get(two)!;
  assert.equal(reason, `replaced by run ${cell.state.runs.get(three)!.shortId} of group Deploy`);
  const again = cell.apply({ type: 'submit', requestKey: 'group-2', spec: spec([module('x')]) });
  assert.deepEqual([again.type === 'run' && again.run, cell.phase(three)], [two, 'queued']);
});

test('`queue: max` queues runs in submission order, up to a limit', () => {
  const cell = new GroupCell();
  const session = cell.open('a');
  const one = [module('x')];
  const runs = Array.from({ length: 1 + GROUP_WAITING_MAX }, () =>
    cell.enter({ queue: 'max' }, one),
  );
  const concurrency = { group: 'deploy', cancelInProgress: false, queue: 'max' } as const;
  const more = { type: 'submit', requestKey: 'more', spec: { ...spec(one), concurrency } } as const;
  assert.equal(cell.refusal(more), 'LIMIT_EXCEEDED');
  for (const run of runs.slice(0, 3)) {
    assert.equal(cell.problem(run, session), '');
    cell.result(run, 0, cell.claim(run, 0, session), succeeded());
  }
  assert.deepEqual(cell.turns, [runs[3]]);
  assert.equal(cell.refusal({ ...more, requestKey: 'again' }), '');
  cell.enter({}, one);
  const live = [...cell.state.runs.values()].filter(({ finishedAt }) => finishedAt === 0);
  assert.equal(live.length, 2, 'one that does not say so replaces all that wait');
});

test('cancel-in-progress lets the active run clean up and stop before the next starts', () => {
  const cell = new GroupCell();
  const session = cell.open('a');
  const cleaning = [module('x'), { ...module('clean', [0]), condition: ALWAYS }];
  const one = cell.enter({}, cleaning);
  const fence = cell.claim(one, 0, session);
  const two = cell.enter({ cancelInProgress: true });
  assert.deepEqual([cell.module(one, 0).phase, cell.module(one, 1).phase], ['cancelled', 'ready']);
  assert.equal(cell.problem(two, session), WAITS);
  const three = cell.enter({ cancelInProgress: true });
  assert.deepEqual(cell.phases(one, two, three), ['running', 'cancelled', 'queued']);
  cell.result(one, 1, cell.claim(one, 1, session), succeeded());
  assert.deepEqual([cell.phase(one), cell.turns], ['cancelled', []]);
  assert.equal(cell.problem(three, session), WAITS, 'the first module was only told to stop');
  cell.result(one, 0, fence, failed('MODULE_CANCELLED'));
  assert.deepEqual([cell.problem(three, session), cell.turns], ['', [three]]);
});

test('a cancelled execution counts as stopped when its session ends', () => {
  const cell = new GroupCell();
  const [a, b] = [cell.open('a'), cell.open('b')];
  const one = cell.enter();
  cell.claim(one, 0, a);
  cell.apply({ type: 'cancel', run: one, reason: '' });
  const two = cell.enter();
  assert.equal(cell.problem(two, b), WAITS);
  cell.apply({ type: 'sessionExpire', session: a, reason: 'silent' });
  assert.deepEqual([cell.problem(two, b), cell.turns], ['', [two]]);
});

test('a queued run skips clean-up when cancelled, and keeps its queue position when paused', () => {
  const cell = new GroupCell();
  const session = cell.open('a');
  const one = cell.enter({ queue: 'max' }, [module('x')]);
  const two = cell.enter({ queue: 'max' }, [{ ...module('clean'), condition: ALWAYS }]);
  const three = cell.enter({ queue: 'max' });
  const four = cell.enter({ queue: 'max' });
  cell.apply({ type: 'cancel', run: two, reason: 'not now' });
  assert.deepEqual(
    [cell.phase(two), cell.module(two, 0).note, cell.turns],
    ['cancelled', 'the run was cancelled: not now', []],
  );
  cell.apply({ type: 'runPause', run: three, on: true, reason: '' });
  cell.result(one, 0, cell.claim(one, 0, session), succeeded());
  assert.deepEqual(
    [cell.turns, cell.problem(three, session), cell.problem(four, session)],
    [[three], 'the run is paused', WAITS],
  );
});

test('a rerun waits in its concurrency group, and uses no cached results while queued', () => {
  const cell = new GroupCell();
  const session = cell.open('a');
  const cached = [{ ...module('x'), cache: true as const }, module('y', [0])];
  const one = cell.enter({}, cached);
  cell.result(one, 0, cell.claim(one, 0, session), succeeded());
  cell.result(one, 1, cell.claim(one, 1, session), failed());
  const two = cell.enter({}, [module('long')]);
  const fence = cell.claim(two, 0, session);
  const reply = cell.apply({
    type: 'rerun',
    requestKey: 'again',
    run: one,
    failedOnly: false,
    modules: [],
  });
  assert.ok(reply.type === 'run');
  cell.apply({ type: 'reuse', claims: [{ run: reply.run, module: 0, session }] });
  assert.deepEqual([cell.phase(reply.run), cell.module(reply.run, 0).phase], ['queued', 'ready']);
  cell.result(two, 0, fence, succeeded());
  assert.deepEqual(cell.turns, [reply.run]);
  cell.apply({ type: 'reuse', claims: [{ run: reply.run, module: 0, session }] });
  assert.equal(cell.module(reply.run, 0).phase, 'succeeded');
});

test('a snapshot preserves concurrency group queues, including executions that are stopping', () => {
  const cell = new GroupCell();
  const session = cell.open('a');
  const one = cell.enter();
  const fence = cell.claim(one, 0, session);
  cell.apply({ type: 'cancel', run: one, reason: '' });
  const [two, three] = [cell.enter({ queue: 'max' }), cell.enter({ queue: 'max' })];
  const { header, runs } = toSections(cell.state);
  const restored = fromSections(
    header,
    runs.map((run) => run.encode()),
    hooks,
  );
  assert.equal(stateHash(restored), stateHash(cell.state));
  cell.state = restored;
  assert.deepEqual([cell.problem(two, session), cell.problem(three, session)], [WAITS, WAITS]);
  cell.result(one, 0, fence, failed('MODULE_CANCELLED'));
  assert.deepEqual(
    [cell.problem(two, session), cell.problem(three, session), cell.turns],
    ['', WAITS, [two]],
  );
});
