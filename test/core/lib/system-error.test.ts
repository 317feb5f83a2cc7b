import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemErrorName, withSystemErrorNames } from '../../../src/core/lib/system-error.ts';
import { isDiskFull } from '../../../src/ports/disk.ts';
import { systemError } from '../../support/system-errors.ts';

test('names the errors for which Node.js has no name', () => {
  for (const name of ['EDQUOT', 'ESTALE', 'ENOSPC', 'EIO'] as const)
    assert.equal(systemErrorName(systemError(name)), name);
  assert.equal(systemErrorName(new Error('no code')), '');
  assert.equal(systemErrorName(undefined), '');
});

test('gives their messages the usual form, and leaves other numbers alone', () => {
  const { message } = systemError('EDQUOT');
  assert.equal(withSystemErrorNames(message), 'EDQUOT: disk quota exceeded, write');
  assert.equal(withSystemErrorNames('Unknown system error -999'), 'Unknown system error -999');
});

test('treats an exceeded quota as a full disk', () => {
  assert.ok(isDiskFull(systemError('EDQUOT')));
  assert.ok(!isDiskFull(systemError('ESTALE')));
});
