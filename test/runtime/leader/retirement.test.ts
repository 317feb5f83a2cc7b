/** Tests that the leader removes finished runs faster than a cluster can finish them. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { FINISHED_RUNS_MAX } from '../../../src/core/cell/spec/limits.ts';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { Retirement } from '../../../src/runtime/leader/retirement.ts';
import type { ProposalDone } from '../../../src/runtime/member/proposals.ts';
import type { Replica } from '../../../src/runtime/member/replica.ts';
import { emptyTables } from '../../../src/core/cell/tables/snapshot.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { agesAt, module, spec, succeeded, TestCell } from '../../core/cell/support/cells.ts';
import { runnerOf } from './duties/running.ts';

const DAY_MS = 86_400_000;
const TICK_MS = 100;
const RUNS_PER_TICK = 300;

function stateWith(finished: ReadonlyMap<number, unknown>) {
  const counts = { finishedModules: 0, finishedBytes: 0, appliedIndex: 0 };
  return {
    finished,
    ...counts,
    failedJobs: new Map(),
    cache: new Map(),
    tables: emptyTables(),
    hooks: {},
  };
}

function retirementOf(fake: object): { tick(now: number): void } {
  const replica = fake as Replica;
  let time = 0;
  const retirement = new Retirement(replica, { note: () => undefined });
  const runner = runnerOf(
    () => replica.state,
    () => time,
    { retirement },
  );
  return {
    tick(now) {
      time = now;
      runner.tick();
    },
  };
}

test('at 3,000 runs a second, the number of retained runs exceeds the limit by at most 3,000', () => {
  const finished = new Map<number, unknown>();
  const state = stateWith(finished);
  const replica = {
    state,
    ages: { of: () => 0 },
    stamp: () => 0,
    propose: (command: Command, done?: ProposalDone) => {
      assert.equal(command.type, 'retire');
      for (const run of command.runs) finished.delete(run);
      done?.({ reply: { type: 'ok' }, index: 1 });
    },
  };
  const retirement = retirementOf(replica);
  const run = {
    spec: { name: 'a' },
    finishedAt: 0,
    modules: [],
    images: [],
    valuesBytes: 0,
    tailsLength: 0,
  };
  let number = 0;
  for (let now = 0; now < 15_000; now += TICK_MS) {
    for (let i = 0; i < RUNS_PER_TICK; i++) finished.set(++number, { ...run, number });
    state.appliedIndex++;
    retirement.tick(now);
    assert.ok(finished.size <= FINISHED_RUNS_MAX + 3000, `${finished.size} runs at ${now} ms`);
  }
  assert.ok(finished.size >= FINISHED_RUNS_MAX);
});

test("the leader does not propose a run's removal again while the first proposal is pending", (t) => {
  const run = {
    spec: { name: 'a' },
    finishedAt: 0,
    modules: [],
    images: [],
    valuesBytes: 0,
    tailsLength: 0,
  };
  const runs = Array.from({ length: FINISHED_RUNS_MAX + 1 }, (_, number) => ({ ...run, number }));
  const finished = new Map(runs.map((each) => [each.number, each]));
  const propose = t.mock.fn((_command: Command, _done: ProposalDone) => {});
  const state = stateWith(finished);
  const replica = { state, ages: { of: () => 0 }, stamp: () => 0, propose };
  const retirement = retirementOf(replica);
  for (const now of [0, 2000, 4000]) retirement.tick(now);
  assert.equal(propose.mock.callCount(), 1);
  propose.mock.calls[0]!.arguments[1](undefined);
  retirement.tick(6000);
  assert.equal(propose.mock.callCount(), 2);
});

test('a cached result expires seven days after its last use, although its run stays', () => {
  for (const how of ['age', 'keep-last', 'keep'] as const) {
    const cell = new TestCell();
    cell.apply({ type: 'level', level: LEVEL });
    const session = cell.open('a');
    const retention = { age: { ageMs: 90 * DAY_MS }, 'keep-last': { keepLast: 9 }, keep: {} }[how];
    let proposals = 0;
    const replica = {
      state: cell.state,
      ages: { of: (finishedAt: number) => agesAt(cell.now)(finishedAt) },
      stamp: () => cell.now,
      propose: (command: Command, done: ProposalDone) => {
        proposals++;
        done({ reply: cell.apply(command), index: cell.index });
      },
    };
    const retirement = retirementOf(replica);
    const outcomes = [0, 6, 6, 8, 6].map((days) => {
      cell.now += days * DAY_MS;
      for (const ms of [0, 1000]) retirement.tick(cell.now + ms);
      const pipeline = { ...spec([module('a', [], { cache: true })]), retention };
      cell.apply({ type: 'submit', requestKey: String(cell.index), spec: pipeline });
      const run = cell.index;
      const fence = cell.claim(run, 0, session);
      if (fence !== 0) cell.result(run, 0, fence, succeeded({}));
      if (how === 'keep') cell.apply({ type: 'keep', run, on: true, reason: '' });
      return fence === 0 ? 'cached' : 'ran';
    });
    assert.deepEqual(outcomes, ['ran', 'cached', 'cached', 'ran', 'cached'], how);
    assert.equal(cell.state.finished.size, 5);
    assert.equal(proposals, 1);
  }
});
