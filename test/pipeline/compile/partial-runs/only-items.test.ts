/** Goal: a matrix combination that `--only` selects behaves as it does in a full run. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { moduleTitle } from '../../../../src/core/cell/state/names/item-names.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { pipelineToStore } from '../../../../src/pipeline/compile/partial-runs/only.ts';
import { evaluateCondition } from '../../../../src/pipeline/expressions/condition.ts';
import { evaluateEnv } from '../../../../src/pipeline/expressions/expressions.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import type { Params } from '../../../../src/pipeline/params/spec.ts';
import { decodeSpec, encodeSpec } from '../../../../src/protocol/spec-codec.ts';
import { TestCell } from '../../../core/cell/support/cells.ts';
import { failure, folderWith, load } from '../../helpers.ts';
import { indexOfItem } from '../../../../src/core/cell/spec/lists/foreach-spec.ts';

const text = `
params: { nodes: { default: '[20, 22]' } }
modules:
  build: { run: x }
  lint: { run: x }
  test:
    needs: build
    strategy: { matrix: { os: [linux, darwin], node: "\${{ fromJSON(params.nodes) }}" } }
    requires: { os: "\${{ matrix.os }}" }
    continue-on-error: \${{ matrix.node == 22 }}
    if: item.index != 2
    run: echo "\${{ matrix.os }} \${{ item.index }} $SKEIN_ITEM_INDEX $#"
  report: { needs: test, run: x }
  same: { foreach: [3.10, a, a, ''], run: x }
  left: { needs: build, foreach: "\${{ needs.build.outputs.list }}", run: x }
`;

async function compiled(names: readonly string[], params: Params = {}): Promise<RunSpec> {
  return compileRun(await load(text), params, { only: names });
}

function valuesOf({ modules }: RunSpec): unknown {
  const source = modules.find(({ name }) => name === 'test')?.foreach?.source;
  return source?.type === 'list' ? source.values : undefined;
}

async function refusal(name: string): Promise<string> {
  const { message, data } = await failure(compiled([name]), 'OPTION_INVALID');
  return `${message}; ${JSON.stringify(data)}`;
}

test('selecting one matrix combination keeps its dependencies, requirements and settings', async () => {
  const spec = await compiled(['test (darwin, 22)']);
  assert.deepEqual(
    spec.modules.map(({ name }) => name),
    ['build', 'test'],
  );
  assert.deepEqual(valuesOf(spec), [{ os: 'darwin', node: 22 }]);
  const { requires, continueOnError } = spec.modules[1]!;
  assert.deepEqual([requires.os, continueOnError], [['darwin'], true]);
  assert.deepEqual(await compiled(['test[3]']), spec);
  assert.deepEqual(valuesOf(await compiled(['test (linux, 24)'], { nodes: '[24]' })), [
    { os: 'linux', node: 24 },
  ]);
});

test('selected items keep their order and their index in the full list', async () => {
  const spec = await compiled(['test[2]', 'test (linux, 22)', 'test[1]']);
  const { action, env, condition, excusedItems } = spec.modules[1]!;
  assert.deepEqual(excusedItems, [0]);
  assert.ok(action.type === 'run');
  const values = valuesOf(spec) as Params[];
  const printed = values.map((value, index) =>
    execFileSync('sh', ['-ec', action.command], {
      env: {
        PATH: process.env['PATH'],
        SKEIN_ITEM_INDEX: String(index),
        ...evaluateEnv(env, { params: {}, needs: {}, item: { value, index } }),
      },
      encoding: 'utf8',
    }),
  );
  assert.deepEqual(printed, ['linux 1 1 0\n', 'darwin 2 2 0\n']);
  const { items } = runToCompletion((slice) =>
    evaluateCondition(
      condition!.text,
      { params: {}, needs: {}, run: { id: '', name: '' } },
      () => values.map((value) => ({ type: 'value', value })),
      slice,
    ),
  );
  assert.deepEqual(
    Array.from(items, (under) => under !== 0),
    [true, false],
  );
});

test('`--only` keeps all items of a module that is selected as a whole or is a dependency', async () => {
  for (const other of ['test', 'report'])
    assert.deepEqual(await compiled(['test[1]', other]), await compiled([other]));
});

test('the error for an unknown item lists the valid names', async () => {
  for (const name of ['test (linux, 23)', 'test(linux,22)', 'test[4]'])
    assert.match(
      await refusal(name),
      /`test \(linux, 20\)`, `test \(linux, 22\)`, `test \(darwin, 20\)`/,
    );
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const { modules } = decodeSpec(encodeSpec(await compiled(['same'])));
  const titles = cell.state.runs.get(cell.submit(modules))!.modules.slice(1).map(moduleTitle);
  assert.deepEqual(titles, ['same (3.10)', 'same (a)', 'same (a #2)', 'same[3]']);
  assert.ok((await refusal('same (3.1)')).includes(`\`${titles.join('`, `')}\``));
  assert.match(await refusal('left (a)'), /another module's output.*runs rerun/);
});

test('item selection is not validated until the list parameter has a value', async () => {
  const pipeline = await load(
    text.replace("{ default: '[20, 22]' }", '{}').replace(/ +requires:.*\n/, ''),
  );
  await compileRun(pipeline, {}, { only: ['test (linux, 22)'], isOnlySeen: true });
});

test('`--only` can select items in a reusable pipeline, and an item selection cannot be stored', async (t) => {
  assert.equal(pipelineToStore(await load(text), ['test[1]']), undefined);
  assert.equal(pipelineToStore(await load(text), ['test'])?.modules.length, 2);
  const folder = await folderWith(t, {
    'part.yaml': 'modules: { a: { foreach: [x, y], run: x } }',
    'main.yaml': `
params: { p: { default: '[1]' } }
modules: { use: { uses: ./part.yaml, foreach: "\${{ fromJSON(params.p) }}" } }`,
  });
  const pipeline = await loadPipeline(path.join(folder, 'main.yaml'));
  const { modules } = await compileRun(pipeline, { p: '[7, 8]' }, { only: ['use (8)/a (y)'] });
  assert.deepEqual(
    modules.map(({ name }) => name),
    ['use (8)/a'],
  );
  assert.doesNotThrow(() => pipelineToStore(pipeline, ['use (8)']));
  const { data } = await failure(
    compileRun(pipeline, { p: '[7, 8]' }, { only: ['use (9)'] }),
    'OPTION_INVALID',
  );
  assert.match(JSON.stringify(data), /available modules: `use \(7\)`, `use \(8\)`/);
});

test('selecting a cached item preserves its command and index', async () => {
  const pipeline = await load(`modules:
  plain: { foreach: [a, b], cache: true, run: 'echo \${{ item }}' }
  placed: { foreach: [a, b], cache: true, run: 'echo $SKEIN_ITEM_INDEX' }`);
  const whole = await compileRun(pipeline);
  const some = await compileRun(pipeline, {}, { only: ['plain (b)', 'placed (b)'] });
  assert.deepEqual(some.modules[0]!.action, whole.modules[0]!.action);
  assert.deepEqual(some.modules[1]!.action, whole.modules[1]!.action);
  assert.deepEqual(
    some.modules.map((module) => indexOfItem(module, 0)),
    [1, 1],
  );
});

test('rejects `item.index` if only some of the selected items have an `index` field', async () => {
  const pipeline = await load(
    `modules: { t: { foreach: [{ n: 1 }, { index: 9 }, { n: 3 }], run: 'echo \${{ item.index }}' } }`,
  );
  await compileRun(pipeline, {}, { only: ['t[1]'] });
  const both = compileRun(pipeline, {}, { only: ['t[1]', 't[2]'] });
  assert.match((await failure(both, 'OPTION_INVALID')).message, /only some of the selected items/);
});

test('a warning refers to a selected item by its name in the run', async () => {
  const warnings: string[] = [];
  const onDoubt = (warning: string): void => void warnings.push(warning);
  await compileRun(await load(text), {}, { only: ['test[0]', 'test[3]', 'same[0]'], onDoubt });
  assert.match(
    warnings.join('\n'),
    /^--only: test\[3\] keeps its index, but is named test\[1\].*$/,
  );
});
