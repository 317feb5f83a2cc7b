/**
 * `npm run unit [-- FILE…]` runs unit tests with one process per file, on all cores. By default node:test would leave one
 * core idle, which is half of a small machine.
 *
 *     --tier quick|full    Run only this tier. Default: all tests.
 *     --part timed         Run only the files that depend on a real clock.
 *     --part pipeline      Run only the tests of pipeline files, at the lowest priority. Delays cannot make them fail.
 *     --part timeless      Run only the other files, also at the lowest priority.
 *     --lane 1/2           Run the first of every two files.
 *     --seed N             Generate different values in property tests.
 *
 * With `--part`, all files run in this process, because starting a process for each takes as long as the tests do.
 */
import { globSync } from 'node:fs';
import { availableParallelism, constants, setPriority } from 'node:os';
import { run } from 'node:test';
import { parseArgs } from 'node:util';
import { tuneGcForBuffers } from '../src/io/gc-tuning.ts';
import { longFirst, partOf, PARTS } from './support/files.ts';
import { filesOfLane, parseLane } from './support/lanes.ts';
import { report } from './support/report.ts';
import { mayHaveFullTests, parseTier, tierFilter } from './support/tiers.ts';
import { BACKGROUND_TEST_MS_MAX, failWhenStalled, TEST_MS_MAX } from './support/time-limits.ts';
import { timesModule, withTimes } from './support/times.ts';

/** The slowest files, in descending order. Lanes take them in turn. */
const LONG = [
  'sim/scenarios',
  'sim/seeds',
  'sim/mutants',
  'runtime/blobs/blobs.',
  'bench.',
  'docs/commands',
  'cli/client/client',
  'docker/image',
  'core/cell/oracle',
  'sim/faults/faults',
];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tier: { type: 'string' },
    part: { type: 'string' },
    lane: { type: 'string' },
    seed: { type: 'string', default: '1' },
  },
});
const { part } = values;
const tier = parseTier(values.tier);
if (part !== undefined && !PARTS.some((known) => known === part))
  throw new Error(`--part ${part}: expected one of ${PARTS.join(', ')}`);
const isInBackground = part !== undefined && part !== 'timed';
if (isInBackground) setPriority(constants.priority.PRIORITY_LOW);
const patterns = positionals.length > 0 ? positionals : ['test/**/*.test.ts'];
const all = patterns.flatMap((pattern) => globSync(pattern).sort());
const ofPart = part === undefined ? all : all.filter((file) => partOf(file) === part);
if (ofPart.length === 0) throw new Error(`No test file matches ${patterns.join(' ')}`);
const ofLane = filesOfLane(longFirst(ofPart, LONG), parseLane('--lane', values.lane));
// Loading a file takes time, and what it keeps in memory slows down every garbage collection.
const files = tier === 'full' ? ofLane.filter(mayHaveFullTests) : ofLane;
// There can be more lanes than files.
if (files.length === 0) process.exit(0);
process.env['TEST_SEED'] = values.seed;
process.env['TEST_TIER'] = tier ?? '';
const chance = new URL('support/chance.ts', import.meta.url).href;
if (part !== undefined) await import(chance);
const timeout = isInBackground ? BACKGROUND_TEST_MS_MAX : TEST_MS_MAX;
const tests = run({
  timeout,
  ...tierFilter(tier),
  ...(part === undefined
    ? { files, concurrency: availableParallelism(), execArgv: ['--import', chance, ...withTimes] }
    : { files: [...timesModule, ...files], isolation: 'none' }),
});
// Simulated transfers would cause hundreds of full collections. The files are loaded first, because
// V8 ignores the compile cache once a flag has changed.
if (part === 'timeless') tests.once('test:dequeue', tuneGcForBuffers);
failWhenStalled(tests, timeout);
report(tests, files, part !== undefined);
