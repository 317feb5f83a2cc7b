/**
 * `npm run e2e [-- --tier quick|full | FILE…]` tests the built program with real processes. These tests wait more than they
 * compute, so two files run at a time. With more, nodes are starved of CPU and conclude that they were suspended.
 */
import { availableParallelism } from 'node:os';
import { run } from 'node:test';
import { parseArgs } from 'node:util';
import { endToEndFiles, longFirst } from './support/files.ts';
import { report } from './support/report.ts';
import { parseTier } from './support/tiers.ts';
import { failWhenStalled, TEST_MS_MAX } from './support/time-limits.ts';
import { withTimes } from './support/times.ts';

/** The slowest files. Those that mostly wait must run while the background tests can use their CPU time. */
const LONG = [
  'e2e/schedules',
  'hosts/',
  'e2e/page',
  'e2e/crash',
  'e2e/upgrade',
  'e2e/released-pipelines',
  'e2e/install',
  'e2e/simulator',
  'e2e/lost-files',
  'e2e/blobs',
  'e2e/clients',
  'e2e/files',
  'e2e/explain',
  'e2e/two-nodes',
  'e2e/logs',
  'e2e/damage',
  'e2e/leave',
  'e2e/cache',
  'e2e/limits',
  'e2e/two-machines',
  'e2e/repair',
  'e2e/notifications',
];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { tier: { type: 'string' } },
});
const tests = run({
  files:
    positionals.length > 0 ? positionals : longFirst(endToEndFiles(parseTier(values.tier)), LONG),
  timeout: TEST_MS_MAX,
  concurrency: Math.min(2, availableParallelism()),
  execArgv: withTimes,
});
failWhenStalled(tests, TEST_MS_MAX);
report(tests);
