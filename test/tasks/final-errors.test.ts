import assert from 'node:assert/strict';
import test from 'node:test';
import { reducedTo, unknownAt } from '../../src/core/cell/spec/versioned-fields.ts';
import { DryRunUploads } from '../../src/io/blobs/uploads.ts';
import { TaskCompiler } from '../../src/tasks/compile.ts';
import { ending } from './support/sample-tasks.ts';

test('names in `retry.never` add a field that nodes below level 9 refuse', async () => {
  const spec = await new TaskCompiler(new DryRunUploads()).run(ending, 'class');
  assert.deepEqual(spec.modules[0]!.retry.never, ['MODULE_TIMEOUT']);
  assert.match(unknownAt(8, spec)!, /retry\.never/);
  assert.notDeepEqual(reducedTo(8, spec).modules, spec.modules);
});
