/** Checks the tables of commands, queries and levels, and that no code works around them. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  commands,
  type CommandParts,
  type CommandRow,
} from '../../../src/core/cell/spec/commands.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { flag } from '../../../src/records/shape.ts';
import { answerQuery } from '../../../src/runtime/client/queries.ts';
import { TestCell } from '../../core/cell/support/cells.ts';

const rows = Object.values<CommandRow>(commands);
const ascending = (a: number, b: number): number => a - b;

function filesWith(glob: string, pattern: RegExp): string[] {
  const files = globSync(glob);
  assert.notEqual(files.length, 0);
  return files.filter((file) => pattern.test(readFileSync(file, 'utf8')));
}

test('log commands are declared in order of the level that introduced them', () => {
  const levels = [...rows.map(({ since = 0 }) => since), LEVEL];
  assert.deepEqual(levels, levels.toSorted(ascending));
});

test('a command is recognised by a write ID or request key exactly if it has that field', () => {
  const parts = new Proxy({}, { get: () => flag }) as CommandParts;
  for (const [type, { recognisedBy, fields }] of Object.entries<CommandRow>(commands)) {
    const declared = typeof fields === 'function' ? fields(parts) : fields;
    assert.equal(recognisedBy === 'writeId', 'write' in declared, type);
    assert.equal(recognisedBy === 'requestKey', 'requestKey' in declared, type);
  }
});

test('the numeric IDs of client request types are consecutive and unique', () => {
  const positions = rows.flatMap(({ request }) => request?.position ?? []);
  assert.deepEqual(positions.toSorted(ascending), [...positions.keys()]);
});

test('rejects unknown queries and malformed arguments', () => {
  const { state } = new TestCell();
  for (const [name, argument, code] of [
    ['constructor', null, 'REQUEST_INVALID'],
    ['module', null, 'REQUEST_INVALID'],
    ['modulePositions', { run: 'a', modules: [1] }, 'REQUEST_INVALID'],
    ['modulePositions', { run: 'a', modules: ['b'], newer: true }, 'RUN_NOT_FOUND'],
  ] as const) {
    const answer = answerQuery(state, () => ({}), name, argument);
    assert.ok(isSkeinError(answer, code), name);
  }
});

test('the source code does not define a separate level constant for each feature', () => {
  assert.deepEqual(
    filesWith('src/{core,features,io,protocol,runtime,start}/**/*.ts', /const \w+_LEVEL = \d/),
    [],
  );
});

test('only ClusterClient wraps reads and writes in promises', () => {
  const wrapper = /new Promise\b.*\n?.*runtime\.(?:read|write|request)\(/;
  assert.deepEqual(filesWith('src/{features,io,runtime,start}/**/*.ts', wrapper), []);
});
