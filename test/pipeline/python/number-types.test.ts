/** Goal: Python gets the types of YAML's core schema, and no result is reused for another type. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { NUMBER_TYPES_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { warningIn } from '../../../src/core/cell/spec/sentences.ts';
import type { Json, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { itemKeysOf } from '../../../src/core/cell/state/foreach.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { RunId } from '../../../src/core/lib/ids.ts';
import { parseSpelled } from '../../../src/core/lib/spelled-numbers.ts';
import { typedJson, typesOf } from '../../../src/core/lib/value-types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { planResume } from '../../../src/pipeline/compile/partial-runs/resume-plan.ts';
import { evaluateOverParams } from '../../../src/pipeline/expressions/expressions.ts';
import { assignItemOf } from '../../../src/runtime/leader/claims/assigner.ts';
import { executionOf } from '../../../src/runtime/worker/execution.ts';
import { Bed } from '../../core/cell/support/cache-bed.ts';
import { copyOf, goOn, handOver } from '../../core/cell/support/halves.ts';
import { folderWith, load } from '../helpers.ts';
import { withOrigin } from '../../../src/pipeline/compile/origin.ts';
import { usePath } from '../../executor/drivers/python/support.ts';
import { shownValues } from '../../../src/core/lib/values/shown-values.ts';
import { OlderCell } from '../../upgrade/state/older-cell.ts';

const USES = 'uses: "./f.py#f", cache: true';
const over = (list: string): string => `modules: { m: { ${USES}, foreach: ${list} } }`;
const withParam = (spec: string): string => `params: { x: ${spec} }\nmodules: { m: { ${USES} } }`;

async function compiler(t: TestContext) {
  // Without Python, the compiler skips its slow syntax check.
  usePath(t, '');
  const file = path.join(await folderWith(t, { 'f.py': 'def f(ctx): pass' }), 'pipeline.yaml');
  return async (text: string, params: Record<string, Json> = {}): Promise<RunSpec> => {
    const pipeline = await load(text, file);
    return withOrigin(await compileRun(pipeline, params), pipeline, params, undefined);
  };
}

/** Runs a spec on the bed's node, whatever tools it has. Returns the executed modules. */
function run(bed: Bed, spec: RunSpec, execute?: Parameters<Bed['run']>[2]): string[] {
  const modules = spec.modules.map((each) => ({
    ...each,
    requires: { ...each.requires, tools: {} },
  }));
  return bed.run(modules, { ...spec, modules }, execute);
}

/** Level 5 had no types of numbers. */
function asCompiledAt(level: number, spec: RunSpec): RunSpec {
  if (level > 5) return spec;
  const { keepsTypes: _keepsTypes, typedParams: _typedParams, ...rest } = spec;
  const modules = spec.modules.map((module) => {
    if (module.foreach?.source.type !== 'list') return module;
    const { types: _types, ...source } = module.foreach.source;
    return { ...module, foreach: { ...module.foreach, source } };
  });
  return { ...rest, modules };
}

/** Returns the parameters and the item of each execution as JSON, or what it warns about. */
function received(spec: RunSpec, values: Record<string, Json> = {}): string[] {
  const bed = new Bed();
  const texts: string[] = [];
  run(bed, spec, (module) => {
    const claim = assignItemOf(bed.cell.state, module, module.fence);
    const { params, item, types, untyped } = executionOf(claim, '' as RunId, spec);
    texts.push(
      untyped ?? (item ? typedJson(item.value, types!.item) : typedJson(params, types!.params)),
    );
    return { values };
  });
  return texts;
}

