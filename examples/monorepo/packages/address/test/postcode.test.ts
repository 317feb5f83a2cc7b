import { expect, test } from 'vitest';
import { isPostcode } from '../src/index.ts';

test('refuses a short postcode', () => {
  expect(isPostcode('123')).toBe(false);
});
