/**
 * Goal: keys that accept expressions in GitHub Actions do so here, and are plain values after
 * submission.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';
import { failure, load, problemsOf } from '../helpers.ts';

const text = `
params: { lenient: { type: boolean, default: false }, jobs: { required: false }, nodes: { default: '[22]' } }
modules:
  test:
    strategy:
      matrix: { node: "\${{ fromJSON(params.nodes) }}", include: [{ node: 27, experimental: true }] }
      fail-fast: \${{ !params.lenient }}
      max-parallel: \${{ params.jobs }}
    continue-on-error: \${{ matrix.experimental || params.lenient }}
    timeout-minutes: \${{ params.lenient && 90 || 5 }}
    run: test
`;

test('expressions in module settings are resolved from parameters and matrix values', async () => {
  const pipeline = await load(text);
  for (const each of [pipeline, await load(JSON.stringify(pipelineToJson(pipeline)))]) {
    const usual = await compileRun(each);
    const { excusedItems, continueOnError, timeoutMs, foreach } = usual.modules[0]!;
    assert.deepEqual(
      [excusedItems, continueOnError, timeoutMs, foreach?.failFast, foreach?.parallelMax],
      [[1], undefined, 300_000, true, 0],
    );
    const [lenient] = (await compileRun(each, { lenient: true, jobs: '3' })).modules;
    assert.deepEqual(
      [
        lenient?.excusedItems,
        lenient?.continueOnError,
        lenient?.timeoutMs,
        lenient?.foreach?.failFast,
        lenient?.foreach?.parallelMax,
      ],
      [undefined, true, 5_400_000, false, 3],
    );
  }
  const { message } = await failure(compileRun(pipeline, { jobs: 'many' }), 'PARAM_INVALID');
  assert.match(message, /`max-parallel`: `params.jobs` is .*many.*, but must be a number/);
});

test('rejects module settings whose values are not known at submission', async () => {
  const said = async (words: string): Promise<string | undefined> =>
    (await problemsOf(`modules: { a: { run: x }, b: { needs: a, run: x, ${words} } }`))[0]?.message;
  assert.match(
    (await said('continue-on-error: "${{ needs.a.outputs.x }}"')) ?? '',
    /cannot refer to `needs`/,
  );
  assert.match(
    (await said('foreach: [1], timeout-minutes: "${{ item }}"')) ?? '',
    /cannot refer to `item`/,
  );
  assert.match((await said('continue-on-error: "${{ params.x }}"')) ?? '', /unknown parameter/);
  assert.match((await said('fail-fast: "${{ true }}"')) ?? '', /can only be used with `foreach`/);
});