test('numbers in items and parameters are typed according to the YAML core schema [full]', async (t) => {
  const compile = await compiler(t);
  for (const [written, json] of [
    ['1', '1'],
    ['1.', '1.0'],
    ['+1e3', '1000.0'],
    ['-0.0', '-0.0'],
    ['3.10', '3.1'],
    ['010', '10'],
    ['0x1E', '30'],
    ['0xFFFFFFFFFFFFFFFF', '18446744073709551615'],
    ['-09007199254740993', '-9007199254740993'],
  ] as const) {
    const matrix = `modules: { m: { ${USES}, strategy: { matrix: { z: [[${written}]], a: ["${written}"] } } } }`;
    assert.deepEqual(received(await compile(matrix)), [`{"z":[${json}],"a":"${written}"}`]);
    for (const spec of [
      await compile(withParam(`{ type: number, default: ${written} }`)),
      await compile(withParam('{ type: number }'), { x: written }),
    ])
      assert.deepEqual(received(spec), [`{"x":${json}}`]);
  }
  for (const [param, json] of [
    ['{ type: integer, default: 1.0 }', '1'],
    ['{ type: integer, min: 0, default: 9007199254740993 }', '9007199254740993'],
  ] as const)
    assert.deepEqual(received(await compile(withParam(param))), [`{"x":${json}}`]);
  const list = ['1.0', '9007199254740993', '"9007199254740993"'];
  const fromParam = `params: { x: {} }\n${over('"${{ fromJSON(params.x) }}"')}`;
  assert.deepEqual(received(await compile(fromParam, { x: `[${list.join()}]` })), list);
});

test('number types require their built-in tool', async (t) => {
  const compile = await compiler(t);
  const needsTool = ({ modules }: RunSpec): boolean =>
    NUMBER_TYPES_TOOL in modules[0]!.requires.tools;
  assert.ok(!needsTool(await compile(over('[{ z: 0.5, a: 1 }]'))));
  for (const text of [over('[1.0]'), withParam('{ type: number, default: 1.0 }')])
    assert.ok(needsTool(await compile(text)));
});

test("a cached or resumed result is not reused if a number's type has changed", async (t) => {
  const compile = await compiler(t);
  const param = (text: string): Promise<RunSpec> =>
    compile(withParam('{ type: number }'), { x: text });
  const [float, items, half] = [
    await param('1.0'),
    await compile(over('[1.0]')),
    await param('0.5'),
  ];
  for (const [level, earlier, later, isReused] of [
    [6, float, await param('1.00'), true],
    [6, await param('1'), float, false],
    [
      6,
      await compile(over('["9007199254740993"]')),
      await compile(over('[9007199254740993]')),
      false,
    ],
    [5, half, half, true],
    [5, float, float, false],
    [5, items, items, false],
  ] as const) {
    const cell = new OlderCell(level);
    const bed = new Bed(cell);
    const spec = asCompiledAt(level, earlier);
    run(bed, spec);
    cell.upgrade();
    assert.equal(run(bed, later).length === 0, isReused);
    const [verdict] = planResume(
      { spec: later, files: new Map() },
      { spec, files: new Map(), successes: new Map([['m', new Set([0])]]), finished: new Set() },
      { rerun: new Set(), reuse: new Set() },
    );
    assert.equal(verdict!.change === '' && verdict!.items?.reused !== 0, isReused);
  }
});

test('number types survive snapshots and merges', async (t) => {
  const compile = await compiler(t);
  const spec = await compile(`
params: { x: { type: number, default: 1.0 } }
modules:
  a: { ${USES} }
  b: { ${USES}, needs: a, foreach: "\${{ needs.a.outputs.list }}" }
  c: { ${USES}, needs: [a, b], foreach: [2.0] }`);
  const bed = new Bed();
  const target = copyOf(bed.cell);
  goOn(target, ['a'], { agreed: target.index });
  let saved = bed.cell;
  const executed = run(bed, spec, () => {
    saved = copyOf(bed.cell);
    return { values: { list: [1, 1], '#types:list': [0, 1] } };
  });
  assert.deepEqual(executed, ['a', 'b[0]', 'b[1]', 'c[0]']);
  assert.match(warningIn(bed.cell.module(bed.last, 0).note)!, /upgrade Skein on/);
  handOver(saved.state, target);
  for (const { state } of [saved, target]) {
    const [record] = [...state.runs.values()] as [RunRecord];
    assert.deepEqual(record.spec.typedParams, { x: '1.0' });
    assert.deepEqual(record.spec.modules[2]!.foreach, spec.modules[2]!.foreach);
    assert.equal(shownValues(record.modules[0]!.outcome!.values).valuesJson, '{"list":[1,1.0]}');
    const keys = itemKeysOf(record, spec.modules[1]!, { type: 'value', module: 0, output: 'list' });
    assert.equal(new Set(keys).size, 2);
  }
});

