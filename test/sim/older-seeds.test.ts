/** Tests the regression seeds that seeds.test.ts leaves out. */
import test from 'node:test';
import { olderSeeds, passes } from './corpus.ts';

for (const { found, ...seed } of olderSeeds) {
  test(`regression seed ${seed.seed} no longer reproduces its bug: ${found} [full]`, () =>
    passes(seed));
}
