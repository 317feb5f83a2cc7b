/** A few random GitHub Actions workflows. `npm run differential -- github` runs more. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { compareSeeds } from '../compare.ts';
import { whyUnavailable } from '../offline.ts';
import { system } from './system.ts';

const SEEDS = Array.from({ length: 15 }, (_, at) => at + 1);

test('imported GitHub workflows behave as they do under the `act` runner [full]', async (t) => {
  const problem = whyUnavailable('act');
  if (problem !== undefined) return t.skip(problem);
  for await (const { seed, kind, summary, details } of compareSeeds(system, SEEDS))
    assert.equal(kind, 'same', `seed ${seed}: ${summary}\n${details}`);
});
