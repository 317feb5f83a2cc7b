/** A repeated run keeps the parameters that were given, and evaluates the other defaults again. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { recompile } from '../../../src/features/triggers/io/recompile.ts';
import { rerunSubmission } from '../../../src/io/submissions/run-origin.ts';
import { compileTextWith } from '../../../src/io/submissions/compile-text.ts';
import { parseSubmission, specOfSubmission } from '../../../src/http/submissions/read.ts';
import { submissionStore } from '../../../src/io/submissions/store.ts';
import { compileRegistration } from '../../../src/pipeline/compile/registration.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { decodeSpec, encodeSpec } from '../../../src/protocol/spec-codec.ts';
import type { NodeApi } from '../../../src/runtime/api.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { folderWith } from '../helpers.ts';

const files = {
  'settings.txt': '',
  'pipeline.yaml': `params:
  settings: { type: file, default: settings.txt }
  zone: { default: east }
  host: { default: 'db.\${{ params.zone }}' }
  custom: { default: '\${{ params.settings.given }}' }
modules: { a: { run: 'true' } }`,
};

for (const [title, typed, host] of [
  ['a derived default is recomputed when a parameter changes', {}, 'db.west'],
  ['a given value is kept, even if it equals its default', { host: 'db.east' }, 'db.east'],
] as const)
  test(title, async (t) => {
    const place = testBlobs(await folderWith(t, {})).node;
    const pipeline = await loadPipeline(await folderWith(t, files));
    const registered = await compileRegistration(pipeline, typed, { place });
    const trigger = { ...registered, given: [...registered.given] };
    const params = { zone: 'west' };
    const rerun = async (spec: RunSpec): Promise<RunSpec> => {
      const api = {
        summary: async () => ({ runId: 'run', phase: 'succeeded' }),
        spec: async () => decodeSpec(encodeSpec(spec)),
      } as unknown as NodeApi;
      const body = parseSubmission(await rerunSubmission(api, place, 'run', params));
      return specOfSubmission(body, compileTextWith(submissionStore(api, place)));
    };
    for (const run of [
      await recompile(trigger, { params }, place),
      await rerun(await recompile(trigger, {}, place)),
    ]) {
      assert.deepEqual([run.params['host'], run.params['custom']], [host, 'false']);
      assert.deepEqual(run.given, [...Object.keys(typed), 'zone']);
    }
    assert.equal(
      (await rerun(registered.spec)).params['host'],
      'db.west',
      'a run without a record',
    );
  });
