/**
 * `npm run unit [-- FILE…]`: the unit tests, on all cores; by itself node:test leaves one free, which of two is half.
 *
 * `--part timed`: only those that see a clock, or start what sees one. `--part timeless`: the others, whose nodes live on
 * virtual time. Delays cannot make them fail, so they run at the lowest priority and disturb nobody. A part runs in
 * this one process, since to begin one for each file takes as much as the tests themselves. `--lane 1/2`: every second file.
 * `--seed 2`: property tests try other values.
 */
import { globSync } from 'node:fs';
import { availableParallelism, constants, setPriority } from 'node:os';
import { run } from 'node:test';
import { spec } from 'node:test/reporters';
import { parseArgs } from 'node:util';
import { isTimed, longFirst } from './support/files.ts';
import { BACKGROUND_TEST_MS_MAX, failWhenStalled, TEST_MS_MAX } from './support/time-limits.ts';
import { noteTimes, withTimes } from './support/times.ts';

const LONG = [
  'sim/scenarios',
  'docs/commands',
  'docker/image',
  'sim/mutants',
  'core/cell/oracle',
  'io/executor/files',
  'runtime/blobs.',
  'sim/seeds',
  'io/libp2p/admission',
  'sim/faults',
  'io/executor/command',
];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    part: { type: 'string' },
    lane: { type: 'string', default: '1/1' },
    seed: { type: 'string', default: '1' },
  },
});
const { part } = values;
const [lane = 1, lanes = 1] = values.lane.split('/').map(Number);
if (part !== undefined && part !== 'timed' && part !== 'timeless')
  throw new Error(`--part ${part}: expected timed or timeless`);
if (part === 'timeless') setPriority(constants.priority.PRIORITY_LOW);
const patterns = positionals.length > 0 ? positionals : ['test/**/*.test.ts'];
const all = patterns.flatMap((pattern) => globSync(pattern).sort());
const ofPart =
  part === undefined ? all : all.filter((file) => isTimed(file) === (part === 'timed'));
const files = longFirst(ofPart, LONG).filter((_file, at) => at % lanes === lane - 1);
if (files.length === 0) throw new Error(`no file fits ${patterns.join(' ')}`);
process.env['TEST_SEED'] = values.seed;
const chance = new URL('support/chance.ts', import.meta.url).href;
if (part !== undefined) await import(chance);
const timeout = part === 'timeless' ? BACKGROUND_TEST_MS_MAX : TEST_MS_MAX;
const tests = run(
  part !== undefined
    ? { files, timeout, isolation: 'none' }
    : {
        files,
        timeout,
        concurrency: availableParallelism(),
        execArgv: ['--import', chance, ...withTimes],
      },
).on('test:fail', () => (process.exitCode = 1));
failWhenStalled(tests, timeout);
if (part !== undefined) noteTimes(tests);
tests.compose(spec).pipe(process.stdout);
