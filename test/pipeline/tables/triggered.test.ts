/** Goal: a triggered run records what was skipped in its table. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import { recompile } from '../../../src/features/triggers/io/recompile.ts';
import { encodeRun } from '../../../src/features/triggers/runtime/encode-run.ts';
import { compileRegistration } from '../../../src/pipeline/compile/registration.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { folderWith } from '../helpers.ts';

const files = {
  'plain.csv': 'sample,n\ns1,1\n',
  'pipeline.yaml': `params:
  sheet: { type: table, default: plain.csv }
modules:
  a:
    foreach: \${{ params.sheet }}
    run: echo "\${{ item.sample }}"`,
};

test('a triggered run stores its table warnings', async (t) => {
  const place = testBlobs(await folderWith(t, {})).node;
  const pipeline = await loadPipeline(await folderWith(t, files));
  const registered = await compileRegistration(pipeline, {}, { place });
  const trigger = { ...registered, given: [...registered.given] };
  assert.equal((await recompile(trigger, {}, place)).tableWarnings, undefined);

  const { cid } = await place.put(new Blob(['Run 42\nsample,n\ns1,1\n']).stream());
  const params = { sheet: { cid, name: 'titled.csv' } };
  const stored = encodeRun(await recompile(trigger, { params }, place));
  assert.match(decodeStoredRun(stored)!.tableWarnings!.join(), /`titled.csv`.*`Run 42`/);
});
