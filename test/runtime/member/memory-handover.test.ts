import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { timingProfiles } from '../../../src/options/timing.ts';
import { MemoryHandover, type HealthyVoter } from '../../../src/runtime/member/memory-handover.ts';

const GIB = 1024 ** 3;
const MINUTE_MS = 60_000;
const SMALL = { slots: 0, memory: GIB };

function voter(name: string, gib: number, isCaughtUp = true): HealthyVoter {
  return { node: nodeId(name), memory: gib * GIB, isCaughtUp };
}

function newHandover(): MemoryHandover {
  return new MemoryHandover({ init: {}, timing: timingProfiles.default });
}

/** Checks once a second, and returns the minute and the target of each attempt. */
function attempts(
  minutes: number,
  votersAt: (now: number) => readonly HealthyVoter[],
  own = SMALL,
  handover = newHandover(),
): string[] {
  const made: string[] = [];
  for (let now = 0; now < minutes * MINUTE_MS; now += 1000) {
    const target = handover.attempt(own, votersAt(now), now);
    if (target !== undefined) made.push(`${Math.floor(now / MINUTE_MS)} ${target.node}`);
  }
  return made;
}

test('a node without slots chooses the voter with the most memory that has caught up', () => {
  const voters = [voter('a', 2), voter('b', 8), voter('c', 64, false)];
  assert.deepEqual(
    attempts(1, () => voters),
    ['0 b'],
  );
});

test('a node keeps the leadership if it has slots, or if no voter has twice its memory', () => {
  assert.deepEqual(
    attempts(1, () => [voter('a', 64)], { ...SMALL, slots: 1 }),
    [],
  );
  assert.deepEqual(
    attempts(1, () => [voter('a', 1.9)]),
    [],
  );
});

test('a voter that keeps disconnecting is not chosen', () => {
  assert.deepEqual(
    attempts(10, (now) => (now % 3000 === 0 ? [] : [voter('a', 8)])),
    [],
  );
});

test('a voter that has lost the leadership is passed over for five minutes', () => {
  const handover = newHandover();
  handover.leaderChanged(nodeId('a'), 0);
  handover.leaderChanged(nodeId('self'), 0);
  assert.deepEqual(
    attempts(6, () => [voter('a', 8)], SMALL, handover),
    ['5 a'],
  );
});

test('attempts alternate between voters, with a pause that doubles up to six hours', () => {
  assert.deepEqual(
    attempts(1400, () => [voter('a', 8), voter('b', 4)]),
    ['0 a', '5 b', '15 a', '35 b', '75 a', '155 b', '315 a', '635 b', '995 a', '1355 b'],
  );
});

test('the pause is five minutes again after a day without an attempt', () => {
  const isAway = (now: number): boolean => now > 20 * MINUTE_MS && now < 1500 * MINUTE_MS;
  assert.deepEqual(
    attempts(1510, (now) => (isAway(now) ? [] : [voter('a', 8)])),
    ['0 a', '5 a', '15 a', '1500 a', '1505 a'],
  );
});