test('a matrix passes 1.0 and 1 to a function as distinct values, whether literal or computed [full]', async (t) => {
  const compile = await compiler(t);
  const module = (matrix: string, keys = USES): string =>
    `m: { ${keys}, strategy: { matrix: ${matrix} } }`;
  for (const [matrix, expected] of [
    ['{"x":[1,1.0]}', '{"x":1} {"x":1.0}'],
    ['{"x":[1,1.0],"exclude":[{"x":1}]}', '{"x":1.0}'],
    ['{"x":[2,1.0],"exclude":[{"x":1}]}', '{"x":2}'],
    ['{"x":[1,1.0],"include":[{"x":1.0,"y":2}]}', '{"x":1} {"x":1.0,"y":2}'],
    ['{"x":[1.0],"include":[{"x":1,"y":2}]}', '{"x":1.0,"y":2}'],
    ['{"x":[1],"include":[{"x":1.0}]}', '{"x":1} {"x":1.0}'],
  ] as const) {
    const given = `params: { x: {} }\nmodules: { ${module('"${{ fromJSON(params.x) }}"')} }`;
    for (const spec of [
      await compile(`modules: { ${module(matrix)} }`),
      await compile(given, { x: matrix }),
    ])
      assert.equal(received(spec).join(' '), expected);
    const reader = module('"${{ needs.a.outputs.x }}"', `${USES}, needs: a`);
    const computed = await compile(`modules: { a: { ${USES} }, ${reader} }`);
    const spelled = parseSpelled(matrix);
    assert.equal(received(computed, { x: matrix }).slice(1).join(' '), expected);
    const returned = { x: spelled.value, '#types:x': typesOf(spelled) };
    assert.equal(received(computed, returned).slice(1).join(' '), expected);
  }
  const command = module('{ x: [1, 1.0], exclude: [{ x: 1 }] }', 'run: echo');
  await assert.rejects(compile(`modules: { ${command} }`), /has no combinations/);
});

test('warns whenever a run reuses an integer that an older version stored', async (t) => {
  const compile = await compiler(t);
  const spec = await compile(`modules: { m: { ${USES} } }`);
  for (const [level, x, warns] of [
    [5, 1, true],
    [5, 0.5, false],
    [6, 1, false],
  ] as const) {
    const cell = new OlderCell(level);
    const bed = new Bed(cell);
    run(bed, asCompiledAt(level, spec), () => ({ values: { x: [x] } }));
    cell.upgrade();
    for (let round = 0; round < 2; round++) {
      assert.deepEqual(run(bed, spec), []);
      assert.equal(warningIn(bed.cell.module(bed.last, 0).note) !== undefined, warns);
    }
  }
});

test('an expression compares large integers exactly, and other strings as text', () => {
  const params = {
    x: '9007199254740993',
    y: '12345678901234567000',
    list: '[9007199254740993]',
    rounded: 2 ** 53,
  };
  for (const text of [
    'params.x == 9007199254740993',
    'params.x != 9007199254740992',
    '(9007199254740992) < params.x',
    '(params.x > 1) == (params.x < 1e16)',
    'params.x < params.y',
    'params.y == fromJSON(params.y)',
    "fromJSON(params.x) > '95'",
    "fromJSON('9007199254740992') != 9007199254740993",
    'contains(fromJSON(params.list), 9007199254740993)',
    '!contains(fromJSON(params.list), 9007199254740992)',
    'contains(params.list, 9007199254740993)',
    'params.rounded == params.x',
    "'20240101120000123' < '20250101'",
    "params.x != '09007199254740993'",
  ])
    assert.equal(evaluateOverParams(text, params).value, true, text);
});
