/** Tests which modules `independent-rows` applies to. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { after } from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import type { Pipeline } from '../../../src/pipeline/model.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';

const directory = mkdtempSync(join(tmpdir(), 'skein-rows-'));
after(() => rmSync(directory, { recursive: true }));

const params = { sheet: { type: 'table' } };
const stage = { foreach: '${{ params.sheet }}', run: 'true' };
const key = { 'independent-rows': true };

function load(pipeline: object, name = 'p.json'): Promise<Pipeline> {
  writeFileSync(join(directory, name), JSON.stringify({ params, ...pipeline }));
  return loadPipeline(join(directory, name));
}

/** Returns `startsEarly` and `failFast` of each module. */
async function compiled(pipeline: Pipeline): Promise<string[]> {
  const { modules } = await compileRun(pipeline, {}, { isOnlySeen: true });
  return modules.map((one) => `${one.independentRows?.startsEarly} ${one.foreach?.failFast}`);
}

test('marks the stages over a table parameter, and changes their default of `fail-fast`', async () => {
  const modules = {
    first: stage,
    strict: { ...stage, needs: 'first', 'fail-fast': true, if: "item.sample != 'a'" },
    reading: { ...stage, needs: 'first', if: "needs.first.outputs.ok == 'yes'" },
    cleanup: { ...stage, needs: 'first', if: 'always()' },
    other: { foreach: ['a'], run: 'true' },
  };
  const pipeline = await load({ ...key, modules });
  const expected = ['true false', 'true true', 'false false', 'undefined false', 'undefined true'];
  assert.deepEqual(await compiled(pipeline), expected);
  assert.deepEqual(await compiled(await load(pipelineToJson(pipeline))), expected);
  assert.deepEqual(new Set(await compiled(await load({ modules }))), new Set(['undefined true']));
});

test('covers a reusable pipeline, which cannot have the key alone', async () => {
  const modules = { inner: { uses: './inner.json', with: { sheet: '${{ params.sheet }}' } } };
  await load({ modules: { stage } }, 'inner.json');
  assert.deepEqual(await compiled(await load({ ...key, modules })), ['true false']);
  await load({ ...key, modules: { stage } }, 'inner.json');
  await assert.rejects(load({ modules }), /sets `independent-rows`, which applies only to whole/);
});
