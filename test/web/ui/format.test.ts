import assert from 'node:assert/strict';
import test from 'node:test';
import { groupedCount } from '../../../src/core/text/count.ts';
import { roughDuration, shortDuration } from '../../../src/core/text/duration.ts';
import { shortSize } from '../../../src/core/text/size.ts';
import { ago, percentText, when } from '../../../src/web/ui/format.ts';

test('durations are formatted with at most two units', () => {
  const cases: readonly (readonly [number, string])[] = [
    [0, '0ms'],
    [850, '850ms'],
    [4200, '4.2s'],
    [42_300, '42s'],
    [59_999, '1m 00s'],
    [185_000, '3m 05s'],
    [7_500_000, '2h 05m'],
    [3 * 86_400_000 + 4 * 3_600_000 + 61_000, '3d 4h'],
  ];
  assert.deepEqual(
    cases.map(([ms]) => shortDuration(ms)),
    cases.map(([, text]) => text),
  );
});

test('byte sizes and elapsed times are formatted in human-readable units', () => {
  assert.deepEqual([0, 999, 1024, 1_500_000, 123_456_789].map(shortSize), [
    '0 B',
    '999 B',
    '1 KiB',
    '1.4 MiB',
    '118 MiB',
  ]);
  const at = '2026-03-01T12:00:00.000Z';
  assert.equal(ago(at, Date.parse(at) + 90_400), '2 min ago');
  assert.equal(ago(null, 0), '');
});

test('a formatted time includes the day unless it is today', () => {
  const now = new Date(2026, 2, 10, 14, 32).getTime();
  const times = [
    new Date(2026, 2, 10, 9, 5),
    new Date(2026, 2, 11, 2),
    new Date(2026, 1, 3, 8),
    new Date(2025, 1, 3),
  ];
  assert.deepEqual(
    times.map((time) => when(time.getTime(), now)),
    ['09:05', 'Wed 02:00', '3 Feb 08:00', '3 Feb 2025'],
  );
  assert.equal(when(null, now), '');
});

test('numbers are formatted with thousands separators', () => {
  assert.deepEqual(
    [0, 1, 999, 1000, 12_345, 1_234_567].map((count) => groupedCount(count, 'module')),
    [
      '0 modules',
      '1 module',
      '999 modules',
      '1,000 modules',
      '12,345 modules',
      '1,234,567 modules',
    ],
  );
});

test('the estimated time left is rounded', () => {
  assert.deepEqual([12_345, 372_000].map(roughDuration), ['12 s', '6 min']);
});

test('a share is 0% or 100% only if that is exact', () => {
  assert.deepEqual(
    [0, 1, 500, 999, 1000].map((part) => percentText(part, 1000)),
    ['0%', '<1%', '50%', '>99%', '100%'],
  );
});
