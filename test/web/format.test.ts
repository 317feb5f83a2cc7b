import assert from 'node:assert/strict';
import test from 'node:test';
import { ago, amount, bytes, duration, leftText } from '../../src/web/ui/format.ts';

test('durations have two parts at most', () => {
  const cases: readonly (readonly [number, string])[] = [
    [0, '0 ms'],
    [850, '850 ms'],
    [4200, '4.2 s'],
    [59_999, '1 min'],
    [200_000, '3 min 20 s'],
    [7_500_000, '2 h 5 min'],
    [7_205_000, '2 h'],
    [3 * 86_400_000 + 4 * 3_600_000 + 61_000, '3 d 4 h'],
  ];
  assert.deepEqual(
    cases.map(([ms]) => duration(ms)),
    cases.map(([, text]) => text),
  );
});

test('sizes and ages', () => {
  assert.deepEqual([0, 999, 1000, 1_500_000, 123_456_789].map(bytes), [
    '0 B',
    '999 B',
    '1.0 KB',
    '1.5 MB',
    '123 MB',
  ]);
  const at = '2026-03-01T12:00:00.000Z';
  assert.equal(ago(at, Date.parse(at) + 90_400), '1 min 30 s ago');
  assert.equal(ago(null, 0), '');
});

test('amounts are grouped by thousands', () => {
  assert.deepEqual(
    [0, 1, 999, 1000, 12_345, 1_234_567].map((count) => amount(count, 'module')),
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
  assert.deepEqual([null, 400, 12_345, 372_000].map(leftText), [
    '',
    '',
    ', about 12 s left',
    ', about 6 min left',
  ]);
});
