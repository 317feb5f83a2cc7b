/**
 * Goal: the node's small components handle input that is late, duplicated, out of order or too
 * large.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunId } from '../../src/core/lib/ids.ts';
import type { Command } from '../../src/core/cell/spec/types.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { encodeSpec } from '../../src/protocol/spec-codec.ts';
import { Assembler } from '../../src/runtime/client/assembler.ts';
import { isMajority, pollClocks } from '../../src/runtime/leader/sessions/clock-poll.ts';
import { LoopLag } from '../../src/runtime/cluster/loop-lag.ts';
import { LogClock } from '../../src/runtime/member/log-clock.ts';
import { Proposals, PROPOSALS_MAX } from '../../src/runtime/member/proposals.ts';
import { SpecCache } from '../../src/runtime/worker/spec-cache.ts';
import { SuspendWatch } from '../../src/runtime/cluster/suspend-watch.ts';
import { module, spec } from '../core/cell/support/cells.ts';
import { FakeContext } from './fake-context.ts';

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

test('Assembler: reassembles a message from ordered fragments unless there is a gap, restart or overflow', () => {
  const assembler = new Assembler(4);
  assert.deepEqual(assembler.add('a', 0, 1, bytes(1)), bytes(1));
  assert.equal(assembler.add('a', 0, 1, bytes(1, 2, 3, 4, 5)), undefined);
  assert.equal(assembler.add('a', 0, 2, bytes(1)), undefined);
  assert.equal(assembler.add('b', 0, 2, bytes(8)), undefined);
  assert.deepEqual(assembler.add('a', 1, 2, bytes(2)), bytes(1, 2));
  assert.deepEqual(assembler.add('b', 1, 2, bytes(9)), bytes(8, 9));
  assert.equal(assembler.add('a', 1, 2, bytes(2)), undefined, 'without a first part');
  assembler.add('a', 0, 3, bytes(1));
  assert.equal(assembler.add('a', 2, 3, bytes(3)), undefined, 'one is missing');
  assert.equal(assembler.add('a', 1, 3, bytes(2)), undefined, 'and what was there is dropped');
  assembler.add('a', 0, 2, bytes(7));
  assembler.add('a', 0, 2, bytes(1));
  assert.deepEqual(assembler.add('a', 1, 2, bytes(2)), bytes(1, 2), 'sent again from the start');
  assembler.add('a', 0, 2, bytes(1, 2, 3));
  assert.equal(assembler.add('a', 1, 2, bytes(4, 5)), undefined, 'too much');
});

test('Assembler: evicts the oldest of more than 256 incomplete messages', () => {
  const assembler = new Assembler(100);
  for (let key = 0; key <= 256; key += 1) assembler.add(String(key), 0, 2, bytes(1));
  assert.equal(assembler.add('0', 1, 2, bytes(2)), undefined);
  assert.deepEqual(assembler.add('1', 1, 2, bytes(2)), bytes(1, 2));
});

test('SpecCache: accepts the fragments of a run specification only in order', () => {
  const cache = new SpecCache(new FakeContext().context, () =>
    assert.fail('it is small: it is there at once'),
  );
  const encoded = encodeSpec(spec([module('one')]));
  const runId = 'run' as RunId;
  const half = Math.floor(encoded.length / 2);
  cache.add(5, runId, half, encoded.length, encoded.subarray(half));
  assert.equal(cache.get(5), undefined, 'the second half alone');
  cache.add(5, runId, 0, encoded.length, encoded.subarray(0, half));
  cache.add(5, runId, half + 1, encoded.length, encoded.subarray(half + 1));
  assert.equal(cache.get(5), undefined, 'a gap');
  cache.add(5, runId, half, encoded.length, encoded.subarray(half));
  assert.equal(cache.get(5)?.spec.modules[0]?.name, 'one');
  cache.clear();
  assert.equal(cache.get(5), undefined);
});

test('SpecCache: decodes a large run specification incrementally and on demand', () => {
  const fake = new FakeContext();
  const decoded: number[] = [];
  const cache = new SpecCache(fake.context, (run) => void decoded.push(run));
  const encoded = encodeSpec(spec(Array.from({ length: 5000 }, (_, i) => module(`m${i}`))));
  assert.equal(cache.add(5, 'run' as RunId, 0, encoded.length, encoded), true);
  fake.pass();
  assert.equal(cache.expects(5), false, 'nobody needs it');
  assert.equal(cache.get(5), undefined);
  assert.equal(cache.expects(5), true);
  assert.equal(cache.get(5), undefined, 'once is enough');
  fake.pass();
  assert.deepEqual(decoded, [5]);
  assert.equal(cache.get(5)?.spec.modules.length, 5000);
});

test('SpecCache: discards a run specification that cannot be decoded, but accepts a resent copy', () => {
  const fake = new FakeContext();
  const cache = new SpecCache(fake.context, () => undefined);
  const encoded = encodeSpec(spec(Array.from({ length: 5000 }, (_, i) => module(`m${i}`))));
  const bad = encoded.map((byte, i) => (i === encoded.length - 2 ? 0xff : byte));
  for (const bytes of [Uint8Array.of(1), bad]) {
    cache.add(5, 'run' as RunId, 0, bytes.length, bytes);
    cache.get(5);
    fake.pass();
    assert.equal(cache.get(5), undefined);
    assert.equal(cache.expects(5), false);
    assert.equal(fake.notes.pop()?.event, 'frame-dropped');
  }
  cache.add(5, 'run' as RunId, 0, encoded.length, encoded);
  cache.get(5);
  fake.pass();
  assert.ok(cache.get(5));
});

test('SpecCache: limits the number and declared size of partially received run specifications', () => {
  const cache = new SpecCache(new FakeContext().context, () => undefined);
  const encoded = encodeSpec(spec([module('one')]));
  const runId = 'run' as RunId;
  for (let run = 1; run <= 9; run += 1)
    cache.add(run, runId, 0, encoded.length, encoded.subarray(0, 1));
  for (const run of [1, 9]) cache.add(run, runId, 1, encoded.length, encoded.subarray(1));
  assert.equal(cache.get(1), undefined, 'the oldest was dropped');
  assert.ok(cache.get(9));
  cache.add(20, runId, 0, 2 ** 40, bytes(1));
  assert.equal(cache.get(20), undefined);
});

/** Creates clocks that the test sets manually. */
function clocks(wall: number): Clock & { wallMs: number; nowMs: number } {
  return {
    wallMs: wall,
    nowMs: 50,
    now() {
      return this.nowMs;
    },
    wall() {
      return this.wallMs;
    },
    slept: () => 0,
    setTimer: () => ({ cancel: () => undefined }),
    defer: () => undefined,
    settle: () => undefined,
  };
}

