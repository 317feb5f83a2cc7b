/**
 * `npm run unit [-- FILE…]` runs unit tests with one process per file, on all cores. By default node:test would leave one
 * core idle, which is half of a small machine.
 *
 *     --tier quick|full    Run only this tier. Default: all tests.
 *     --part gate          Run only the files of this part (support/parts.ts). Repeatable.
 *     --kind timed         Run only the files that depend on a real clock.
 *     --kind pipeline      Run only the tests of pipeline files, at the lowest priority. Delays cannot make them fail.
 *     --kind timeless      Run only the other files, also at the lowest priority.
 *     --lane 1/2           Run the first of every two files.
 *     --seed N             Generate different values in property tests.
 *
 * With `--kind`, all files run in this process, because starting a process for each takes as long as the tests do.
 */
import { globSync } from 'node:fs';
import { availableParallelism, constants, setPriority } from 'node:os';
import { run } from 'node:test';
import { parseArgs } from 'node:util';
import { tuneGcForBuffers } from '../src/io/gc-tuning.ts';
import { kindOf, KINDS, longFirst } from './support/files.ts';
import { filesOfLane, parseLane } from './support/lanes.ts';
import { filesOfParts, parseParts } from './support/parts.ts';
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
  'docs/guides',
  'cli/client/client',
  'docker/image',
  'core/cell/oracle',
  'sim/faults/faults',
];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tier: { type: 'string' },
    part: { type: 'string', multiple: true, default: [] },
    kind: { type: 'string' },
    lane: { type: 'string' },
    seed: { type: 'string', default: '1' },
  },
});
const { kind } = values;
const tier = parseTier(values.tier);
if (kind !== undefined && !KINDS.some((known) => known === kind))
  throw new Error(`--kind ${kind}: expected one of ${KINDS.join(', ')}`);
const isInBackground = kind !== undefined && kind !== 'timed';
if (isInBackground) setPriority(constants.priority.PRIORITY_LOW);
const patterns = positionals.length > 0 ? positionals : ['test/**/*.test.ts'];
const all = patterns.flatMap((pattern) => globSync(pattern).sort());
const ofKind = kind === undefined ? all : all.filter((file) => kindOf(file) === kind);
if (ofKind.length === 0) throw new Error(`No test file matches ${patterns.join(' ')}`);
const ofParts = filesOfParts(ofKind, parseParts(values.part));
const ofLane = filesOfLane(longFirst(ofParts, LONG), parseLane('--lane', values.lane));
// Loading a file takes time, and what it keeps in memory slows down every garbage collection.
const files = tier === 'full' ? ofLane.filter(mayHaveFullTests) : ofLane;
// There can be more lanes than files.
if (files.length === 0) process.exit(0);
process.env['TEST_SEED'] = values.seed;
process.env['TEST_TIER'] = tier ?? '';
const chance = new URL('support/chance.ts', import.meta.url).href;
if (kind !== undefined) await import(chance);
const timeout = isInBackground ? BACKGROUND_TEST_MS_MAX : TEST_MS_MAX;
const tests = run({
  timeout,
  ...tierFilter(tier),
  ...(kind === undefined
    ? { files, concurrency: availableParallelism(), execArgv: ['--import', chance, ...withTimes] }
    : { files: [...timesModule, ...files], isolation: 'none' }),
});
// Simulated transfers would cause hundreds of full collections. The files are loaded first, because
// V8 ignores the compile cache once a flag has changed.
if (kind === 'timeless') tests.once('test:dequeue', tuneGcForBuffers);
failWhenStalled(tests, timeout);
report(tests, files, kind !== undefined);
