/**
 * With `TEST_TIMES=FILE`, every test appends a line to FILE: its CPU seconds including child processes, its elapsed seconds,
 * its file and its name. `sort -rn FILE` then lists the most expensive tests first.
 */
import { fileURLToPath } from 'node:url';

const hook = new URL('record-times.ts', import.meta.url);
const isWanted = process.env['TEST_TIMES'] !== undefined;

/** Node.js arguments for a test file that runs in its own process. */
export const withTimes: readonly string[] = isWanted ? ['--import', hook.href] : [];

/** Files to load before test files that share one process. */
export const timesModule: readonly string[] = isWanted ? [fileURLToPath(hook)] : [];
