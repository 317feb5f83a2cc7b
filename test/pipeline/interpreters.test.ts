import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';

test('the list of interpreters is defined only once in the source code', () => {
  const cwd = path.join(import.meta.dirname, '../../src');
  const lists = globSync('**/*.ts', { cwd }).filter((file) =>
    /\bba\|da\b|'ksh'|\bRscript\b/.test(readFileSync(path.join(cwd, file), 'utf8')),
  );
  assert.deepEqual(lists, [path.join('pipeline', 'shell', 'interpreters.ts')]);
});
