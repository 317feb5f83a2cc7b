import assert from 'node:assert/strict';
import test from 'node:test';
import { Prng } from '../../../../../sim/kernel/prng.ts';
import {
  compact,
  firstAfter,
  includes,
  seriesOf,
  single,
  timesOf,
  withTime,
} from '../../../../../src/features/triggers/core/occasions/series.ts';

test('a union of series has exactly the times of a plain set', () => {
  const random = new Prng('series');
  const all = Array.from({ length: 61 }, (_, time) => time);
  for (let round = 0; round < 300; round++) {
    const some = (step: number) => all.filter((time) => time % step === 0 && random.chance(0.7));
    const [a, b, extra] = [some(random.int(1, 5)), some(random.int(1, 5)), random.int(0, 60)];
    const union = compact([...seriesOf(a), ...seriesOf(b), single(extra)]);
    assert.deepEqual(
      all.filter((time) => includes(union, time)),
      all.filter((time) => a.includes(time) || b.includes(time) || time === extra),
    );
    assert.deepEqual(timesOf(seriesOf(a.toReversed())), a);
    assert.equal(
      firstAfter(seriesOf(a), extra),
      a.find((time) => time > extra),
    );
  }
});

test('a time that fills a gap joins its neighbours', () => {
  assert.equal(compact([...seriesOf([10, 20, 40, 50]), single(30)]).length, 1);
});

test('evenly spaced times end in one series, in whichever order they are added', () => {
  const random = new Prng('order');
  const all = Array.from({ length: 40 }, (_, at) => 5 + at * 10);
  for (let round = 0; round < 50; round++) {
    let set: ReturnType<typeof withTime> = [];
    for (const rest = [...all]; rest.length > 0;) {
      set = withTime(set, rest.splice(random.int(0, rest.length - 1), 1)[0]!);
      assert.deepEqual(
        timesOf(set),
        all.filter((time) => !rest.includes(time)),
      );
    }
    assert.equal(set.length, 1);
  }
});
