import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { codeOfError } from '../../../src/executor/shared/node-condition.ts';
import { makePath } from '../../../src/executor/workdir/make-path.ts';
import { systemError } from '../../support/system-errors.ts';

test('reports an exceeded quota that a recursive `mkdir` has hidden', (t) => {
  t.mock.method(fs, 'mkdirSync', (path: string, { recursive }: fs.MakeDirectoryOptions) => {
    if (!fs.existsSync(path)) throw systemError(recursive ? 'ENOENT' : 'EDQUOT');
  });
  assert.throws(
    () => makePath(join(import.meta.dirname, 'new', 'nested'), 0o700),
    (error) => codeOfError(error) === 'NODE_EXHAUSTED',
  );
});
