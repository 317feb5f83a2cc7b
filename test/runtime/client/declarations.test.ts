/** Checks the tables of commands, queries and levels, and that no code works around them. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { commands, type CommandRow } from '../../../src/core/cell/spec/commands.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { answerQuery } from '../../../src/runtime/client/queries.ts';
import { TestCell } from '../../core/cell/support/cells.ts';

const rows = Object.values<CommandRow>(commands);
const ascending = (a: number, b: number): number => a - b;

function filesWith(glob: string, pattern: RegExp): string[] {
  const files = globSync(glob);
  assert.notEqual(files.length, 0);
  return files.filter((file) => pattern.test(readFileSync(file, 'utf8')));
}

test('lists log commands in the order of their levels', () => {
  const levels = [...rows.map(({ since }) => since), LEVEL];
  assert.deepEqual(levels, levels.toSorted(ascending));
});

test('numbers requests without gaps or repeats', () => {
  const positions = rows.flatMap(({ request }) => request?.position ?? []);
  assert.deepEqual(positions.toSorted(ascending), [...positions.keys()]);
});

test('refuses an unknown query, a malformed argument and a query above the level', () => {
  const { state } = new TestCell();
  state.level = 4;
  for (const [name, argument, code] of [
    ['constructor', null, 'REQUEST_INVALID'],
    ['module', null, 'REQUEST_INVALID'],
    ['modulePositions', { run: 'a', modules: [1] }, 'REQUEST_INVALID'],
    ['modulePositions', { run: 'a', modules: ['b'], newer: true }, 'RUN_NOT_FOUND'],
    ['tokens', null, 'VERSION_MISMATCH'],
  ] as const) {
    const answer = answerQuery(state, () => ({}), name, argument);
    assert.ok(isSkeinError(answer, code), name);
  }
});

test('declares levels only in the table of features', () => {
  assert.deepEqual(filesWith('src/{core,io,protocol,runtime}/**/*.ts', /const \w+_LEVEL = \d/), []);
});

test('wraps reads and writes in promises only in ClusterClient', () => {
  const wrapper = /new Promise\b.*\n?.*runtime\.(?:read|write|request)\(/;
  assert.deepEqual(filesWith('src/{io,runtime}/**/*.ts', wrapper), []);
});
