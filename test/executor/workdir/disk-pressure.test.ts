import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { DiskPressure } from '../../../src/executor/workdir/disk-pressure.ts';
import { spaceShortageOf } from '../../../src/ports/disk.ts';
import { systemError } from '../../support/system-errors.ts';

const MIB = 1024 * 1024;

function watchedDisk(t: TestContext, free: number) {
  const disk = { now: 0, free, error: undefined as Error | undefined };
  t.mock.method(performance, 'now', () => disk.now);
  t.mock.timers.enable({ apis: ['setInterval'] });
  const pressure = new DiskPressure('/modules', {
    space: (folder) => ({ free: folder === '/modules' ? disk.free : 0, total: 10_000 * MIB }),
    testWrite() {
      if (disk.error !== undefined) throw disk.error;
    },
  });
  t.after(pressure.watch());
  return { disk, pressure };
}

test('does not suspect a disk that was full an hour before the command', (t) => {
  const { disk, pressure } = watchedDisk(t, 0);
  pressure.sample();
  Object.assign(disk, { now: 3_600_000, free: 9000 * MIB });
  pressure.sample();
  assert.equal(pressure.fullSince(disk.now), '');
  assert.equal(pressure.suspectedShortage(), '');
});

test('tells a full disk from a low one, and from a full temporary directory', (t) => {
  const { disk, pressure } = watchedDisk(t, 2 * MIB);
  assert.match(pressure.shortageSince(0), /is full \(2 MiB free\)/);
  assert.equal(pressure.fullSince(0), '');
  disk.free = 4096;
  assert.equal(spaceShortageOf(pressure.fullSince(0)), 'work');
});

test('sees a disk that is full for a twentieth of a second', (t) => {
  const { disk, pressure } = watchedDisk(t, 500 * MIB);
  disk.free = 0;
  t.mock.timers.tick(50);
  disk.free = 500 * MIB;
  assert.notEqual(pressure.fullSince(0), '');
});

test('sees that a disk was full until the command replaced its input', (t) => {
  const { pressure } = watchedDisk(t, 100 * MIB);
  for (const freedBytes of [0, 99.5 * MIB, 200 * MIB])
    assert.equal(pressure.fullSince(0, freedBytes), '');
  assert.notEqual(pressure.fullSince(0, 100 * MIB - 100), '');
});

test('finds an exceeded quota, although the disk has free space', (t) => {
  const { disk, pressure } = watchedDisk(t, 9000 * MIB);
  disk.error = systemError('EACCES');
  assert.equal(pressure.fullSince(0), '');
  disk.error = systemError('EDQUOT');
  assert.match(pressure.fullSince(0), /quota for \/modules is exceeded/);
  assert.equal(spaceShortageOf(pressure.fullSince(0)), 'work');
});
