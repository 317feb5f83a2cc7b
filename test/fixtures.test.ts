/** Tests how the outside test data is found, and the figures that are derived from it. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { fixturePath, skipWithout } from './fixtures/find.ts';
import { figuresOf } from './fixtures/workflow-figures.ts';

test('a set that is missing from TEST_FIXTURES is named with its remedy', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'skein-fixtures-'));
  const { env } = process;
  process.env = { ...env, TEST_FIXTURES: directory };
  try {
    mkdirSync(path.join(directory, 'argo'));
    assert.equal(skipWithout('argo'), undefined);
    assert.match(skipWithout('argo', 'heft') ?? '', /heft is missing; run `npm run fixtures`/);
  } finally {
    process.env = env;
    rmSync(directory, { recursive: true });
  }
});

test('an empty TEST_FIXTURES does not put the data into the repository', () => {
  const { env } = process;
  process.env = { ...env, TEST_FIXTURES: '' };
  try {
    assert.equal(fixturePath('.'), path.resolve(import.meta.dirname, '../../shared/fixtures'));
  } finally {
    process.env = env;
  }
});

test('the baseline schedule starts the longest remaining path first', () => {
  const tasks = [
    ...['a', 'b', 'c', 'd'].map((name) => ({ name, parents: [], runtime: 3 })),
    { name: 'first', parents: [], runtime: 1 },
    { name: 'second', parents: ['first'], runtime: 4 },
  ];
  const { ref } = figuresOf(JSON.stringify({ workflow: { tasks } }));
  // In the order of the file, four slots would take 8 seconds.
  assert.deepEqual(ref['4'], { lb: 5, hlfet: 6 });
  assert.deepEqual(ref['8'], { lb: 5, hlfet: 5 });
});
