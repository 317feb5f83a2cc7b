import { expect, test } from 'vitest';
import { formatCents } from '../src/index.ts';

test('shows two decimals', () => {
  expect(formatCents(150)).toBe('€1.50');
});
