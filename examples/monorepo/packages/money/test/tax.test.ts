import { expect, test } from 'vitest';
import { addTax } from '../src/index.ts';

test('rounds tax to a cent', () => {
  expect(addTax(199, 20)).toBe(239);
});
