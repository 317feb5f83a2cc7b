/** Goal: a reusable pipeline behaves as it does on its own, with the values that it is given. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import type { Pipeline, PipelineModule } from '../../../src/pipeline/model.ts';
import { failure, folderWith } from '../helpers.ts';

const pack = `
params:
  level: { type: integer, default: 9, max: 9 }
  name: {}
  src: { type: file }
  more: { type: file, default: more.txt }
env: { LEVEL: "\${{ params.level }}" }
outputs:
  packed: \${{ modules.pack.outputs.gz }}
  size: { value: "\${{ jobs.pack.outputs.size }} bytes" }
modules:
  pack:
    inputs: { SRC: "\${{ params.src }}", MORE: "\${{ params.more }}" }
    run: gzip -$LEVEL < "$SRC" > a.gz
    outputs: { gz: a.gz }
  tell: { needs: pack, run: "echo \${{ params.name }}" }
  clean: { needs: [pack, tell], if: always(), run: rm x }
`;

async function loaded(
  context: TestContext,
  main: string,
  files: Readonly<Record<string, string>> = {},
): Promise<Pipeline> {
  const folder = await folderWith(context, {
    'main.yaml': main,
    'steps/pack.yaml': pack,
    'steps/more.txt': 'more',
    'film.txt': 'film',
    ...files,
  });
  return loadPipeline(path.join(folder, 'main.yaml'));
}

function called({ modules }: Pipeline, name: string): PipelineModule {
  const found = modules.find((module) => module.name === name);
  assert.ok(found !== undefined, `${name} among ${modules.map((each) => each.name).join(', ')}`);
  return found;
}

const main = `
params: { film: { type: file }, level: { type: integer, default: 3 } }
env: { TOP: 1 }
modules:
  first: { run: make, outputs: { x: x.txt } }
  build:
    uses: ./steps/pack.yaml
    needs: first
    with: { level: "\${{ params.level }}", name: "it's \${{ needs.first.outputs.v }}", src: "\${{ needs.first.outputs.x }}" }
  plain: { uses: ./steps/pack.yaml, with: { src: "\${{ params.film }}", name: 3.10 } }
  use:
    needs: [build]
    run: echo "\${{ needs.build.outputs.size }}" "\${{ needs.build.result }}"
    inputs: { F: "\${{ needs.build.outputs.packed }}" }
`;

test("a module that calls a reusable pipeline expands to that pipeline's modules, with parameters applied", async (t) => {
  const pipeline = await loaded(t, main);
  assert.deepEqual(
    pipeline.modules.map(({ name, needs }) => `${name} < ${needs.join(' ')}`),
    [
      'first < ',
      'build/pack < first',
      'build/tell < build/pack first',
      'build/clean < build/pack build/tell',
      'plain/pack < ',
      'plain/tell < plain/pack',
      'plain/clean < plain/pack plain/tell',
      'use < build/clean build/pack build/tell',
    ],
  );
  const inner = called(pipeline, 'build/pack');
  assert.deepEqual(inner.files.inputs, [
    { variable: 'SRC', module: 'first', output: 'x' },
    { variable: 'MORE', param: 'build-more' },
  ]);
  assert.equal(pipeline.params['build-more']?.default, 'steps/more.txt');
  assert.deepEqual(inner.env, { LEVEL: '${{ params.level }}' });
  assert.deepEqual(called(pipeline, 'plain/pack').env, { LEVEL: '${{ 9 }}' });
  assert.deepEqual(called(pipeline, 'plain/tell').action, {
    type: 'run',
    command: "echo ${{ '3.10' }}",
  });
  assert.deepEqual(called(pipeline, 'use').files.inputs, [
    { variable: 'F', module: 'build/pack', output: 'gz' },
  ]);
  // A called workflow does not inherit the caller's environment variables.
  assert.deepEqual(called(pipeline, 'use').env, { TOP: '1' });
});

test('skipping a reusable pipeline also skips its cleanup modules', async (t) => {
  const { modules } = await loaded(
    t,
    `modules:
  first: { run: make }
  a: { uses: ./steps/pack.yaml, needs: first, with: { src: film.txt, name: x } }
  b: { uses: ./steps/pack.yaml, needs: first, if: failure(), with: { src: film.txt, name: x } }
`,
  );
  const conditions = new Map(modules.map(({ name, condition }) => [name, condition]));
  assert.equal(conditions.get('a/pack'), null);
  assert.match(conditions.get('a/clean') ?? '', /needs\['a\/pack'\]\.result != 'skipped'/);
  assert.equal(conditions.get('b/pack'), 'failure()');
  assert.match(conditions.get('b/tell') ?? '', /needs\['b\/pack'\]\.result == 'success'/);
});

test('`requires` in a reusable pipeline can use both its parameters and the current item', async (t) => {
  const pipeline = await loaded(
    t,
    'modules: { a: { uses: ./steps/each.yaml, with: { zone: attic } } }',
    {
      'steps/each.yaml': `
params: { zone: {} }
modules:
  b: { foreach: [x, y], run: make, requires: { labels: ["zone=\${{ params.zone }}", "\${{ item }}"] } }`,
    },
  );
  const { modules } = await compileRun(pipeline);
  const source = modules[0]?.foreach?.source;
  assert.ok(source?.type === 'list');
  assert.deepEqual(
    source.requires?.map(({ labels }) => labels),
    [
      ['zone=attic', 'x'],
      ['zone=attic', 'y'],
    ],
  );
});

test('reusable pipelines can be nested, and resolve functions relative to their file', async (t) => {
  const pipeline = await loaded(
    t,
    `modules: { all: { uses: ./steps/all.yaml }, last: { needs: all, run: "echo \${{ needs.all.outputs.n }}" } }`,
    {
      'steps/all.yaml': `
outputs: { n: "\${{ modules.inner.outputs.m }}" }
modules: { inner: { uses: ./deep/one.yaml } }`,
      'steps/deep/one.yaml': `
outputs: { m: "\${{ modules.count.outputs.k }}" }
modules: { count: { uses: ./count.ts } }`,
      'steps/deep/count.ts': 'export default () => ({ k: 1 });',
    },
  );
  assert.deepEqual(called(pipeline, 'all/inner/count').action, {
    type: 'uses',
    file: './steps/deep/count.ts',
    export: 'default',
  });
  const { modules } = await compileRun(pipeline);
  assert.deepEqual(modules[1]?.env, {
    SKEIN_EXPR_1: "${{ needs['all/inner/count'].outputs.k }}",
  });
});

test('a pipeline can be printed as a single file after its reusable pipelines are expanded', async (t) => {
  const { pipelineToJson } = await import('../../../src/pipeline/print/to-json.ts');
  const pipeline = await loaded(t, main);
  const again = await loadPipeline({
    text: JSON.stringify(pipelineToJson(pipeline)),
    file: pipeline.origin.file,
  });
  assert.deepEqual(pipelineToJson(again), pipelineToJson(pipeline));
});

test('reports the location of an invalid call to a reusable pipeline', async (t) => {
  const folder = await folderWith(t, {
    'main.yaml': `modules:
  a: { uses: ./part.yaml, with: { levle: 1, count: 20 }, retry: 3 }
  b: { needs: a, run: "echo \${{ needs.a.outputs.siez }} \${{ needs.a.outcome }}" }
`,
    'part.yaml': `
params: { count: { type: integer, max: 9 }, level: {} }
outputs: { size: "\${{ modules.x.outputs.size }}" }
modules: { x: { run: x } }`,
    'round.yaml': 'modules: { a: { uses: ./back.yaml } }',
    'back.yaml': 'modules: { a: { uses: ./round.yaml } }',
  });
  const said = (name: string): Promise<string> =>
    failure(loadPipeline(path.join(folder, name)), 'PIPELINE_INVALID').then(({ data }) =>
      (data['problems'] as { line: number; message: string; hint: string }[])
        .map(({ line, message, hint }) => `${line} ${message}${hint === '' ? '' : ` (${hint})`}`)
        .join('\n'),
    );
  assert.equal(
    await said('main.yaml'),
    [
      '2 module `a`: `with`: parameter `level` of `./part.yaml` is missing',
      '2 module `a`: `with`: unknown parameter `levle` (did you mean `level`?)',
      '2 module `a`: `with`: parameter `count` must be at most 9 (given: `20`)',
      '2 module `a`: `retry` cannot be set on a module that includes the reusable pipeline `./part.yaml` (set it on the modules of the included pipeline)',
      '3 module `b`: `run`: unknown output of `a` `siez` (did you mean `size`?)',
      '3 module `b`: `run`: `a` is a reusable pipeline, which exposes only `result` and individual outputs (write needs.a.result or needs.a.outputs.NAME)',
    ].join('\n'),
  );
  assert.match(await said('round.yaml'), /cycle: round\.yaml → back\.yaml → round\.yaml/);
});

test('an omitted parameter uses its default value, including in conditions', async (t) => {
  const pipeline = await loaded(t, 'modules: { p: { uses: ./part.yaml } }', {
    'part.yaml': `params: { branch: { default: master }, size: { type: integer, default: 3 } }
modules:
  a: { if: params.branch == 'master' && params.size == 3, run: "echo \${{ params.branch }}" }
  b: { if: params.branch != 'master', run: b }
`,
  });
  const { modules } = await compileRun(pipeline);
  assert.deepEqual(
    modules.map(({ condition }) => condition?.under !== 0),
    [true, false],
  );
});

test('suggests the correct file name when the path of a reusable pipeline is misspelt', async (t) => {
  const folder = await folderWith(t, {
    'main.yaml': 'modules: { a: { uses: ./ci/build.yml } }',
    'ci/build.yaml': 'modules: { a: { run: x } }',
  });
  const { message } = await failure(
    loadPipeline(path.join(folder, 'main.yaml')),
    'PIPELINE_INVALID',
  );
  assert.match(message, /did you mean `\.\/ci\/build\.yaml`\?/);
});
