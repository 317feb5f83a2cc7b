/** Simulates seeds that no test has tried. `SOAK_SEED` repeats an earlier sweep. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { TEST_MS_MAX } from '../support/time-limits.ts';
import type { SoakCase } from './soak-case.ts';

/** Each case has four sweeps, which stop at whichever of these limits they reach first. */
const SEEDS_MAX = 40;
const MINUTES_MAX = 4;

/** The sweep prints its seeds, and the command that replays each violation. */
async function sweep(options: readonly string[]): Promise<void> {
  const seed = process.env['SOAK_SEED'] ?? `soak-${randomBytes(4).toString('hex')}`;
  const limits = `--seeds ${SEEDS_MAX} --minutes ${MINUTES_MAX} --jobs ${availableParallelism()}`;
  const args = ['--seed', seed, ...options, ...limits.split(' ')];
  const child = spawn(process.execPath, ['sim/sweep.ts', ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  child.stdout.pipe(process.stdout, { end: false });
  const [code] = (await once(child, 'close')) as [number | null];
  assert.equal(code, 0, `\`npm run sim:sweep -- ${args.join(' ')}\` failed`);
}

export const sweepCases: readonly SoakCase[] = ['2', '3', '5'].map((nodes) => ({
  name: `sweep-${nodes}`,
  what: `fresh seeds with ${nodes} nodes violate no invariant`,
  timeoutMs: 4 * TEST_MS_MAX,
  async body(t) {
    await t.test('with ordinary faults', () => sweep(['--nodes', nodes]));
    await t.test('with takeovers and merges', () => sweep(['--nodes', nodes, '--parting']));
    await t.test('with restored disks', () => sweep(['--nodes', nodes, '--parting=restores']));
    await t.test('with stored jobs', () => sweep(['--nodes', nodes, '--parting', '--stored-jobs']));
  },
}));
