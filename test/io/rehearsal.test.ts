/** The marker of a rehearsal's data directory. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { isRehearsalDir, markRehearsal } from '../../src/io/backup/rehearsal.ts';
import { temporaryFolder } from '../executor/harness.ts';

test('marking a subdirectory for a rehearsal does not mark its parent data directory', (t) => {
  const real = temporaryFolder(t);
  const rehearsal = join(real, 'rehearsal');
  mkdirSync(rehearsal);
  markRehearsal(rehearsal);
  assert.deepEqual([isRehearsalDir(real), isRehearsalDir(rehearsal)], [false, true]);
});
