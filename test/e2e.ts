/**
 * `npm run e2e [-- --tier quick|full | FILE…]` tests the built program with real processes. These tests wait more than they
 * compute, so two files run at a time. With more, nodes are starved of CPU and conclude that they were suspended.
 * `--part NAME` runs only the files of that part (support/parts.ts), and `--lane 1/2` the first of every two files.
 */
import { availableParallelism } from 'node:os';
import { run } from 'node:test';
import { parseArgs } from 'node:util';
import { endToEndFiles, longFirst } from './support/files.ts';
import { filesOfLane, parseLane } from './support/lanes.ts';
import { filesOfParts, parseParts } from './support/parts.ts';
import { report } from './support/report.ts';
import { parseTier } from './support/tiers.ts';
import { failWhenStalled, NEXT_APP_MS_MAX, TEST_MS_MAX } from './support/time-limits.ts';
import { withTimes } from './support/times.ts';

/** The slowest files. Those that mostly wait must run while the background tests can use their CPU time. */
const LONG = [
  'hosts/vm/',
  'e2e/automation/schedules',
  'hosts/',
  'e2e/web/page',
  'e2e/automation/repositories',
  'e2e/cluster/crash',
  'e2e/releases/old-upgrades',
  'e2e/releases/upgrade',
  'e2e/releases/released-pipelines',
  'e2e/releases/install',
  'e2e/releases/mac',
  'e2e/web/simulator',
  'e2e/files/lost-files',
  'e2e/files/blobs',
  'e2e/api/clients',
  'e2e/files/files',
  'e2e/cli/explain',
  'e2e/files/two-nodes',
  'e2e/cli/logs',
  'e2e/cluster/damage',
  'e2e/cluster/leave',
  'e2e/files/cache.',
  'e2e/runs/limits',
  'e2e/cluster/two-machines',
  'e2e/files/repair',
  'e2e/automation/notifications',
];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tier: { type: 'string' },
    part: { type: 'string', multiple: true, default: [] },
    lane: { type: 'string' },
  },
});
const all =
  positionals.length > 0 ? positionals : longFirst(endToEndFiles(parseTier(values.tier)), LONG);
const files = filesOfLane(
  filesOfParts(all, parseParts(values.part)),
  parseLane('--lane', values.lane),
);
// There can be more lanes than files.
if (files.length === 0) process.exit(0);
const timeout = files.some((file) => file.endsWith('next-app.e2e.ts'))
  ? NEXT_APP_MS_MAX
  : TEST_MS_MAX;
const tests = run({
  files,
  timeout,
  concurrency: Math.min(2, availableParallelism()),
  execArgv: withTimes,
});
failWhenStalled(tests, timeout);
report(tests, files);
