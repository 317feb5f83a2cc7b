/** Tests the compilation of `group-by`, and the warnings about stages that have no table. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { requiresOf } from '../../../src/core/cell/spec/lists/foreach-spec.ts';
import { submittedRows } from '../../../src/core/cell/spec/lists/rows.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { planResume } from '../../../src/pipeline/compile/partial-runs/resume-plan.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { folderWith } from '../helpers.ts';

const SHEET = 'lane,Sample\n1,a\n1,b\n2,a\n';
const bySample = { foreach: '${{ params.t }}', 'group-by': 'sample', run: 'x' };

async function compile(
  t: TestContext,
  modules: object,
  sheet = SHEET,
  columns = {},
): Promise<RunSpec & { warnings: string[] }> {
  const params = {
    t: { type: 'table', columns, default: 't.csv' },
    files: { type: 'files', default: '*.csv' },
    column: { default: 'lane' },
  };
  const inner = { params: { t: { type: 'table' }, k: { default: '' } }, modules: { m: bySample } };
  const directory = await folderWith(t, {
    't.csv': sheet,
    'p.json': JSON.stringify({ params, modules }),
    'inner.yaml': JSON.stringify(inner),
  });
  const warnings: string[] = [];
  const options = {
    place: new DryRunUploads(),
    onDoubt: (text: string) => void warnings.push(text),
  };
  const spec = await compileRun(await loadPipeline(join(directory, 'p.json')), {}, options);
  return { ...spec, warnings };
}

test('groups rows that are not adjacent, and requires a built-in tool', async (t) => {
  const spec = await compile(t, { m: bySample });
  assert.deepEqual(submittedRows(spec.modules[0]!), [
    { sample: 'a', lane: ['1', '2'] },
    { sample: 'b', lane: ['1'] },
  ]);
  assert.ok('skein:groups' in requiresOf(spec.modules[0]!)[0]!.tools);
});

test('a resume does not take regrouped rows for new items, even with --reuse', async (t) => {
  const [files, successes] = [new Map(), new Map([['m', new Set([0, 1])]])];
  const then = {
    spec: await compile(t, { m: bySample }),
    files,
    successes,
    finished: new Set(['m']),
  };
  for (const by of [['sample', 'lane'], undefined]) {
    const spec = await compile(t, { m: { ...bySample, 'group-by': by } });
    for (const reuse of [new Set<string>(), new Set(['m'])]) {
      const [verdict] = planResume({ spec, files }, then, { rerun: new Set(), reuse });
      assert.equal(verdict!.change, 'its definition has changed');
    }
  }
});

test('refuses a list wherever it is used like one cell', async (t) => {
  for (const use of [
    { run: 'echo ${{ item.lane }}' },
    { run: 'echo ${{ item[params.column] }}' },
    { if: "item.lane == '1'" },
    { if: "contains('12', item.lane)" },
    { outputs: { a: "${{ format('{0}', item.lane) }}" } },
    { requires: { labels: ['${{ item.lane }}'] } },
    { run: undefined, steps: [{ run: 'x', if: 'item.lane' }] },
  ])
    await assert.rejects(compile(t, { m: { ...bySample, ...use } }), /`item.lane` is a list/);
  await compile(t, {
    m: { ...bySample, if: "contains(item.lane, '1') && item.lane[0] != item.SAMPLE" },
  });
});

test('refuses a missing column, an empty key and a group with too many files', async (t) => {
  const modules = { m: bySample };
  await assert.rejects(compile(t, modules, 'lane,sampel\n1,a\n'), /no column `sample`/);
  const merged = 'sample,lane,kit\na,1,x\n,2,x\nb,1,x\n';
  await assert.rejects(compile(t, modules, merged), /`sample` is empty in data row 2/);
  await compile(t, modules, merged, { sample: { type: 'string', required: false } });
  const large = `sample,reads\n${'a,p.json\n'.repeat(1001)}`;
  await assert.rejects(compile(t, modules, large, { reads: 'file' }), /group `a` has 1,001 files/);
});

test('never takes the text FALSE in a list for true', async (t) => {
  const sheet = 'sample,keep\na,FALSE\nb,TRUE\n';
  for (const condition of ['item.keep[0]', 'contains(item.keep, true)']) {
    const modules = { m: { ...bySample, if: condition } };
    await assert.rejects(compile(t, modules, sheet), /declare it as `boolean`/);
    await compile(t, modules, sheet, { keep: 'boolean' });
  }
});

test('a matrix can include a pipeline that groups a table', async (t) => {
  const each = {
    uses: './inner.yaml',
    strategy: { matrix: { k: ['x', 'y'] } },
    with: { t: '${{ params.t }}', k: '${{ matrix.k }}' },
  };
  const { modules } = await compile(t, { each });
  assert.deepEqual(
    modules.map((module) => submittedRows(module).length),
    [2, 2],
  );
});

test('warns if a second stage over the same list gets the outputs of all items', async (t) => {
  const warningsOf = async (foreach: unknown, use: object): Promise<string> => {
    const first = { foreach, run: 'x', outputs: { o: 'o' } };
    const second = { foreach, needs: 'first', run: 'x', ...use };
    return (await compile(t, { first, second })).warnings.join();
  };
  const takes = { inputs: { IN: '${{ needs.first.outputs.o }}' } };
  for (const list of ['${{ params.files }}', ['a', 'b']]) {
    assert.match(await warningsOf(list, takes), /all items of `first`.*over an output of `first`/);
    assert.equal(await warningsOf(list, {}), '');
    assert.equal(await warningsOf(list, { run: 'x ${{ needs.first.outputs.n[item.index] }}' }), '');
  }
  assert.equal(await warningsOf('${{ params.t }}', takes), '');
});

test('warns if a foreach splits the directories of several items into files', async (t) => {
  for (const [path, isWarned] of [
    ['out', true],
    ['other/', true],
    ['out/**', false],
    ['file', false],
  ] as const) {
    const first = { foreach: ['a', 'b'], run: 'mkdir -p "out"; x file', outputs: { o: path } };
    const second = { needs: 'first', foreach: '${{ needs.first.outputs.o }}', run: 'x' };
    const { warnings } = await compile(t, { first, second });
    assert.equal(warnings.join().includes('not for each directory'), isWarned, path);
  }
});
