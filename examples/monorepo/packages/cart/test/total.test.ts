import { expect, test } from 'vitest';
import { formatTotal } from '../src/index.ts';

test('adds tax to the total', () => {
  expect(formatTotal([{ cents: 500, count: 2 }])).toBe('€12.00');
});
