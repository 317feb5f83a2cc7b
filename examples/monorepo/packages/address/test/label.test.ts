import { expect, test } from 'vitest';
import { formatLabel } from '../src/index.ts';

test('writes the town in capitals', () => {
  expect(formatLabel('Ada', 'Leeds')).toBe('Ada\nLEEDS');
});
