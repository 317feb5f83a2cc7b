import assert from 'node:assert/strict';
import test from 'node:test';
import { DryRunUploads } from '../../src/io/blobs/uploads.ts';
import { TaskCompiler } from '../../src/tasks/compile.ts';
import { ending } from './support/sample-tasks.ts';

test('names in `retry.never` mark the module as having final errors', async () => {
  const spec = await new TaskCompiler(new DryRunUploads()).run(ending, 'class');
  assert.deepEqual(spec.modules[0]!.retry.never, ['MODULE_TIMEOUT']);
  assert.equal(spec.modules[0]!.hasFinalErrors, true);
});
