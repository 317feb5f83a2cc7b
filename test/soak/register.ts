/** The test file that main.ts runs. It has one test for each case. */
import test from 'node:test';
import { TEST_MS_MAX } from '../support/time-limits.ts';
import { soakCases } from './cases.ts';

for (const one of soakCases)
  test(
    `${one.name}: ${one.what}`,
    { skip: one.impossible?.() ?? false, timeout: one.timeoutMs ?? TEST_MS_MAX },
    (t) => one.body(t),
  );
