import assert from 'node:assert/strict';
import test from 'node:test';
import { DiskPressure } from '../../../src/executor/workdir/disk-pressure.ts';

test('does not suspect a disk that was full an hour before the command', (t) => {
  let [now, free] = [0, 10];
  t.mock.method(performance, 'now', () => now);
  const pressure = new DiskPressure('/modules', () => ({ free, total: 1000 }));
  pressure.sample();
  [now, free] = [3_600_000, 900];
  assert.equal(pressure.shortageSince(now), '');
  assert.equal(pressure.suspectedShortage(), '');
});
