import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isShareFullError } from '../../../src/features/shares/io/publisher/write-publication.ts';
import { errorMessage, SkeinError, withSystemErrorNames } from '../../../src/errors.ts';
import { systemErrorName } from '../../../src/core/lib/system-error.ts';
import { isDiskFull, reportsNoSpace } from '../../../src/ports/disk.ts';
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

test('names the error of a synchronous write, which has the code UNKNOWN', () => {
  const { errno } = systemError('EDQUOT') as NodeJS.ErrnoException;
  const error = Object.assign(new Error('UNKNOWN: unknown error, write'), {
    errno,
    code: 'UNKNOWN',
  });
  assert.equal(systemErrorName(error), 'EDQUOT');
  assert.equal(errorMessage(error), 'EDQUOT: disk quota exceeded, write');
});

test('treats an exceeded quota as a full disk', () => {
  assert.ok(isDiskFull(systemError('EDQUOT')));
  assert.ok(!isDiskFull(systemError('ESTALE')));
});

test('an exceeded quota is recognised on a share, in the output of a command and in errors', () => {
  const cause = systemError('EDQUOT');
  assert.ok(isShareFullError(new Error('cannot publish', { cause })));
  assert.ok(reportsNoSpace("cp: error writing 'a': Disk quota exceeded"));
  assert.match(new SkeinError('DISK_FAILED', cause.message).message, /^EDQUOT: disk quota/);
});