const DAY_MS = 86_400_000;

test('LogClock: starts at the later of wall time and the last timestamp, then advances monotonically', () => {
  const machine = clocks(1000);
  const clock = new LogClock(machine);
  clock.elected(900);
  assert.equal(clock.stamp(900, false), 1000);
  machine.nowMs += 10.7;
  machine.wallMs = 5;
  assert.equal(clock.stamp(1000, false), 1010, 'the wall clock went back');
  clock.elected(9_000_000);
  machine.nowMs += 1;
  assert.equal(clock.stamp(9_000_000, false), 9_000_001, 'a stamp of the far future');
});

test("LogClock: a new leader continues from its predecessor's time despite a wrong wall clock", () => {
  for (const wrongMs of [8 * DAY_MS, -50 * 365 * DAY_MS]) {
    const machine = clocks(1_800_000_000_000 + wrongMs);
    const clock = new LogClock(machine);
    clock.observe(1_800_000_000_000);
    machine.nowMs += 60_000;
    clock.elected(1_800_000_000_000);
    assert.equal(clock.stamp(1_800_000_000_000, true), 1_800_000_060_000);
    clock.slept(DAY_MS);
    clock.elected(1_800_000_060_000);
    assert.equal(clock.stamp(1_800_000_060_000, true), 1_800_000_060_000 + DAY_MS);
  }
});

