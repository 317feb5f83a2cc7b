/** The keys `worker` and `with`. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { specProblem } from '../../../src/core/cell/spec/run-spec.ts';
import type { Json, ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import type { ExpressionContext } from '../../../src/pipeline/expressions/expressions.ts';
import { evaluateJson } from '../../../src/pipeline/expressions/json-templates.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';
import { folderWith } from '../helpers.ts';
import { indexOfItem } from '../../../src/core/cell/spec/lists/foreach-spec.ts';

function evaluated({ action, env }: ModuleSpec, context: Partial<ExpressionContext>): Json {
  assert.ok(action.type === 'worker');
  return evaluateJson(JSON.parse(action.with) as Json, env, { params: {}, needs: {}, ...context });
}

test('an HTTP worker module keeps the types of its `with` values, and needs no secrets or tools', async () => {
  const pipeline = await loadPipeline({
    text: `
params: { n: { type: integer, default: 3 } }
env: { TOKEN: '\${{ secrets.TOKEN }}' }
modules:
  a:
    worker: render
    foreach: [{ x: 1 }]
    requires: { labels: gpu, cpu: 2 }
    with:
      list: [1, true, null, '\${{ params.n }}', 'n=\${{ params.n }}', '\${{ slug(''A B'') }}']
      item: \${{ item }}
      text: \${{ item.text }}`,
  });
  const spec = await compileRun(pipeline);
  assert.equal(specProblem(spec), undefined);
  const module = spec.modules[0]!;
  assert.deepEqual([module.secrets, module.requires.tools], [undefined, {}]);
  const value = { text: '"${{ params.n }}' };
  assert.deepEqual(evaluated(module, { params: spec.params, item: { index: 0, value } }), {
    list: [1, true, null, 3, 'n=3', 'a-b'],
    item: value,
    text: value.text,
  });
  const printed = await loadPipeline({ text: JSON.stringify(pipelineToJson(pipeline)) });
  assert.deepEqual((await compileRun(printed)).modules, spec.modules);
});

test('`--only` preserves the item index in an HTTP worker module', async () => {
  const text = "modules: { a: { worker: w, foreach: [x, y, z], with: '${{ item.index }}' } }";
  const { modules } = await compileRun(await loadPipeline({ text }), {}, { only: ['a[2]'] });
  const index = indexOfItem(modules[0]!, 0);
  assert.equal(evaluated(modules[0]!, { item: { index, value: 'z' } }), 2);
});

test('an HTTP worker module in a reusable pipeline can receive outputs but not secrets', async (t) => {
  const outer = (value: string): string =>
    `modules: { a: { run: x }, b: { needs: a, uses: ./inner.yaml, with: { p: '\${{ ${value} }}' } } }`;
  const folder = await folderWith(t, {
    'inner.yaml': "params: { p: {} }\nmodules: { w: { worker: w, with: ['${{ params.p }}'] } }",
    'value.yaml': outer('needs.a.outputs.v'),
    'secret.yaml': outer('secrets.TOKEN'),
  });
  const compile = async (name: string) => compileRun(await loadPipeline(path.join(folder, name)));
  const { modules } = await compile('value.yaml');
  assert.deepEqual(evaluated(modules[1]!, { needs: { a: { outputs: { v: 'one' } } } }), ['one']);
  await assert.rejects(compile('secret.yaml'), /`with` cannot read `secrets.TOKEN`/);
});

test('reports one error for each setting that HTTP workers do not support', async () => {
  const refused = 'run: x|call: f|effectful: true|mutex: m|hedge: true|cache: true|grace: 1s';
  const more = 'checkpoint: c|container: alpine|sandbox: true|secrets: S|env: { A: b }|shell: sh';
  const cases: [string, RegExp][] = [
    ...`${refused}|${more}|requires: { gpu: 1 }|requires: { tools: git }`
      .split('|')
      .map((keys): [string, RegExp] => [keys, /cannot be used with `worker`/]),
    ['with: "${{ secrets.S }}"', /HTTP workers receive no secrets/],
    ['with: ["${{ env.T }}"]', /`with` cannot read `env.T`/],
    ['with: { a: ["${{ params.nope }}"] }', /unknown parameter `nope`/],
    ['with: "${{ node.name }}"', /`node` is not available here/],
    ['with: { "${{ run.id }}": 1 }', /only values can contain expressions/],
    ['with: [12345678901234567890]', /cannot hold exactly/],
    ['with: .nan', /cannot hold exactly/],
  ];
  for (const [keys, message] of cases) {
    const text = `env: { T: '\${{ secrets.T }}' }\nmodules: { a: { worker: w, ${keys} } }`;
    const compile = async () => compileRun(await loadPipeline({ text }));
    await assert.rejects(compile, (error: Error & { data: { problems: unknown[] } }) => {
      assert.match(error.message, message);
      return error.data.problems.length === 1;
    });
  }
  await assert.rejects(loadPipeline({ text: 'modules: { a: { worker: a b } }' }), /valid type/);
});
