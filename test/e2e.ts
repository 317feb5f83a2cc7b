/**
 * `npm run e2e [-- FILE…]`: real processes, as built. They wait more than they compute, so two files run at a time; not
 * more, since nodes that do not get the processor take themselves for suspended.
 */
import { globSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { run } from 'node:test';
import { spec } from 'node:test/reporters';
import { longFirst } from './support/files.ts';
import { failWhenStalled, TEST_MS_MAX } from './support/time-limits.ts';
import { withTimes } from './support/times.ts';

const LONG = [
  'hosts/',
  'e2e/crash',
  'e2e/upgrade',
  'e2e/install',
  'e2e/page',
  'e2e/lost-files',
  'e2e/blobs',
  'e2e/clients',
  'e2e/files',
  'e2e/explain',
  'e2e/bundles',
  'e2e/logs',
  'e2e/damage',
  'e2e/leave',
  'e2e/cache',
  'e2e/limits',
];

const given = process.argv.slice(2);
const files =
  given.length > 0
    ? given
    : longFirst(
        ['test/hosts/*.e2e.ts', 'test/e2e/*.e2e.ts'].flatMap((pattern) => globSync(pattern).sort()),
        LONG,
      );
const tests = run({
  files,
  timeout: TEST_MS_MAX,
  concurrency: Math.min(2, availableParallelism()),
  execArgv: withTimes,
}).on('test:fail', () => (process.exitCode = 1));
failWhenStalled(tests, TEST_MS_MAX);
tests.compose(spec).pipe(process.stdout);
