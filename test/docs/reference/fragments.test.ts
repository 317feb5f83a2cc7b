/** Checks the Markdown fragments that declarations name as their `reference`. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { fragments, repository } from '../support/pages.ts';

const named = globSync('src/**/*.ts', { cwd: repository }).flatMap(
  (file) =>
    readFileSync(path.join(repository, file), 'utf8').match(/(?<=\breference:\s+')src\/[^']+/g) ??
    [],
);

test('every fragment that a declaration names exists', () => {
  const missing = named.filter((file) => !fragments.includes(file));
  assert.deepEqual(
    missing,
    [],
    `create these files, or correct their paths: ${missing.join(', ')}`,
  );
});

test('every fragment is named by a declaration', () => {
  assert.ok(fragments.length > 100);
  const unused = fragments.filter((file) => !named.includes(file));
  assert.deepEqual(
    unused,
    [],
    `name these files in a \`reference\`, or delete them: ${unused.join(', ')}`,
  );
});
