/** Tests which failures count as the same. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { groupFailures, type FailureFacts } from '../../../src/core/text/failure-groups.ts';

type Case = string | Partial<FailureFacts>;

const error = { code: 'MODULE_EXIT', message: 'exit code 1' };
const footer = '\n--------\nRan 12 tests in 0.031s\n\nFAILED (errors=1)\n';
const frames = '\n  at main'.repeat(30);

function groupCount(...cases: Case[]): number {
  const base = { module: 'test', error, note: '', exitCode: 1, tail: '', mayFail: false };
  const failures = cases.map((one, at) => ({
    ...base,
    item: ['sqlite', 'postgres'][at]!,
    ...(typeof one === 'string' ? { tail: one } : one),
  }));
  return groupFailures(failures, (facts) => facts).length;
}

const different: [string, Case, Case][] = [
  ['different errors above the same footer', `no such file${footer}`, `disk full${footer}`],
  ['different errors above a long stack trace', `TypeError${frames}`, `RangeError${frames}`],
  ['different HTTP statuses', 'HTTP 404', 'HTTP 500'],
  ['different diagnostic codes', 'a.ts: TS2322', 'a.ts: TS2345'],
  ['different messages', {}, { error: { ...error, message: 'no such command' } }],
  ['different modules without output', {}, { module: 'lint' }],
  ['failures whose output is unavailable', { tailOmitted: true }, { tailOmitted: true }],
];
for (const [title, a, b] of different)
  test(`the failure summary separates ${title}`, () => assert.equal(groupCount(a, b), 2));

const same: [string, Case, Case][] = [
  ['errors that differ in numbers', 'gave up after 0.31s', 'gave up after 12.5s'],
  ['errors that differ in the item name', 'sqlite is missing', 'postgres is missing'],
  ['identical errors that mention one of the items', 'no sqlite', 'no sqlite'],
  ['errors that differ in colours and progress bars', 'half\r\u001B[31mno space', 'no space'],
  ['errors that differ only in early output', `cloning${frames}`, `fetching${frames}`],
  ['different modules with the same output', 'disk full', { module: 'lint', tail: 'disk full' }],
  ['items of one module without output', {}, {}],
];
for (const [title, a, b] of same)
  test(`the failure summary groups ${title}`, () => assert.equal(groupCount(a, b), 1));