test('LogClock: jumps forward or pauses to follow a wall clock change while idle', () => {
  const machine = clocks(DAY_MS);
  const clock = new LogClock(machine);
  clock.elected(0);
  machine.wallMs = 20_000 * DAY_MS;
  clock.wallSet();
  assert.equal(clock.stamp(DAY_MS, false), DAY_MS, 'a run lives');
  assert.equal(clock.stamp(DAY_MS, true), 20_000 * DAY_MS);
  machine.wallMs -= 1000;
  clock.wallSet();
  let last = 20_000 * DAY_MS;
  /** Advances the clocks, and returns how far log time moved. */
  const pass = (ms: number, idle: boolean): number => {
    machine.nowMs += ms;
    machine.wallMs += ms;
    const before = last;
    last = clock.stamp(last, idle);
    return last - before;
  };
  assert.equal(pass(400, true), 0);
  assert.equal(pass(100, false), 100, 'a run is measured');
  assert.equal(pass(400, true), 0);
  assert.equal(pass(100, true), 0);
  assert.equal(pass(500, true), 400);
  assert.equal(last, machine.wallMs, 'it is right again');
  assert.equal(pass(500, true), 500);
});

test('LogClock: follows the majority of nodes instead of the local clock while idle', () => {
  const machine = clocks(20_000 * DAY_MS);
  const clock = new LogClock(machine);
  clock.observe(30_000 * DAY_MS);
  clock.elected(0);
  clock.agreed(10_000 * DAY_MS);
  assert.equal(clock.stamp(0, true), 30_000 * DAY_MS, 'all is well: only the own clock is wrong');
  clock.agreed(10_008 * DAY_MS);
  assert.equal(clock.stamp(0, false), 30_000 * DAY_MS, 'a run lives');
  assert.equal(clock.stamp(0, true), 30_008 * DAY_MS);
  clock.agreed(10_000 * DAY_MS);
  machine.nowMs += 1000;
  assert.equal(clock.stamp(30_008 * DAY_MS, true), 30_008 * DAY_MS, 'it stands still');
});

test('pollClocks: returns the median time and the number of clocks that agree', () => {
  assert.equal(pollClocks([0]), undefined);
  const [wrong, right] = [8 * DAY_MS, 500];
  assert.deepEqual(pollClocks([wrong, 0, right]), { aheadMs: right, agreeing: 2, asked: 3 });
  assert.deepEqual(pollClocks([wrong, 0]), { aheadMs: 0, agreeing: 1, asked: 2 });
  assert.equal(isMajority({ aheadMs: 0, agreeing: 1, asked: 2 }), false);
  assert.equal(isMajority({ aheadMs: 0, agreeing: 2, asked: 4 }), false);
  assert.equal(isMajority({ aheadMs: 0, agreeing: 2, asked: 3 }), true);
});

test('LogClock: never returns a time earlier than that of an entry applied after the election', () => {
  const machine = clocks(1000);
  const clock = new LogClock(machine);
  clock.elected(900);
  assert.equal(clock.stamp(3_600_000, false), 3_600_000);
  machine.nowMs += 250;
  assert.equal(
    clock.stamp(3_600_000, false),
    3_600_250,
    'a retry in 250 ms comes in 250 ms, not in an hour',
  );
});

test('SuspendWatch: reports a blocked process, but ignores pauses shorter than an election timeout', () => {
  const fake = new FakeContext();
  const told: string[] = [];
  new SuspendWatch(fake.context, {
    suspended: () => told.push('suspended'),
    blocked: () => told.push('blocked'),
    lagging: () => undefined,
    clockSet: () => undefined,
    patience: () => undefined,
  }).start();
  fake.pass(10_000);
  const pause = (ms: number): void => {
    fake.process.pause();
    fake.pass(ms);
    fake.process.resume();
    fake.pass(1000);
  };
  pause(fake.context.timing.electionMs * 0.9);
  assert.deepEqual(told, []);
  fake.pass(5000);
  pause(1200);
  assert.deepEqual(told, ['blocked']);
  assert.match(fake.notes[0]!.message, /was blocked for/);
});

test('SuspendWatch: doubles the election timeout from the second late tick until ten calm seconds', () => {
  const fake = new FakeContext();
  const { electionMs, selfFenceMs } = fake.context.timing;
  let patienceMs = 0;
  new SuspendWatch(fake.context, {
    suspended: () => assert.fail('suspended'),
    blocked: () => assert.fail('blocked'),
    lagging: () => undefined,
    clockSet: () => undefined,
    patience: (ms) => (patienceMs = ms),
  }).start();
  const afterPause = (pauseMs: number, calmMs: number): number => {
    fake.process.pause();
    fake.pass(pauseMs);
    fake.process.resume();
    fake.pass(calmMs);
    return patienceMs;
  };
  assert.equal(afterPause(300, 6000), electionMs);
  assert.equal(afterPause(300, 1000), electionMs);
  assert.equal(afterPause(300, 1000), selfFenceMs / 2);
  assert.equal(afterPause(1.4 * electionMs, 9000), selfFenceMs / 2);
  assert.equal(afterPause(0, 2000), electionMs);
});

