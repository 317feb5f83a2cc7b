/** A few seeds of the property test in test/reuse. `npm run reuse` runs many. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';
import { compareSeeds } from '../../reuse/compare.ts';
import { script } from '../support/test-node.ts';

const SEEDS = [1, 2, 3, 4, 5, 6];

const skip =
  (process.platform === 'win32' && 'needs a POSIX system') ||
  (spawnSync('python3', ['--version']).status !== 0 && 'python3 is not installed');

test('cached and resumed results equal those of a fresh run', { skip }, async () => {
  let compared = 0;
  for await (const { seed, fault, reused, pipeline } of compareSeeds(SEEDS, script)) {
    assert.ok(fault === '', `seed ${seed}:\n${fault}${pipeline}`);
    compared += reused;
  }
  assert.ok(compared >= SEEDS.length, `only ${compared} results were reused`);
});
