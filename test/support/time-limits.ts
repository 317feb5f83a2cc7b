/** Time limits that turn a hang into a failure. They leave room for a loaded machine that is several times slower. */
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import type { TestsStream } from 'node:test';

const MINUTE_MS = 60_000;

/** The limit for one test, including its subtests. */
export const TEST_MS_MAX = 15 * MINUTE_MS;
/** The limit for one test that runs at the lowest priority, and may get no processor until the others have finished. */
export const BACKGROUND_TEST_MS_MAX = 60 * MINUTE_MS;
/** The limit for the test of the Next.js application, which repairs 30,000 jobs. */
export const NEXT_APP_MS_MAX = 90 * MINUTE_MS;
/** The limit for one step of `npm test`, such as the build or all end-to-end tests. */
export const STEP_MS_MAX = 90 * MINUTE_MS;

/**
 * Fails the run when no test has reported anything for longer than a test may take. A test's own timeout does not cover
 * an endless loop, a hang while a file is loaded, or a handle that keeps the process alive after the last test.
 */
export function failWhenStalled(tests: TestsStream, testMsMax: number): void {
  const stallMs = testMsMax * 1.1;
  let last = 'no test has started';
  const timer = setTimeout(() => {
    process.stdout.write(
      `\nThe tests made no progress for ${Math.round(stallMs / 1000)} s and were stopped: ${last}.\n`,
    );
    killDescendants(process.pid);
    process.exit(1);
  }, stallMs).unref();
  tests.on('test:dequeue', ({ name }) => {
    last = `the last test to start was "${name}"`;
    timer.refresh();
  });
  tests.on('test:complete', () => timer.refresh());
}

/** Kills every process that descends from `pid`, but not that process itself. */
export function killDescendants(pid: number): void {
  const parents = parentsByPid();
  const tree = new Set([pid]);
  for (const member of tree)
    for (const [child, parent] of parents) if (parent === member) tree.add(child);
  tree.delete(pid);
  for (const member of tree) {
    try {
      process.kill(member, 'SIGKILL');
    } catch {
      // The process has exited since it was listed.
    }
  }
}

function parentsByPid(): (readonly [pid: number, parent: number])[] {
  if (process.platform === 'win32') return [];
  if (process.platform !== 'linux') {
    const listing = execFileSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], { encoding: 'utf8' });
    return Array.from(listing.matchAll(/(\d+) +(\d+)/g), ([, pid, parent]) => [
      Number(pid),
      Number(parent),
    ]);
  }
  // Minimal Linux images have no `ps`.
  return globSync('[0-9]*', { cwd: '/proc' }).flatMap((pid) => {
    try {
      const status = readFileSync(`/proc/${pid}/status`, 'utf8');
      return [[Number(pid), Number(/^PPid:\s*(\d+)/m.exec(status)?.[1])] as const];
    } catch {
      return [];
    }
  });
}
