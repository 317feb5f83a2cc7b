import assert from 'node:assert/strict';
import test from 'node:test';
import { DiskPressure } from '../../../src/executor/workdir/disk-pressure.ts';

const NO_SPACE = 'Error closing file a.mp4: No space left on device';

for (const [title, samples, printed, isBlamed] of [
  ['blames a disk that was full at a sample', [500, 10, 500], '', true],
  ['blames a disk that has filled between two samples', [500, 100, 300], NO_SPACE, true],
  ['does not blame a busy disk for another error', [500, 100, 300], 'Invalid data', false],
  ['does not blame a steady disk when a share is full', [120, 100, 110], NO_SPACE, false],
] as const)
  test(title, () => {
    let free = 0;
    const pressure = new DiskPressure('/modules', () => ({ free, total: 1000 }));
    for (free of samples) pressure.sample();
    assert.match(pressure.shortageSince(0, printed), isBlamed ? /disk of \/modules is full/ : /^$/);
  });

test('does not blame a disk that was full an hour before the command', (t) => {
  let [now, free] = [0, 10];
  t.mock.method(performance, 'now', () => now);
  const pressure = new DiskPressure('/modules', () => ({ free, total: 1000 }));
  pressure.sample();
  [now, free] = [3_600_000, 900];
  assert.equal(pressure.shortageSince(now, NO_SPACE), '');
});
