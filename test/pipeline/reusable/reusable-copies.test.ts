/**
 * Goal: a reusable pipeline with a list is expanded once for each item, with that item's values.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Json, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { loadPipeline, expandReusableForParams } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';
import { failure, folderWith } from '../helpers.ts';

const ship = `
params: { zone: {}, count: { type: integer, default: 1, max: 9 }, notes: { type: file, required: false } }
outputs: { url: "\${{ modules.push.outputs.url }}", log: "\${{ modules.push.outputs.log }}" }
modules:
  push: { inputs: { NOTES: "\${{ params.notes }}" }, run: "push \${{ params.zone }} \${{ params.count }}", outputs: { log: log } }
  undo: { needs: push, if: failure(), run: undo }
`;

async function compiled(
  context: TestContext,
  modules: string,
  { given = {}, params = '{}', only = [] as string[], files = {} } = {},
): Promise<RunSpec> {
  const folder = await folderWith(context, {
    'main.yaml': `params: ${params}\nmodules:\n${modules}`,
    'ship.yaml': ship,
    ...files,
  });
  const pipeline = await loadPipeline(path.join(folder, 'main.yaml'));
  return compileRun(pipeline, given, { isOnlySeen: true, only });
}

const needsOf = ({ modules }: RunSpec): string[] =>
  modules.map(({ name, needs, after = [] }) => {
    const named = (positions: readonly number[]): string =>
      positions.map((at) => modules[at]!.name).join(', ');
    return `${name} < ${named(needs.filter((need) => !after.includes(need)))}${after.length === 0 ? '' : ` after ${named(after)}`}`;
  });

const called = ({ modules }: RunSpec, name: string): RunSpec['modules'][number] =>
  modules.find((module) => module.name === name)!;

test('a reusable pipeline is instantiated for each matrix combination, and respects max-parallel', async (t) => {
  const spec = await compiled(
    t,
    `  ship:
    uses: ./ship.yaml
    strategy: { matrix: { zone: [eu, us, 3.10], size: [2] }, max-parallel: 2 }
    if: matrix.zone != 'us'
    with: { zone: "z-\${{ matrix.zone }}", count: "\${{ matrix.size }}" }
  tell: { needs: ship, inputs: { LOGS: "\${{ needs.ship.outputs.log }}" }, run: 'echo \${{ needs.ship.outputs.url }}' }
`,
  );
  assert.deepEqual(needsOf(spec), [
    'ship (eu, 2)/push < ',
    'ship (eu, 2)/undo < ship (eu, 2)/push',
    'ship (us, 2)/push < ',
    'ship (us, 2)/undo < ship (us, 2)/push',
    'ship (3.10, 2)/push <  after ship (eu, 2)/undo',
    'ship (3.10, 2)/undo < ship (3.10, 2)/push',
    'tell < ship (eu, 2)/undo, ship (us, 2)/undo, ship (3.10, 2)/undo, ship (eu, 2)/push, ship (us, 2)/push, ship (3.10, 2)/push',
  ]);
  assert.deepEqual(called(spec, 'ship (3.10, 2)/push').env, {
    NOTES: '',
    SKEIN_EXPR_1: "${{ 'z-3.10' }}",
    SKEIN_EXPR_2: '${{ 2 }}',
  });
  assert.deepEqual(
    spec.modules.map(({ together }) => together),
    [...Array.from({ length: 6 }, () => ['ship']), undefined],
  );
  const { condition } = called(spec, 'ship (us, 2)/push');
  assert.deepEqual([condition?.under, condition?.written], [0, "matrix.zone != 'us'"]);
  const tell = called(spec, 'tell');
  assert.deepEqual(
    tell.files?.inputs.map((input) => 'module' in input && [input.variable, input.module]),
    [
      ['LOGS', 0],
      ['LOGS', 2],
      ['LOGS', 4],
    ],
  );
});

test('a reusable pipeline is instantiated for each value of a list parameter, even when nested', async (t) => {
  const modules = `  all: { uses: ./all.yaml, with: { zones: "\${{ params.where }}" } }\n`;
  const files = {
    'all.yaml': `
params: { zones: { default: '["none"]' } }
modules: { ship: { uses: ./ship.yaml, foreach: "\${{ fromJSON(params.zones) }}", fail-fast: false, with: { zone: "\${{ item }}" } } }`,
  };
  const names = async (given: Readonly<Record<string, Json>>): Promise<string[]> => {
    const options = { files, given, params: '{ where: { default: "[1]" } }' };
    const { modules: made } = await compiled(t, modules, options);
    return made.map(({ name }) => name).filter((name) => name.endsWith('push'));
  };
  assert.deepEqual(await names({}), ['all/ship (1)/push']);
  assert.deepEqual(await names({ where: '["a b", "(x)", "a b", {"c": [1]}]' }), [
    'all/ship (a b)/push',
    'all/ship (x)/push',
    'all/ship (a b #2)/push',
    'all/ship (1)/push',
  ]);
  const wrong = compiled(t, modules, {
    files,
    given: { where: 'eu' },
    params: '{ where: { default: "[1]" } }',
  });
  assert.match((await failure(wrong, 'PIPELINE_INVALID')).message, /not JSON: eu/);
});

test('a reusable pipeline with an empty item list becomes a placeholder that preserves dependency order', async (t) => {
  const modules = `  build: { run: make }
  lint: { run: lint }
  check: { needs: build, after: lint, uses: ./ship.yaml, foreach: "\${{ fromJSON(params.zones) }}", with: { zone: "\${{ item }}" }, if: "item != 'us'" }
  publish: { needs: check, effectful: true, run: "publish \${{ needs.check.result }} \${{ needs.check.outputs.url }}" }
  notify: { after: check, run: notify }
`;
  const options = { params: '{ zones: { default: "[1]" } }', given: { zones: '[]' } };
  const spec = await compiled(t, modules, options);
  assert.deepEqual(needsOf(spec), [
    'build < ',
    'lint < ',
    'check < build after lint',
    'publish < check',
    'notify <  after check',
  ]);
  assert.deepEqual(called(spec, 'check').foreach?.source, { type: 'list', values: [] });
  assert.deepEqual(called(spec, 'publish').env, {
    SKEIN_EXPR_1: '${{ needs.check.result }}',
    SKEIN_EXPR_2: "${{ fromJSON('[]') }}",
  });
  const files = {
    'all.yaml': `params: { zones: {} }\nmodules:\n${modules}`,
  };
  const nested = `  first: { run: x }
  all: { needs: first, uses: ./all.yaml, with: { zones: "[]" } }
  last: { needs: all, run: x }
`;
  assert.deepEqual(needsOf(await compiled(t, nested, { files })), [
    'first < ',
    'all/build < first',
    'all/lint < first',
    'all/check < all/build after all/lint',
    'all/publish < all/check',
    'all/notify < first after all/check',
    'last < all/publish, all/notify',
  ]);
});

test('instances of a reusable pipeline can be selected individually or all together', async (t) => {
  const modules = `  ship: { uses: ./ship.yaml, foreach: [eu, us], with: { zone: "\${{ item }}" } }\n  other: { run: x }\n`;
  const all = await compiled(t, modules, { only: ['ship'] });
  assert.equal(all.modules.length, 4);
  const one = await compiled(t, modules, { only: ['ship (us)'] });
  assert.deepEqual(needsOf(one), ['ship (us)/push < ', 'ship (us)/undo < ship (us)/push']);
});

test('expanded instances of a reusable pipeline can be printed as a pipeline file', async (t) => {
  const folder = await folderWith(t, {
    'main.yaml': `modules:
  ship: { uses: ./ship.yaml, foreach: [eu, us], max-parallel: 1, with: { zone: "\${{ item }}" } }
  tell: { needs: ship, inputs: { LOGS: "\${{ needs.ship.outputs.log }}" }, run: ls }`,
    'ship.yaml': ship,
  });
  const pipeline = await loadPipeline(path.join(folder, 'main.yaml'));
  const text = JSON.stringify(pipelineToJson(pipeline));
  const again = await loadPipeline({ text, file: pipeline.origin.file });
  assert.deepEqual(pipelineToJson(again), JSON.parse(text));
});

test('generates a unique, parseable name for each instance of a reusable pipeline', async (t) => {
  const items = [
    '../web',
    '../api',
    `it's`,
    '"',
    '}}',
    '${{ 1',
    '1..5',
    '( )',
    '`',
    'a #9',
    'x',
    'x',
    'x #13',
    'x #11',
    'x',
    '/',
    'a/',
    '#b: c',
    'é\u202e',
    '__proto__',
    'l'.repeat(300),
    `${'l'.repeat(300)}2`,
    { a: ['..', null] },
  ];
  const folder = await folderWith(t, {
    'main.yaml': `params: { list: {} }
modules:
  ${'d'.repeat(90)}: { uses: ./ship.yaml, foreach: "\${{ fromJSON(params.list) }}", with: { zone: "\${{ item.index }}" } }
  tell: { needs: ${'d'.repeat(90)}, inputs: { LOGS: "\${{ needs.${'d'.repeat(90)}.outputs.log }}" }, run: ls }`,
    'ship.yaml': ship,
  });
  const pipeline = await loadPipeline(path.join(folder, 'main.yaml'));
  const settled = expandReusableForParams(pipeline, { list: JSON.stringify(items) }, {});
  const names = settled.modules.map(({ name }) => name);
  assert.equal(new Set(names).size, 2 * items.length + 1);
  assert.deepEqual(
    names.filter((name) => name.length > 128),
    [],
  );
  assert.equal(names[0], `${'d'.repeat(90)} (../web)/push`);
  const text = JSON.stringify(pipelineToJson(settled));
  const again = await loadPipeline({ text, file: pipeline.origin.file });
  assert.deepEqual(pipelineToJson(again), JSON.parse(text));
});

test("rejects a reusable pipeline's item list if it is invalid or not known at submission", async (t) => {
  const said = async (modules: string): Promise<string> => {
    const error = await failure(compiled(t, modules), 'PIPELINE_INVALID');
    const problems = error.data['problems'] as { message: string; hint: string }[];
    return problems.map(({ message, hint }) => `${message} | ${hint}`).join('\n');
  };
  assert.equal(
    await said(
      `  a: { run: a }\n  ship: { needs: a, uses: ./ship.yaml, foreach: "\${{ needs.a.outputs.x }}", with: { zone: x } }\n`,
    ),
    "module `ship`: `./ship.yaml` cannot be included once for each item of another module's output | reusable pipelines are expanded at submission; build the list from parameters, or set `foreach` on the modules in that file",
  );
  assert.equal(
    await said(
      `  ship: { uses: ./ship.yaml, foreach: [3, 30], with: { zone: x, count: "\${{ item }}" } }\n`,
    ),
    'module `ship (30)`: `with`: parameter `count` must be at most 9 (given: `30`) | ',
  );
  const long = 's'.repeat(124);
  assert.equal(
    await said(`  ${long}: { uses: ./ship.yaml, with: { zone: x } }\n`),
    `module \`${'s'.repeat(59)}…\`: including \`./ship.yaml\` creates a module name of 129 characters: \`…${'s'.repeat(35)}/push\` | give the modules shorter names`,
  );
});

test('the results of hundreds of reusable pipeline instances are combined into one', async (t) => {
  const zones = JSON.stringify(Array.from({ length: 300 }, (_, at) => `zone-${at}`));
  const spec = await compiled(
    t,
    `  ship: { uses: ./ship.yaml, foreach: ${zones}, with: { zone: "\${{ item }}" } }
  tell: { needs: ship, if: "needs.ship.result == 'failure'", run: "echo \${{ needs.ship.result }}" }\n`,
  );
  const tell = called(spec, 'tell');
  assert.equal(tell.needs.length, 600);
  assert.equal(tell.condition?.text, `needs['ship/*'].result == 'failure'`);
  const resultAfter = (...results: string[]): string | undefined => {
    const needs = results.map((result, at) => [`ship (zone-${at})/push`, { outputs: {}, result }]);
    const others = { ship2: { outputs: {}, result: 'failure' } };
    return evaluateEnv(tell.env, {
      params: {},
      needs: { ...others, ...Object.fromEntries(needs) },
    })['SKEIN_EXPR_1'];
  };
  assert.equal(resultAfter('success', 'skipped'), 'success');
  assert.equal(resultAfter('success', 'cancelled', 'failure'), 'failure');
  assert.equal(resultAfter('skipped'), 'skipped');
});
