/** Goal: matrices, conditions and property names mean what they mean in GitHub Actions. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Json, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { CANCELLED } from '../../../src/core/cell/state/conditions.ts';
import { needEnd, neverStarted } from '../../../src/core/cell/state/dependency-results.ts';
import { combinationsOfValue } from '../../../src/core/lib/matrix/combinations.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateCondition } from '../../../src/pipeline/expressions/condition.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { succeeded, TestCell } from '../../core/cell/support/cells.ts';
import { folderWith, load, problemsOf } from '../helpers.ts';

const expanded = (matrix: Json): Json[] =>
  combinationsOfValue({ value: matrix }, 100).map(({ value }) => value);

const gcc = { name: 'gcc', version: 14 };
const tcc = { name: 'tcc', version: 1 };

function submitted({ modules }: RunSpec) {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a');
  const number = cell.submit(modules);
  const claim = (index: number): number => cell.claim(number, index, session);
  return { cell, run: cell.state.runs.get(number)!, claim };
}

test('matrix `exclude` matches nested fields loosely unless there is an exact match', () => {
  const cases: readonly (readonly [list: Json[], excluded: Json, left: Json[]])[] = [
    [[gcc, tcc], { name: 'tcc' }, [gcc]],
    [[gcc, tcc], { NAME: 'TCC', version: '1' }, [gcc]],
    [[gcc, tcc], { name: 'tcc', version: 14 }, [gcc, tcc]],
    [[gcc, 'gcc'], { name: 'gcc' }, ['gcc']],
    [[gcc, { ...tcc, beta: true }], { beta: false }, [{ ...tcc, beta: true }]],
    [[20, 22], '20', [22]],
    [['20', 'lts'], 20, ['lts']],
    [['20', '20.0'], '20.00', ['20', '20.0']],
    [['Linux', 'mac'], 'linux', ['mac']],
    [[true, false], 'true', [true, false]],
    [[['a', 'b'], ['c']], ['a'], [['c']]],
    [[['a'], ['b']], [], [['a'], ['b']]],
    [['O', 'o'], 'o', ['O']],
    [[0, false, ''], false, [0, '']],
  ];
  for (const [v, excluded, left] of cases)
    assert.deepEqual(
      expanded({ v, exclude: [{ v: excluded }] }),
      left.map((value) => ({ v: value })),
      JSON.stringify(excluded),
    );
});

test('matrix `include` extends partially matching combinations without overwriting their values', () => {
  const include = [
    { cc: { name: 'gcc' }, lto: true },
    { cc: { version: 14 }, new: true },
    { cc: { name: 'icc' } },
  ];
  assert.deepEqual(expanded({ cc: [gcc, tcc], include }), [
    { cc: gcc, lto: true, new: true },
    { cc: tcc },
    { cc: { name: 'icc' } },
  ]);
});

test('a matrix from an output uses partial matching', async () => {
  const spec = await compileRun(
    await load(`
modules:
  plan: { run: x }
  build:
    needs: plan
    strategy: { matrix: "\${{ fromJSON(needs.plan.outputs.all) }}" }
    run: x`),
    {},
  );
  const all = JSON.stringify({ cc: [gcc, tcc], exclude: [{ cc: { name: 'tcc' } }] });
  const { cell, run, claim } = submitted(spec);
  cell.result(run.number, 0, claim(0), succeeded({ all }));
  assert.equal(run.expansions.get(1)!.count, 1);
});

test("a module's matrix list is available in `if`, but not in its command", async () => {
  const file = (run: string): string => `
modules:
  plan: { run: x }
  test:
    needs: plan
    if: needs.plan.outputs.list != '[]'
    strategy: { matrix: { dir: "\${{ fromJSON(needs.plan.outputs.list) }}" } }
    run: ${run}`;
  await load(file('x'));
  const [problem] = await problemsOf(file('echo ${{ needs.plan.outputs.list }}'));
  assert.match(problem!.message, /cannot read the whole list/);
});

test('property lookup in expressions is case-insensitive, but prefers an exact match', () => {
  const outputs = { Machine: 'vm', json: '{"Id": 1, "n": 2, "N": 3}' };
  const json = 'fromJSON(needs.a.outputs.json)';
  const env = {
    A: `\${{ needs.a.outputs.machine }} \${{ ${json}.ID }} \${{ ${json}.n }} \${{ ${json}.N }}`,
    B: '${{ item.OS }} ${{ item.index }} [${{ item.INDEX }}]',
  };
  const item = { index: 4, value: { os: 'bsd' } };
  assert.deepEqual(evaluateEnv(env, { params: {}, needs: { a: { outputs } }, item }), {
    A: 'vm 1 2 3',
    B: 'bsd 4 []',
  });
});

test('`--only` selects a matrix combination that contains a map by its name', async () => {
  const pipeline = await load(
    JSON.stringify({ modules: { a: { strategy: { matrix: { cc: [gcc, tcc] } }, run: 'x' } } }),
  );
  const { source } = (await compileRun(pipeline, {}, { only: ['a (tcc)'] })).modules[0]!.foreach!;
  assert.deepEqual(source.type === 'list' && source.values, [{ cc: tcc }]);
});

test('after cancellation, a reusable pipeline runs its cleanup only if it had started', async (context) => {
  const folder = await folderWith(context, {
    'rollout.yaml':
      'modules:\n  lock: { run: x }\n  unlock: { needs: lock, if: always(), run: x }\n',
    'outer.yaml': 'modules:\n  inner: { uses: ./rollout.yaml }\n',
  });
  for (const rollout of [
    '{ needs: build, uses: ./rollout.yaml }',
    '{ needs: build, uses: ./outer.yaml }',
    '{ uses: ./rollout.yaml }',
  ]) {
    const text = `modules:\n  build: { run: x }\n  rollout: ${rollout}\n`;
    const spec = await compileRun(
      await loadPipeline({ text, file: path.join(folder, 'a.yaml') }),
      {},
    );
    const cleansUp = ['building', 'queued', 'locking'].map((stage) => {
      const { cell, run, claim } = submitted(spec);
      const fence = claim(0);
      if (stage !== 'building') cell.result(run.number, 0, fence, succeeded());
      if (stage === 'locking') claim(1);
      cell.apply({ type: 'cancel', run: run.number, reason: '' });
      const lock = { outputs: {}, ...needEnd(run, 1), neverStarted: neverStarted(run, 1) };
      const needs = { [spec.modules[1]!.name]: lock };
      const given = { params: {}, needs, run: { id: '', name: '' } };
      const { under } = runToCompletion((slice) =>
        evaluateCondition(spec.modules[2]!.condition!.text, given, () => [], slice),
      );
      return (under & CANCELLED) !== 0;
    });
    assert.deepEqual(cleansUp, [false, false, true], rollout);
  }
});

test('a cleanup module waits for a cancelled dependency only if it reads outputs', async () => {
  for (const [tidy, waits] of [
    [{ if: 'always()', run: 'echo ${{ needs.a.outputs.id }}' }, true],
    [{ if: 'failure()', run: 'echo ${{ toJSON(needs) }}' }, true],
    [{ if: "cancelled() && needs.a.outputs.id != ''", run: 'x' }, true],
    [{ if: 'always()', foreach: '${{ needs.a.outputs.ids }}', run: 'x' }, true],
    [{ if: 'always()', run: 'echo ${{ needs.a.result }}' }, undefined],
    [{ if: "needs.a.outputs.id != ''", run: 'x' }, undefined],
  ] as const) {
    const text = JSON.stringify({ modules: { a: { run: 'x' }, tidy: { needs: 'a', ...tidy } } });
    const { modules } = await compileRun(await load(text), {});
    assert.equal(modules[1]!.condition!.awaitsStop, waits, text);
  }
});
