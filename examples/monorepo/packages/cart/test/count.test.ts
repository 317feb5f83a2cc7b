import { expect, test } from 'vitest';
import { countItems } from '../src/index.ts';

test('counts the items of all lines', () => {
  expect(
    countItems([
      { cents: 100, count: 2 },
      { cents: 50, count: 1 },
    ]),
  ).toBe(3);
});
