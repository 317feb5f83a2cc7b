/** The order of hooks, their handling of errors, and the fast path without them. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { JobFiles } from '../../../src/executor/drivers/job-files.ts';
import type { Hook } from '../../../src/executor/hooks/hook.ts';
import { hookFactories } from '../../../src/executor/hooks/registry.ts';
import type { JobHead } from '../../../src/executor/shared/messages.ts';
import { temporaryFolder } from '../harness.ts';

const head: JobHead = {
  driver: 'run',
  timeoutMs: 0,
  exclusive: false,
  effectful: false,
  inputs: [],
  outputs: [],
};

function filesWith(t: TestContext, ...hooks: Hook[]): JobFiles {
  const tools = { folder: temporaryFolder(t), onCached: () => {}, onCheckpoint: () => {} };
  const files = new JobFiles(
    1,
    head,
    tools,
    hooks.map((hook) => () => hook),
  );
  files.make('{}');
  return files;
}

test('no executor hooks run for an execution that uses no files', () => {
  const tools = { folder: '', onCached: () => {}, onCheckpoint: () => {} };
  assert.deepEqual(
    hookFactories.filter((create) => create(head, 1, tools) !== undefined),
    [],
  );
});

test('beforeStart hooks run in order, merge environment variables and stop when the execution ends', async (t) => {
  const setting = (variables: Record<string, string>): Hook => ({
    beforeStart: async () => variables,
  });
  assert.deepEqual(
    await filesWith(t, setting({ A: '1', B: '1' }), {}, setting({ B: '2' })).beforeStart(),
    { A: '1', B: '2' },
  );
  const steps: string[] = [];
  const files = filesWith(t, setting({}), {
    beforeStart: async () => void steps.push('started'),
    close: () => steps.push('closed'),
  });
  const preparing = files.beforeStart();
  files.end();
  await assert.rejects(preparing, { name: 'AbortError' });
  assert.deepEqual(steps, ['closed']);
});

test('an error in an afterExit hook fails the execution unless it has already failed', async (t) => {
  const seen: boolean[] = [];
  const files = filesWith(
    t,
    { afterExit: () => Promise.reject(new Error('broken')) },
    { afterExit: async (_folder, succeeded) => void seen.push(succeeded) },
  );
  await assert.rejects(files.afterSuccess(), /broken/);
  assert.deepEqual(await files.afterFailure(), []);
  assert.deepEqual(seen, [false]);
});
