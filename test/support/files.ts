/** Decides which test files run when. */
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Tier } from './tiers.ts';

/** These unit tests use real processes, sockets, disks or browsers, and may fail if they are starved of CPU. */
const TIMED = [
  'test/architecture/lint.test.ts',
  'test/build/',
  'test/cli/',
  'test/tasks/child-jobs.',
  'test/tasks/client/concurrent-calls.',
  'test/tasks/client/connect.',
  'test/tasks/client/replay.',
  'test/tasks/client/semaphore.',
  'test/client/retry-loop.',
  'test/differential/',
  'test/docker/',
  'test/docs/',
  'test/executor/',
  'test/http/',
  'test/io/',
  'test/process/',
  'test/proxy/',
  'test/bench.test.ts',
  'test/exported-types.test.ts',
  'test/time-limits.test.ts',
  'test/import/quirks.test.ts',
  'test/sim/browser/engines.test.ts',
  'test/sim/html/browser.test.ts',
];

/** The tests of these parts of a feature are timed, like those of their layers. */
const TIMED_IN_FEATURE = /^test\/features\/[^/]+\/(?:io|http|cli)\//;

/**
 * These unit tests start git or a shell thousands of times. The cost of a fork grows with the parent's memory, so they do
 * not share a process with the simulator.
 */
const PIPELINE = ['test/import/', 'test/pipeline/'];

/** The end-to-end files of the quick tier. They need no browser, no root and no network. */
export const QUICK_END_TO_END = [
  'test/e2e/runs/conditions.e2e.ts',
  'test/e2e/files/two-nodes.group.ts',
];

export const KINDS = ['timed', 'pipeline', 'timeless'] as const;
export type Kind = (typeof KINDS)[number];

/** Returns the kind of a unit test file. Only `timed` files depend on a real clock. */
export function kindOf(file: string): Kind {
  const name = nameOf(file);
  if (TIMED.some((prefix) => name.startsWith(prefix)) || TIMED_IN_FEATURE.test(name))
    return 'timed';
  return PIPELINE.some((prefix) => name.startsWith(prefix)) ? 'pipeline' : 'timeless';
}

export function isEndToEnd(file: string): boolean {
  return /\.(?:e2e|group)\.ts$/.test(file);
}

/**
 * Returns the end-to-end files of a tier, or of both tiers. A `.group.ts` file replaces the files that it imports. They
 * then run in one process, where they share the browser and any cluster that is declared `shared`.
 */
export function endToEndFiles(tier?: Tier): string[] {
  const find = (pattern: string): string[] => globSync(pattern).map(nameOf).sort();
  const groups = find('test/{e2e,hosts}/**/*.group.ts');
  const grouped = groups.flatMap((group) =>
    Array.from(readFileSync(group, 'utf8').matchAll(/^import '(.*)';/gm), ([, member = '']) =>
      path.posix.join(path.posix.dirname(group), member),
    ),
  );
  return [...groups, ...find('test/{e2e,hosts}/**/*.e2e.ts')]
    .filter((file) => !grouped.includes(file))
    .filter((file) => tier === undefined || QUICK_END_TO_END.includes(file) === (tier === 'quick'));
}

/**
 * Sorts slow files to the front, so that none of them starts last and delays the end of the run.
 *
 * @param long Substrings of file names, slowest first.
 */
export function longFirst(files: readonly string[], long: readonly string[]): string[] {
  const rank = (file: string): number => {
    const found = long.findIndex((part) => nameOf(file).includes(part));
    return found === -1 ? long.length : found;
  };
  return files.toSorted((a, b) => rank(a) - rank(b));
}

/** Returns a file's path from the repository's root, with forward slashes. */
export function nameOf(file: string): string {
  return path.relative(process.cwd(), file).replaceAll('\\', '/');
}
