/** `affinity` names the right module after reusable pipelines and `--only` have changed the list. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { onlyModules } from '../../../src/pipeline/compile/partial-runs/only.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import type { Pipeline } from '../../../src/pipeline/model.ts';
import { failure, folderWith, load } from '../helpers.ts';

const text = `
modules:
  lint: { run: lint }
  build: { run: make }
  test: { run: check, needs: build, affinity: { with: build } }
  clean: { run: clean, after: test, affinity: { with: test, wait: 2m } }
`;

async function affinities(pipeline: Pipeline): Promise<string[]> {
  const { modules } = await compileRun(pipeline, {});
  return modules.flatMap(({ name, affinity }) =>
    affinity ? [`${name} ${modules[affinity.module]!.name} ${affinity.waitMs}`] : [],
  );
}

test('`--only` keeps affinity rules that refer to selected modules', async () => {
  const pipeline = await load(text);
  assert.deepEqual(await affinities(pipeline), ['test build 10000', 'clean test 120000']);
  assert.deepEqual(await affinities(onlyModules(pipeline, ['test'])), ['test build 10000']);
  assert.deepEqual(await affinities(onlyModules(pipeline, ['clean'])), []);
});

test('affinity rules in a reusable pipeline refer to modules in the same instance', async (context) => {
  const folder = await folderWith(context, {
    'inner.yaml': text,
    'main.yaml': 'modules: { ci: { uses: ./inner.yaml, foreach: [x, y] } }',
    'wrong.yaml':
      'modules: { ci: { uses: ./inner.yaml }, b: { run: b, needs: ci, affinity: { with: ci } } }',
  });
  const all = await affinities(await loadPipeline(path.join(folder, 'main.yaml')));
  assert.deepEqual(all.slice(2), [
    'ci (y)/test ci (y)/build 10000',
    'ci (y)/clean ci (y)/test 120000',
  ]);
  const { message } = await failure(
    loadPipeline(path.join(folder, 'wrong.yaml')),
    'PIPELINE_INVALID',
  );
  assert.match(message, /`affinity` names `ci`, which includes a reusable pipeline/);
});
