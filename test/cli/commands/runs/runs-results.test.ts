/** Tests `runs results` and the parameters of runs, with views that are built from a real cell. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { csv } from '../../../../src/cli/output/csv.ts';
import { paramSummary } from '../../../../src/core/cell/spec/param-text.ts';
import type { Json } from '../../../../src/core/cell/spec/types.ts';
import { answerQuery } from '../../../../src/runtime/client/queries.ts';
import { module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { cids, end, list, over, valueOf } from '../../../core/cell/support/foreach-cells.ts';
import { FakeNode } from '../../../support/fake-node.ts';
import type { RunResults } from '../../../../src/runtime/api.ts';
import { TestBed } from '../../harness.ts';

/** Runs the modules to their end with the given values, and returns a way to call `runs results`. */
async function finished(
  t: TestContext,
  modules: ReturnType<typeof module>[],
  values: Record<number, Record<string, Json>>,
  edit: (results: RunResults) => RunResults = (same) => same,
) {
  const cell = new TestCell();
  const session = cell.open('a');
  const number = cell.submit(modules);
  for (const [index, own] of Object.entries(values))
    end(cell, number, Number(index), session, { ...succeeded(), durationMs: 1500, values: own });
  assert.equal(cell.state.runs.get(number)!.phase, 'succeeded');
  const withResults = async (run: string, _options: unknown, use: (all: RunResults) => unknown) => {
    const results = answerQuery(
      cell.state,
      () => assert.fail('no context is needed'),
      'results',
      run,
    );
    return use(edit(results as unknown as RunResults));
  };
  const bed = new TestBed(t);
  await bed.serve(Object.assign(new FakeNode(), { withResults }));
  return (...args: string[]) => bed.run(['runs', 'results', 'latest', ...args]);
}

test('the `runs results` table has a column for each matrix key, as written in the pipeline', async (t) => {
  const values = [3.1, 3.9, 3.11].map((python, at) => ({ python, depth: at }));
  const written = [{ python: '3.10', depth: 0 }, ...values.slice(1)];
  const matrix = over({ type: 'list', values, written, fields: ['python', 'depth'] });
  const results = await finished(t, [module('setup'), module('train', [0], matrix)], {
    0: { seed: '7' },
    2: { loss: '9', phase: 'late' },
    3: { loss: 'nan' },
    4: { loss: '10' },
  });
  assert.deepEqual(await results('--sort', 'loss', '--reverse'), {
    code: 0,
    stderr: '',
    stdout: [
      'module            python   depth   loss   outputs.phase   phase       seconds',
      'train (3.11, 2)   3.11     2       10     -               succeeded   1.5',
      'train (3.10, 0)   3.10     0       9      late            succeeded   1.5',
      'train (3.9, 1)    3.9      1       nan    -               succeeded   1.5',
      '',
    ].join('\n'),
  });
  assert.equal(
    (await results('setup', '-o', 'csv')).stdout,
    'module,seed,phase,seconds\r\nsetup,7,succeeded,1.5\r\n',
  );
  assert.match((await results('--sort', 'los')).stderr, /no column los; the columns are module, /);
  assert.match(
    (await results('train[1]', '-o', 'csv')).stdout,
    /seconds\r\ntrain\[1\],3.9,.*\r\n$/,
  );
  assert.equal((await results('trian')).code, 2);
});

test("the `runs results` table has key columns for items generated from another module's output", async (t) => {
  const results = await finished(t, [module('plan'), module('try', [0], over(valueOf(0)))], {
    0: { list: '[{"rate":0.1},{"rate":-2}]' },
    2: { note: '=1+1' },
    3: { note: 'a,"b"' },
  });
  assert.deepEqual((await results('-o', 'csv')).stdout.split('\r\n'), [
    'module,rate,note,phase,seconds',
    "try[0],0.1,'=1+1,succeeded,1.5",
    'try[1],-2,"a,""b""",succeeded,1.5',
    '',
  ]);
});

test('`runs results` reports how many rows lost their output values', async (t) => {
  const modules = [module('wide', [], over(list(1, 2)))];
  const results = await finished(t, modules, { 1: {}, 2: { a: 1 } }, (all) => ({
    ...all,
    rows: all.rows.map((row, at) => ({ ...row, valuesDropped: at === 0 })),
  }));
  const { code, stderr } = await results('-o', 'csv');
  assert.equal(code, 1);
  assert.match(stderr, /^The values of 1 of 2 rows are missing/);
});

test('CSV output escapes spreadsheet formulas for any separator', () => {
  const texts = ['=A1', '+x', '-x', '@x', ' =A1', '\t=A1', 'a;=A1', 'a\n@x', 'a;"=A1', '-1+1'];
  for (const cell of csv([texts]).split(/[,;\t\r\n]/)) assert.doesNotMatch(cell, /^[ "]*[=+\-@]/);
  assert.equal(csv([['-1.5e-3', '+2', 'a-b']]), '-1.5e-3,+2,a-b\r\n');
});

test('summarises run parameters concisely and preserves number formats', () => {
  const tree = { kind: 'tree', cid: cids[0]!, name: '', size: 9, count: 3 };
  const origin = { file: 'p.yaml', bundle: 'b', written: { python: '3.10' } };
  assert.equal(
    paramSummary({ params: { python: 3.1, in: tree, 'source/': tree, tags: ['a'] }, origin }),
    'in=(3 files), python=3.10, tags=["a"]',
  );
  const long = 'x'.repeat(10_000);
  assert.match(paramSummary({ params: { a: long, b: 'seen' } }), /^a=x{59}…, b=seen$/);
  assert.equal(paramSummary({ params: { a: long, b: long, c: long, d: long } }).length, 200);
});
