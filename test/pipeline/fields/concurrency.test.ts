/**
 * Goal: a run's concurrency group follows from its file and parameters, and an invalid group is
 * refused.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Concurrency, Json } from '../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';

const HEAD = `name: site
params: { target: { default: test }, version: { type: number, default: 3.10 } }
modules: { a: { run: a } }
concurrency: `;

async function of(
  written: string,
  params: Readonly<Record<string, Json>> = {},
): Promise<Concurrency | undefined> {
  return (await compileRun(await loadPipeline({ text: HEAD + written }), params)).concurrency;
}

test('`concurrency` accepts a name or a map, and its expressions can use parameters', async () => {
  const plain = { group: 'deploy', cancelInProgress: false, queue: 'single' };
  assert.deepEqual(await of('deploy'), plain);
  assert.deepEqual(await of('{ group: deploy, queue: max }'), { ...plain, queue: 'max' });
  const written = `{ group: "\${{ run.name }}-\${{ params.target }}-\${{ params.version }}", cancel-in-progress: "\${{ params.target == 'test' }}" }`;
  assert.deepEqual(await of(written), {
    ...plain,
    group: 'site-test-3.10',
    cancelInProgress: true,
  });
  assert.deepEqual(await of(written, { target: 'live' }), { ...plain, group: 'site-live-3.10' });
});

test('runs wait in order unless the pipeline sets `queue` or cancels the run in progress', async () => {
  const cases = {
    deploy: true,
    '{ group: deploy, cancel-in-progress: false }': true,
    '{ group: deploy, cancel-in-progress: true }': undefined,
    '{ group: deploy, queue: single }': undefined,
  };
  for (const [written, expected] of Object.entries(cases)) {
    const printed = JSON.stringify(pipelineToJson(await loadPipeline({ text: HEAD + written })));
    const { waitsInOrder } = await compileRun(await loadPipeline({ text: printed }), {});
    assert.equal(waitsInOrder, expected, written);
  }
});

test('a concurrency group is ignored if its name contains the run ID', async () => {
  const written = 'ci-${{ params.target || run.id }}';
  assert.equal((await of(written))?.group, 'ci-test');
  assert.equal(await of(written, { target: '' }), undefined);
});

test('rejects parameter values that produce an invalid concurrency group', async () => {
  const refused = { code: 'PARAM_INVALID' };
  await assert.rejects(of('${{ params.target }}', { target: ' ' }), refused);
  await assert.rejects(of('${{ params.target }}', { target: 'x'.repeat(201) }), refused);
  await assert.rejects(of('a${{ fromJSON(params.target) }}', { target: '{' }), refused);
  const maybe = '{ group: a, cancel-in-progress: "${{ params.target }}" }';
  await assert.rejects(of(maybe, { target: 'perhaps' }), refused);
  assert.equal((await of(maybe, { target: 'true' }))?.cancelInProgress, true);
  const both = maybe.replace('}" }', '}", queue: max }');
  await assert.rejects(of(both, { target: 'true' }), refused);
  assert.equal((await of(both, { target: 'false' }))?.queue, 'max');
});

test('concurrency settings are preserved when a pipeline is serialised and reloaded', async () => {
  const pipeline = await loadPipeline({ text: `${HEAD}{ group: "\${{ params.target }}" }` });
  const again = await loadPipeline({ text: JSON.stringify(pipelineToJson(pipeline)) });
  assert.deepEqual(again.concurrency, pipeline.concurrency);
});
