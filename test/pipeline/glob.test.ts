/** Reproduces the faults of Node.js 22's glob functions on the current version. */
import assert from 'node:assert/strict';
import fs from 'node:fs/promises';
import { posix } from 'node:path';
import test from 'node:test';
import { globPaths, matchesGlob } from '../../src/pipeline/files/glob.ts';

test('a glob that crashes halfway still yields each match once', async (t) => {
  t.mock.method(fs, 'glob', function* () {
    yield 'glob.test.ts';
    throw new TypeError("Cannot read properties of null (reading 'length')");
  });
  const found: string[] = [];
  for await (const name of globPaths('{glob,load}.test.ts', import.meta.dirname)) found.push(name);
  assert.deepEqual(found, ['glob.test.ts', 'load.test.ts']);
});

test('without path.matchesGlob, plain paths match and a pattern names the version it needs', (t) => {
  const original = { ...posix };
  t.after(() => Object.assign(posix, original));
  Object.assign(posix, { matchesGlob: undefined });
  assert.deepEqual([matchesGlob('a/b', 'a/b'), matchesGlob('a/c', 'a/b')], [true, false]);
  assert.throws(() => matchesGlob('a/b', 'a/*'), /needs Node\.js 22\.5/);
});