test('SuspendWatch: reports a system suspend only once', () => {
  const fake = new FakeContext();
  let suspended = 0;
  const watch = new SuspendWatch(fake.context, {
    suspended: () => void (suspended += 1),
    blocked: () => undefined,
    lagging: () => undefined,
    clockSet: () => undefined,
    patience: () => undefined,
  });
  watch.start();
  fake.pass(1000);
  const { clock } = fake.context.ports;
  const [wall, slept] = [clock.wall.bind(clock), clock.slept.bind(clock)];
  clock.wall = () => wall() + 60_000;
  clock.slept = () => slept() + 60_000;
  watch.check();
  assert.equal(suspended, 1);
  fake.pass(1000);
  assert.equal(suspended, 1);
  assert.deepEqual(
    fake.notes.map(({ event }) => event),
    ['suspended'],
  );
});

test('SuspendWatch: does not mistake a wall clock change for a system suspend', () => {
  const fake = new FakeContext();
  const told: string[] = [];
  new SuspendWatch(fake.context, {
    suspended: () => told.push('suspended'),
    blocked: () => told.push('blocked'),
    lagging: () => told.push('lagging'),
    clockSet: () => undefined,
    patience: () => undefined,
  }).start();
  const { clock } = fake.context.ports;
  const wall = clock.wall.bind(clock);
  for (const aheadMs of [5000, 4500, 8 * 86_400_000, -3_600_000]) {
    clock.wall = () => wall() + aheadMs;
    fake.pass(1000);
  }
  assert.deepEqual(told, []);
  assert.deepEqual(
    fake.notes.map(({ message }) => message),
    [
      'the system clock was set forward by 5 s, to 2026-01-01 00:00:05 UTC; running modules are not affected',
      'the system clock was set forward by 7 d, to 2026-01-09 00:00:02 UTC; running modules are not affected',
      'the system clock was set back by 8 d, to 2025-12-31 23:00:03 UTC; running modules are not affected',
    ],
  );
});

test('LoopLag: reports five seconds of sustained lag once, and ignores intermittent lag', () => {
  const lag = new LoopLag(333);
  const told: number[] = [];
  const turn = (now: number, lateMs: number): void => {
    if (lag.turn(now, lateMs)) told.push(now);
  };
  turn(0, 5000);
  for (let now = 2000; now <= 6900; now += 500) turn(now, 400);
  for (let now = 8000; now <= 12_000; now += 500) turn(now, 400);
  assert.deepEqual(told, []);
  for (let now = 12_100; now <= 17_900; now += 300) turn(now, now % 900 === 0 ? 50 : 400);
  assert.deepEqual(told, [13_000]);
});

test('Proposals: each proposal settles exactly once, whatever its outcome', () => {
  const proposals = new Proposals();
  const told: string[] = [];
  const command: Command = { type: 'cancel', now: 0, run: 1, reason: '' };
  const add = (name: string): boolean =>
    proposals.add(command, bytes(1), (answer) =>
      told.push(`${name} ${answer === undefined ? 'lost' : answer.index}`),
    );
  assert.deepEqual([add('a'), add('b')], [true, false]);
  assert.equal(proposals.take().length, 2);
  proposals.appended(10, 3);
  proposals.refused();
  assert.deepEqual(told, []);
  const applied = proposals.applied(10)!;
  assert.equal(applied.term, 3);
  applied.done?.({ reply: { type: 'ok' }, index: 10 });
  assert.equal(proposals.applied(10), undefined);
  proposals.failAfter(11);
  assert.deepEqual(told, ['a 10']);
  proposals.failAfter(10);
  assert.deepEqual(told, ['a 10', 'b lost']);
  add('c');
  proposals.take();
  proposals.refused();
  add('d');
  proposals.failAll();
  proposals.failAll();
  assert.deepEqual(told, ['a 10', 'b lost', 'c lost', 'd lost']);
  for (let count = 0; count < PROPOSALS_MAX; count += 1)
    proposals.add(command, bytes(1), undefined);
  assert.ok(proposals.full);
});
