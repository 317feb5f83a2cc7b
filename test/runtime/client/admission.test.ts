/** Goal: new runs are sent as fast as they commit, tasks take turns, and the rest is told to wait. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  Admission,
  ADMISSION_WAIT_MS,
  ANSWER_MS_MAX,
  LONG_WAIT_MS,
  SPARE_PLACES,
  WAITING_PER_LANE_MAX,
  type Start,
} from '../../../src/runtime/client/admission/admission.ts';
import {
  WINDOW_INITIAL,
  WINDOW_MAX,
  WINDOW_MIN,
} from '../../../src/runtime/client/admission/window.ts';
import { FakeContext } from '../fake-context.ts';

class Fixture {
  readonly fake = new FakeContext();
  readonly admission = new Admission(this.fake.context);
  readonly inFlight: Start[] = [];
  readonly refused: Start[] = [];
  readonly timedOut: Start[] = [];

  /** Adds one batch. */
  add(lane: string, count: number, size = 1): void {
    const batch = {};
    for (let at = 0; at < count; at++) {
      const start: Start = {
        lane,
        batch,
        size,
        send: () => void this.inFlight.push(start),
        timeOut: () => {
          this.timedOut.push(start);
          this.admission.ended(start, false);
        },
        refuse: ({ code, data }) => {
          assert.deepEqual([code, data['retryable']], ['LIMIT_EXCEEDED', true]);
          this.refused.push(start);
        },
      };
      this.admission.add(start);
    }
  }

  /** Commits all that is in flight, once for each round. Returns the number in flight afterwards. */
  commit(rounds: number, tookMs: (count: number) => number): number {
    for (let round = 0; round < rounds; round++) {
      this.fake.pass(tookMs(this.inFlight.length));
      for (const start of this.inFlight.splice(0)) this.admission.ended(start, true);
      this.fake.pass();
      this.admission.failOverdue();
      this.fake.pass();
    }
    return this.inFlight.length;
  }
}

const clusters: readonly (readonly [string, (count: number) => number, number, number])[] = [
  ['a fast cluster', (count) => 2 + count / 10, WINDOW_MAX, WINDOW_MAX],
  ['a slow disk or a distant leader', (count) => 600 + count / 10, WINDOW_MAX, WINDOW_MAX],
  ['a slow CPU', (count) => 10 * count, WINDOW_MIN, 120],
  ['a starved CPU', (count) => 200 * count, WINDOW_MIN, WINDOW_MIN],
];

test('a batch takes a place for each of its jobs, and batches grow with the window', () => {
  const fixture = new Fixture();
  assert.equal(fixture.admission.batchSize(), WINDOW_INITIAL / 2);
  fixture.add('mail', 300, WINDOW_INITIAL / 2);
  assert.equal(fixture.inFlight.length, 2);
  assert.equal(
    fixture.commit(5, () => 10),
    WINDOW_MAX / (WINDOW_INITIAL / 2),
  );
  assert.equal(fixture.admission.batchSize(), 256);
});

for (const [cluster, tookMs, min, max] of clusters)
  test(`the window adapts to ${cluster} within five commits`, () => {
    const fixture = new Fixture();
    fixture.add('mail', 5000);
    const size = fixture.commit(5, tookMs);
    assert.ok(size >= min && size <= max, `the window is ${size}`);
  });

test('a window that has grown starts again after a pause', () => {
  const fixture = new Fixture();
  fixture.add('mail', 1000);
  assert.equal(
    fixture.commit(10, () => 1),
    0,
  );
  fixture.fake.pass(60_000);
  fixture.add('mail', 1000);
  assert.equal(fixture.inFlight.length, WINDOW_INITIAL);
});

test("another task's first job is sent at once, and its others take turns with a burst", () => {
  const fixture = new Fixture();
  fixture.add('mail', WINDOW_INITIAL + WAITING_PER_LANE_MAX + 1);
  fixture.add('charge', 1000);
  assert.deepEqual(
    fixture.refused.map(({ lane }) => lane),
    ['mail'],
  );
  assert.equal(fixture.inFlight.at(-1)!.lane, 'charge');
  fixture.commit(1, () => 1);
  assert.deepEqual(
    fixture.inFlight.slice(0, 4).map(({ lane }) => lane),
    ['mail', 'charge', 'mail', 'charge'],
  );
});

test('a burst of many different tasks is limited too', () => {
  const fixture = new Fixture();
  for (let task = 0; task < 500; task++) fixture.add(`task-${task}`, 1);
  assert.equal(fixture.inFlight.length, WINDOW_INITIAL + SPARE_PLACES);
  fixture.commit(5, () => 1);
  assert.deepEqual([fixture.admission.waiting, fixture.refused.length], [0, 0]);
});

test('a batch that has not begun is refused whole, and one that has begun waits longer', () => {
  const fixture = new Fixture();
  fixture.add('mail', 5000);
  fixture.add('mail', 256);
  fixture.commit(ADMISSION_WAIT_MS / 1500 - 1, () => 1500);
  assert.equal(fixture.refused.length, 0);
  fixture.commit(1, () => 1501);
  assert.equal(fixture.refused.length, 256);
  fixture.commit(Math.ceil((LONG_WAIT_MS - ADMISSION_WAIT_MS) / 1500), () => 1500);
  assert.equal(fixture.admission.waiting, 0);
});

test('requests that have waited through a failover are not refused', () => {
  const fixture = new Fixture();
  for (let job = 0; job < 500; job++) fixture.add('mail', 1);
  fixture.commit(1, () => ADMISSION_WAIT_MS + 1000);
  fixture.commit(10, () => 10);
  assert.deepEqual([fixture.admission.waiting, fixture.refused.length], [0, 0]);
});

test('a request that was sent late is answered before its client gives up', () => {
  const fixture = new Fixture();
  fixture.add('mail', WINDOW_INITIAL + 1);
  fixture.fake.pass(ADMISSION_WAIT_MS - 1000);
  fixture.admission.failOverdue();
  fixture.commit(1, () => 0);
  fixture.fake.pass(ANSWER_MS_MAX - ADMISSION_WAIT_MS + 1001);
  fixture.admission.failOverdue();
  assert.deepEqual([fixture.timedOut.length, fixture.admission.isOverloaded], [1, true]);
  fixture.fake.pass(ANSWER_MS_MAX);
  assert.equal(fixture.admission.isOverloaded, false);
});
