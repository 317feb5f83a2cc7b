import assert from 'node:assert/strict';
import test from 'node:test';
import { DryRunUploads } from '../../src/io/blobs/uploads.ts';
import { putBundles } from '../../src/pipeline/files/bundles/submit-bundles.ts';
import { TASK_EXPORT } from '../../src/core/cell/spec/task-modules.ts';

async function inlineCount(...files: readonly string[]): Promise<number> {
  const bytes = 20_000;
  const bundles = files.map(
    (file) =>
      [file, { hash: file, source: file.repeat(bytes), bytes, exports: [TASK_EXPORT] }] as const,
  );
  const attached = await putBundles(new Map(bundles), new DryRunUploads());
  return [...attached.values()].filter(({ carried }) => typeof carried === 'string').length;
}

test('the code of tasks is stored with the run, unless it is too much for a trigger', async () => {
  assert.equal(await inlineCount('a'), 1);
  assert.equal(await inlineCount('a', 'b', 'c', 'd'), 0);
});
