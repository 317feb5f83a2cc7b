/**
 * Goal: a matrix has the same combinations as in GitHub Actions, and each can have its own
 * requirements.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { moduleTitle } from '../../../src/core/cell/state/names/item-names.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Json } from '../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { decodeSpec, encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { succeeded, TestCell } from '../../core/cell/support/cells.ts';
import { failure, load } from '../helpers.ts';

async function itemsOf(
  matrix: unknown,
  params: Readonly<Record<string, Json>> = {},
): Promise<readonly Json[]> {
  const pipeline = {
    params: { list: { default: '[]' } },
    modules: { a: { strategy: { matrix }, run: 'echo' } },
  };
  const { modules } = await compileRun(await load(JSON.stringify(pipeline)), params);
  const source = modules[0]?.foreach?.source;
  assert.ok(source?.type === 'list');
  return source.written ?? source.values;
}

test('`include` extends compatible matrix combinations or adds a new combination', async () => {
  // This is the example from GitHub's documentation.
  const items = await itemsOf({
    fruit: ['apple', 'pear'],
    animal: ['cat', 'dog'],
    include: [
      { color: 'green' },
      { color: 'pink', animal: 'cat' },
      { fruit: 'apple', shape: 'circle' },
      { fruit: 'banana' },
      { fruit: 'banana', animal: 'cat' },
    ],
  });
  assert.deepEqual(items, [
    { fruit: 'apple', animal: 'cat', color: 'pink', shape: 'circle' },
    { fruit: 'apple', animal: 'dog', color: 'green', shape: 'circle' },
    { fruit: 'pear', animal: 'cat', color: 'pink' },
    { fruit: 'pear', animal: 'dog', color: 'green' },
    { fruit: 'banana' },
    { fruit: 'banana', animal: 'cat' },
  ]);
});

test('`exclude` removes matching combinations, and matrix lists can come from parameters', async () => {
  const matrix = {
    os: ['linux', 'darwin'],
    node: '${{ fromJSON(params.list) }}',
    exclude: [{ os: 'darwin', node: 20 }],
  };
  assert.deepEqual(await itemsOf(matrix, { list: '[20, 22.10]' }), [
    { os: 'linux', node: 20 },
    { os: 'linux', node: '22.10' },
    { os: 'darwin', node: '22.10' },
  ]);
  const tooMany = { a: Array.from({ length: 200 }, (_, i) => i) };
  await failure(itemsOf({ ...tooMany, b: tooMany.a }), 'PIPELINE_INVALID');
});

test('expressions and `requires` can read matrix values', async () => {
  const { modules } = await compileRun(
    await load(`
modules:
  test:
    strategy: { matrix: { os: [linux, darwin], py: [3.9, 3.10] }, fail-fast: false, max-parallel: 2 }
    requires: { os: "\${{ matrix.os }}", tools: { python3: ">=\${{ matrix.py }}" }, cpu: "\${{ matrix.py == 3.9 && 2 || 1 }}" }
    if: matrix.os != 'x'
    run: echo \${{ matrix.py }}`),
  );
  const [module] = modules;
  assert.deepEqual(module?.env, { SKEIN_EXPR_1: '${{ item.py }}' });
  assert.equal(module.condition?.text, "item.os != 'x'");
  assert.ok(module.foreach?.source.type === 'list');
  assert.deepEqual([module.foreach.failFast, module.foreach.parallelMax], [false, 2]);
  assert.deepEqual(
    module.foreach.source.requires?.map(({ os, tools, cpu }) => [...os, tools['python3'], cpu]),
    [
      ['linux', '>=3.9', 2],
      ['linux', '>=3.10', 1],
      ['darwin', '>=3.9', 2],
      ['darwin', '>=3.10', 1],
    ],
  );
});

test('a matrix can iterate directly over a list that another module outputs', async () => {
  const { modules } = await compileRun(
    await load(`
modules:
  list: { run: x }
  each:
    needs: list
    strategy: { matrix: { shard: "\${{ fromJSON(needs.list.outputs.shards) }}" } }
    run: echo \${{ matrix.shard }}`),
  );
  assert.deepEqual(modules[1]?.foreach?.source, {
    type: 'value',
    module: 0,
    output: 'shards',
    noted: true,
  });
  assert.deepEqual(modules[1].env, { SKEIN_EXPR_1: '${{ item }}' });
});

test("a matrix combination's name keeps its key order after being stored in the log", async () => {
  const matrix = { python: ['3.10'], database: ['sqlite'], include: [{ x: 'more' }] };
  const pipeline = { modules: { test: { strategy: { matrix }, run: 'echo' } } };
  const { modules } = decodeSpec(
    encodeSpec(await compileRun(await load(JSON.stringify(pipeline)))),
  );
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  assert.equal(moduleTitle(cell.module(cell.submit(modules), 1)), 'test (3.10, sqlite, more)');
});

test("a whole matrix can come from a parameter or a module's output", async () => {
  const whole =
    '{"python": [3.10, 3.13], "db": ["a", "b"], "exclude": [{"python": 3.13, "db": "a"}]}';
  const items = await itemsOf('${{ fromJSON(params.list) }}', { list: whole });
  assert.deepEqual(items, [
    { python: '3.10', db: 'a' },
    { python: '3.10', db: 'b' },
    { python: 3.13, db: 'b' },
  ]);
  const strategy = { matrix: '${{ fromJSON(needs.plan.outputs.matrix) }}' };
  const pipeline = {
    modules: {
      plan: { run: 'x' },
      test: { needs: 'plan', strategy, run: 'echo ${{ matrix.db }}' },
    },
  };
  const { modules } = await compileRun(await load(JSON.stringify(pipeline)));
  const made = (matrix: Json): string[] => {
    const cell = new TestCell();
    cell.apply({ type: 'level', level: LEVEL });
    const run = cell.submit(modules);
    cell.result(run, 0, cell.claim(run, 0, cell.open('a')), succeeded({ matrix }));
    const [, test, ...rest] = cell.state.runs.get(run)!.modules;
    return rest.length === 0 ? [test!.outcome?.error?.message ?? ''] : rest.map(moduleTitle);
  };
  assert.deepEqual(made(whole), ['test (3.10, a)', 'test (3.10, b)', 'test (3.13, b)']);
  assert.deepEqual(made('[{"db": "a"}]'), ['test (a)']);
  assert.deepEqual(made({ include: [{ db: 'b' }] }), ['test (b)']);
  assert.deepEqual(made('{"db": "a"}'), ['the matrix in output matrix of plan has no list for db']);
  assert.match(made('db=a')[0]!, /not JSON/);
});

test('a pipeline can be inspected even if a matrix parameter is missing', async () => {
  const pipeline = await load(`
params: { systems: {} }
modules:
  test:
    strategy: { matrix: { os: "\${{ fromJSON(params.systems) }}" } }
    requires: { os: "\${{ matrix.os }}" }
    run: x`);
  await compileRun(pipeline, {}, { isOnlySeen: true });
  await failure(
    compileRun(pipeline, { systems: '["plan9"]' }, { isOnlySeen: true }),
    'PIPELINE_INVALID',
  );
});

test('fail-fast and max-parallel in `strategy` override the module-level settings', async () => {
  const settingsWith = async (inside: object): Promise<unknown[]> => {
    const strategy = { matrix: { n: [1, 2] }, ...inside };
    const a = { strategy, 'fail-fast': false, 'max-parallel': 1, run: 'echo' };
    const { modules } = await compileRun(await load(JSON.stringify({ modules: { a } })));
    return [modules[0]?.foreach?.failFast, modules[0]?.foreach?.parallelMax];
  };
  assert.deepEqual(await settingsWith({}), [false, 1]);
  assert.deepEqual(await settingsWith({ 'fail-fast': true, 'max-parallel': 2 }), [true, 2]);
});

test('rejects an expression in `requires` if the module has no item list', async () => {
  const text = (extra: string, requires: string): string =>
    `params: { on: { type: string, default: gpu } }\nmodules: { a: { run: x, ${extra}requires: { ${requires} } } }`;
  const labels = 'labels: ["${{ params.on }}"]';
  for (const requires of [labels, 'os: "${{ params.on }}"', 'cpu: "${{ params.on }}"'])
    await assert.rejects(
      load(text('', requires)),
      /cannot contain an expression here[^]*`foreach`/,
    );
  await compileRun(await load(text('foreach: [1], ', labels)));
});
