/**
 * Goal: a seed gives the same history in the browser and in Node.js, so a shared scenario replays
 * identically. Their V8 versions differ, which exposes engine-dependent results such as the last
 * bit of a logarithm.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { build } from 'esbuild';
import { simulate } from '../../../sim/runner/run.ts';
import { findChromium, startChromium } from '../html/support/chromium.ts';

const chromium = findChromium();
const skip = chromium === undefined ? 'needs Chromium' : false;

/** With all faults, most of them drawn with a logarithm. */
const runs = Array.from({ length: 20 }, (_, at) => ({
  seed: `engine-${at}`,
  nodes: 3 + (at % 3),
  minutes: 0.05,
}));

test('simulations run identically in Node.js and Chromium [full]', { skip }, async (t) => {
  const { outputFiles } = await build({
    stdin: {
      contents: `export { simulate } from './sim/runner/run.ts';`,
      resolveDir: `${import.meta.dirname}/../../..`,
    },
    bundle: true,
    format: 'iife',
    globalName: 'simulator',
    write: false,
  });
  const tab = await startChromium(t, chromium ?? '');
  const hashes = await tab.evaluate(
    `${outputFiles[0]?.text}; ${JSON.stringify(runs)}.map((run) => simulator.simulate(run).hash)`,
    (value): value is string[] => Array.isArray(value),
  );
  assert.deepEqual(
    hashes,
    runs.map((run) => simulate(run).hash),
  );
  assert.equal(new Set(hashes).size, runs.length);
});
