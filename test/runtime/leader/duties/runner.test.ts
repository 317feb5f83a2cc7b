import assert from 'node:assert/strict';
import test from 'node:test';
import type { Command } from '../../../../src/core/cell/spec/types.ts';
import { wait } from '../../../../src/runtime/flow.ts';
import type { Duty, Hold } from '../../../../src/runtime/leader/duties/duty.ts';
import { stamped, type Unstamped } from '../../../../src/runtime/leader/duties/leadership.ts';
import { DutyRunner } from '../../../../src/runtime/leader/duties/runner.ts';
import { TestCell } from '../../../core/cell/support/cells.ts';

function lead(duties: Record<string, Duty>, isRehearsal = false) {
  const { state } = new TestCell();
  const node = { now: 0, isRestarting: false };
  const runner = new DutyRunner(
    { now: () => node.now, state: () => state, isRehearsal, isRestarting: () => node.isRestarting },
    duties,
  );
  return { node, state, runner };
}

const HOLDS: readonly Hold[] = ['rehearsal', 'restart', 'yielding', 'merge', 'closed'];
const minority = { yields: true, after: 0, over: false };

const situations: [string, (bed: ReturnType<typeof lead>) => unknown, Hold[]][] = [
  ['in a healthy cell', () => undefined, []],
  ['in a rehearsal', () => undefined, ['rehearsal']],
  ['after a restart', ({ node }) => (node.isRestarting = true), ['restart']],
  [
    'in a minority',
    ({ state }) => state.lineage.divergedCells.set('b' as never, minority as never),
    ['yielding'],
  ],
  ['in a merge', ({ state }) => (state.lineage.mergingInto = 'b' as never), ['merge']],
  ['in a closed cell', ({ state }) => (state.closedFor = 'b' as never), ['merge', 'closed']],
];

for (const [situation, change, expected] of situations)
  test(`${situation}, only the duties with the holds [${expected.join(', ')}] pause`, () => {
    const [held, ticked]: [Hold[], Hold[]] = [[], []];
    const duties = HOLDS.map((hold): [string, Duty] => [
      hold,
      {
        holds: { [hold]: 'It is a test.' },
        tick: () => void ticked.push(hold),
        held: () => void held.push(hold),
      },
    ]);
    const bed = lead(Object.fromEntries(duties), expected.includes('rehearsal'));
    change(bed);
    bed.runner.tick();
    assert.deepEqual(held, expected);
    assert.deepEqual(
      ticked,
      HOLDS.filter((hold) => !expected.includes(hold)),
    );
    for (const [, duty] of duties) bed.runner.tickNow(duty);
    assert.deepEqual(held, [...expected, ...expected], 'a tick out of turn is held too');
    assert.deepEqual(
      duties.filter(([, duty]) => bed.runner.holdOf(duty)).map(([hold]) => hold),
      expected,
    );
  });

test('a duty that returns a time is not ticked before it has passed', () => {
  const times: number[] = [];
  const tick = (now: number): number => {
    times.push(now);
    return 250;
  };
  const { node, runner } = lead({ duty: { holds: {}, tick } });
  for (; node.now <= 700; node.now += 100) runner.tick();
  assert.deepEqual(times, [0, 300, 600]);
});

test('a flow runs alone, pauses after it ends, and is abandoned when the leader steps down', () => {
  const waiting: (() => void)[] = [];
  let ended = 0;
  const duty: Duty = {
    holds: {},
    *tick() {
      yield* wait((done) => waiting.push(done));
      ended++;
      return 100;
    },
  };
  const { node, runner } = lead({ duty });
  runner.tick();
  runner.tick();
  runner.tickNow(duty);
  assert.equal(waiting.length, 1);
  waiting.pop()!();
  runner.tick();
  assert.equal(waiting.length, 0);
  node.now = 100;
  runner.tick();
  runner.stop();
  waiting.pop()!();
  assert.equal(ended, 1);
});

test('a stopped runner stops every duty and ticks none', () => {
  const calls: string[] = [];
  const duty = (name: string): Duty => ({
    holds: {},
    tick: () => void calls.push(`tick ${name}`),
    stop: () => void calls.push(`stop ${name}`),
  });
  const duties = { a: duty('a'), b: duty('b') };
  const { runner } = lead(duties);
  runner.stop();
  runner.tick();
  runner.tickNow(duties.a);
  assert.deepEqual(calls, ['stop a', 'stop b']);
});

test('a proposal gets only the times that its command has', () => {
  const stamp = (command: object): Command =>
    stamped(command as Unstamped, { stamp: () => 7, wall: 9 });
  assert.deepEqual(stamp({ type: 'closeBursts' }), { type: 'closeBursts', now: 7 });
  assert.throws(() => stamp({ type: 'fire', wall: 3.5 }), /whole milliseconds/);
  assert.deepEqual(stamp({ type: 'build' }), { type: 'build', now: 7, wall: 9 });
  assert.deepEqual(stamp({ type: 'fire', wall: 3 }), {
    type: 'fire',
    now: 7,
    wall: 3,
  });
});
