/** A few random GitLab pipelines. `npm run differential -- gitlab` runs more. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { compareSeeds } from '../compare.ts';
import { whyUnavailable } from '../offline.ts';
import { system } from './system.ts';

/** The seeds above 26 have found faults in the importer. */
const SEEDS = [3, 16, 20, 25, 27, 47, 48, 69, 74, 120, 858];

test('imported GitLab pipelines behave as they do in gitlab-ci-local [full]', async (t) => {
  const problem = whyUnavailable('gitlab-ci-local');
  if (problem !== undefined) return t.skip(problem);
  for await (const { seed, kind, summary, details } of compareSeeds(system, SEEDS))
    assert.match(kind, /^(?:same|corrected)$/, `seed ${seed}: ${summary}\n${details}`);
});
