import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { specParts } from '../../../src/core/cell/cache/parts.ts';
import { withoutConversions } from '../../../src/core/cell/spec/lists/cell-conversions.ts';
import { filesOfRow, submittedRows } from '../../../src/core/cell/spec/lists/rows.ts';
import type { Json, RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { Cid, RunId } from '../../../src/core/lib/ids.ts';
import { Slice } from '../../../src/core/lib/slice.ts';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun, type CompileOptions } from '../../../src/pipeline/compile/compile.ts';
import {
  planResume,
  type Verdict,
} from '../../../src/pipeline/compile/partial-runs/resume-plan.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import type { ShareAccess } from '../../../src/pipeline/files/params/param-files.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { isSameRun } from '../../../src/upgrade/requests/same-run.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { decodeWork, encodeWork } from '../../../src/protocol/work-codec.ts';
import { cell as cellId } from '../../protocol/samples.ts';
import type { AssignItem } from '../../../src/protocol/messages.ts';
import { executionOf } from '../../../src/runtime/worker/execution.ts';

const directory = mkdtempSync(join(tmpdir(), 'skein-cells-'));
after(() => rmSync(directory, { recursive: true }));

function write(name: string, text: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

const ON_SHARE = 'share:lab/t.csv';
const foreach = '${{ params.t }}';
const mounts = [
  { name: 'lab', directory: '/mnt/lab' },
  { name: 'lab', directory: '/Volumes/lab/' },
  { name: 'lab', directory: '/mnt/lab/nested' },
  { name: 'lab', directory: 'Z:\\lab' },
  { name: 'other', directory: '/mnt/other' },
];

const list: ShareAccess['list'] = async (queries) =>
  queries.map(({ name, path }) => {
    if (path === 'raw') return { problem: 'is a directory, not a file' };
    if (!/^[\w/]+\.(?:fq|csv)$/.test(path)) return { problem: 'does not exist', isMissing: true };
    const share = { name, path };
    return { kind: 'file', cid: 'stamp' as Cid, name: 'a.fq', size: 1, count: 1, share };
  });

interface Setup extends CompileOptions {
  /** The declaration of the column `x`. */
  readonly x?: string | object;
  readonly t?: string | null;
  readonly modules?: object;
}

/** @param cells The cells of the column `x`, or the whole file. */
async function compile(
  cells: readonly string[] | string,
  module: object,
  { x, t = 't.csv', modules, ...options }: Setup = {},
): Promise<{ spec: RunSpec; warnings: string; rows: readonly Json[] }> {
  const sheet =
    typeof cells === 'string'
      ? cells
      : `id,x,ten\n${cells.map((cell, at) => `s${at},${cell},10\n`).join('')}`;
  write('t.csv', sheet);
  const params = {
    t: { type: 'table', columns: { id: 'string', x } },
    column: { default: 'x' },
    off: { type: 'boolean', default: false },
  };
  const command = 'steps' in module || 'uses' in module ? {} : { run: 'x' };
  const pipeline = { params, modules: modules ?? { m: { foreach, ...command, ...module } } };
  const shares = { list, read: async () => Buffer.from(sheet), mounts: async () => mounts };
  const warnings: string[] = [];
  const spec = await compileRun(
    await loadPipeline(write('p.json', JSON.stringify(pipeline))),
    t === null ? {} : { t },
    {
      place: Object.assign(new DryRunUploads(), { shares }),
      directory,
      onDoubt: (warning) => void warnings.push(warning),
      ...options,
    },
  );
  return { spec, warnings: warnings.join('\n'), rows: submittedRows(spec.modules[0]!) };
}

function perRow({ modules, params }: RunSpec, template: string): string[] {
  return submittedRows(modules[0]!).map(
    (value, index) =>
      evaluateEnv({ A: template }, { params, needs: {}, item: { value, index } })['A']!,
  );
}

/** Returns `1` for each row that runs, and `0` for each other. */
function selection(spec: RunSpec): string {
  return perRow(spec, `\${{ (${spec.modules[0]!.condition!.text}) && 1 || 0 }}`).join('');
}

async function cellsRead(cells: readonly string[], setup: Setup): Promise<Json[]> {
  const { rows } = await compile(cells, {}, setup);
  return rows.map((row) => (row as { x: Json }).x);
}

test('tests an undeclared column of TRUE and FALSE as booleans', async () => {
  for (const [condition, expected] of Object.entries({
    'item.x': '1010',
    '!item.X': '0101',
    "item[ 'x' ] && item.id": '1010',
    'params.off ||\n (item[params.column])': '1010',
    'item.x == true': '1010',
    'false == item.x': '0101',
    'item.x != true': '0101',
    'item.x == params.off': '0101',
    'item.x == (item.ten > 5)': '1010',
    '(item.x || true) == true': '1111',
    'case(item.x, 0, 1)': '0101',
    "item.x == 'false'": '0101',
    "equals(item.x, 'FALSE')": '0100',
    "item.x != ''": '1111',
  })) {
    const { spec, warnings } = await compile(['TRUE', 'FALSE', 'true', 'False'], { if: condition });
    assert.deepEqual([selection(spec), warnings], [expected, ''], condition);
    assert.equal(withoutConversions(spec.modules[0]!).condition!.text, condition);
  }
});

test('tests booleans from JSON, on a share and in a reusable pipeline', async () => {
  const module = { if: 'item.x', run: 'x' };
  const json = JSON.stringify([true, false, null].map((x) => ({ id: 'a', x })));
  assert.equal(selection((await compile(json, module)).spec), '100');
  const params = { t: { type: 'table', columns: { id: 'string' } } };
  write('inner.json', JSON.stringify({ params, modules: { a: { foreach, ...module } } }));
  const modules = { m: { uses: './inner.json', with: { t: foreach } } };
  for (const setup of [{ t: ON_SHARE }, { modules }])
    assert.equal(selection((await compile(['TRUE', 'FALSE'], module, setup)).spec), '10');
});

test('keeps the text of TRUE and FALSE where it is passed on', async () => {
  for (const [expression, expected] of Object.entries({
    'item.x': 'TRUE,FALSE,',
    "item.x || 'unset'": 'TRUE,FALSE,unset',
    "item.id && item.x || 'unset'": 'TRUE,FALSE,unset',
    "item.x && 'paired' || 'single'": 'paired,single,single',
    "format('{0} {1}', item.x, !item.x)": 'TRUE false,FALSE true, true',
  })) {
    const { spec } = await compile(['TRUE', 'FALSE', ''], { env: { A: `\${{ ${expression} }}` } });
    assert.equal(perRow(spec, spec.modules[0]!.env['A']!).join(), expected, expression);
  }
});

test('tests TRUE and FALSE in `requires` and `continue-on-error`', async () => {
  const requires = { labels: ["${{ item.x && 'big' || 'small' }}"] };
  const module = { requires, 'continue-on-error': '${{ item.x }}' };
  const [compiled] = (await compile(['FALSE', 'TRUE'], module)).spec.modules;
  assert.deepEqual([compiled!.requires.labels, compiled!.excusedItems], [['small'], [1]]);
});

test('a conversion changes neither the request nor what all rows share in their keys', async () => {
  const steps = [{ if: `item['it''s (x)'] == params.off`, run: 'echo ${{ !item.x }}' }];
  const module = { if: 'item.x', cache: true, steps };
  const sheet = "id,x,it's (x)\na,TRUE,TRUE\nb,FALSE,FALSE\n";
  const { spec } = await compile(sheet, module);
  const { spec: asText } = await compile(sheet, module, { x: 'string' });
  assert.notDeepEqual(spec.modules, asText.modules);
  assert.deepEqual(specParts(spec, 0), specParts(asText, 0));
  assert.equal(isSameRun(spec, asText, new Slice(Infinity)).next().value, true);
  assert.doesNotMatch(JSON.stringify(specParts(spec, 0)), /Case/);
});

test('a cell of a written table is text unless its claim names the column', async () => {
  const env = { A: '${{ !item.x }} ${{ !item.Y }}' };
  const modules = {
    list: { run: 'x', outputs: { o: { path: 'o.csv', type: 'table' } } },
    m: { needs: 'list', foreach: '${{ needs.list.outputs.o }}', cache: true, env, run: 'x' },
  };
  const { spec } = await compile([], {}, { modules });
  const asWritten = { ...spec, modules: spec.modules.with(1, { ...spec.modules[1]!, env }) };
  assert.deepEqual(specParts(spec, 1), specParts(asWritten, 1));
  assert.equal(isSameRun(spec, asWritten, new Slice(Infinity)).next().value, true);

  const value = { x: 'false', Y: 'false' };
  const negationsWith = (fields: Partial<AssignItem>): string => {
    const item = { template: 1, number: 0, source: { type: 'value', value } } as const;
    const ids = {
      run: 1,
      module: 2,
      fence: 1,
      generation: 1,
      attempt: 1,
      inputsHash: '0'.repeat(32),
    };
    const given = { needs: [{}], inputs: [], inputHolders: [], checkpoint: null };
    const claim: AssignItem = { ...ids, ...given, item, ...fields };
    const message = { type: 'assign', cell: cellId, session: 1, items: [claim] } as const;
    assert.deepEqual(decodeWork(encodeWork(message, LEVEL)), message);
    const execution = executionOf(claim, 'run' as RunId, spec);
    return evaluateEnv(execution.spec.env, { params: {}, needs: {}, item: { value, index: 0 } })[
      'A'
    ]!;
  };
  assert.equal(negationsWith({}), 'false false');
  assert.equal(negationsWith({ booleanColumns: ['y'] }), 'false true');
});

test('a resume does not take an unchanged row with effects for a new one', async () => {
  const module = { foreach, run: 'send ${{ !item.x }}' };
  const gate = { wait: 'approval' };
  for (const modules of [
    { m: { ...module, effectful: true } },
    { gate, m: { ...module, needs: 'gate' } },
  ]) {
    const { spec: before } = await compile(['TRUE', 'FALSE'], {}, { modules });
    const resumeWith = async (added: string, ...reuse: string[]): Promise<Verdict> => {
      const setup = { modules, ...(added !== 'FALSE' && { x: 'string' }) };
      const { spec } = await compile(['TRUE', 'FALSE', added], {}, setup);
      const successes = new Map([['m', new Set([0, 1])]]);
      const then = { spec: before, files: new Map(), successes, finished: new Set(['m']) };
      const overrides = { rerun: new Set<string>(), reuse: new Set(reuse) };
      return planResume({ spec, files: new Map() }, then, overrides)[0]!;
    };
    assert.deepEqual((await resumeWith('FALSE')).entry?.items, [1, 2, 0]);
    // A column of text makes FALSE count as true.
    assert.match((await resumeWith('maybe')).change, /TRUE or FALSE/);
    assert.deepEqual((await resumeWith('maybe', 'm')).entry?.items, [1, 2, 0]);
  }
});

test('leaves a condition as it is unless a column of TRUE and FALSE would be misread', async () => {
  for (const cells of [['TRUE'], ['a.fq', ''], ['true', 'maybe']]) {
    const { spec } = await compile(cells, { if: 'item.x' });
    assert.equal(spec.modules[0]!.condition!.text, 'item.x');
  }
});

test('refuses an expression that misreads a cell, and names the declaration', async () => {
  const cases: [cells: string[], module: object, expected: RegExp, setup?: Setup][] = [
    [['1', '0'], { if: 'item.x' }, /column `x` is text, so `0` counts as true.*`boolean`/],
    [['yes', 'No'], { steps: [{ if: '!item.x', run: 'x' }] }, /`No` counts as true/],
    [['FALSE', 'NA'], { if: 'item.x' }, /`FALSE` counts as true/],
    [['no'], { requires: { labels: ["${{ item.x && 'a' || 'b' }}"] } }, /`no` counts as true/],
    [['no'], { 'group-by': 'id', if: 'item.x[0]' }, /`no` counts as true/],
    [['yes'], { if: 'item.x == true' }, /`yes` is neither true nor false.*`boolean`/],
    [['no'], { if: 'item.x == false' }, /`no` is neither true nor false/, { x: 'string' }],
    [['FALSE'], { env: { A: '${{ item.x || item.id }}' } }, /counts as true before/],
    [['9'], { if: 'item.x >= item.ten' }, /`9` is compared .* alphabetically.*`number`/],
    [['9'], { if: "item.x < '10'" }, /alphabetically/],
    [['9', '30x'], { if: 'item.x < 10' }, /`30x` is not compared as a number.*`number`/],
    [['"12,5"'], { if: 'item.x >= 10' }, /`12,5` is not compared as a number/],
    [['"12,5"'], { if: '12.5 == item.x' }, /`12,5` is not compared as a number/],
  ];
  for (const [cells, module, expected, setup] of cases)
    await assert.rejects(compile(cells, module, setup), expected, JSON.stringify(module));
});

test('runs a condition on text cells that gives the right rows', async () => {
  const cases: [cells: string[], condition: string, expected: string, setup?: Setup][] = [
    [['9', '100'], 'item.x < 10', '10'],
    [['12', '30', '10'], 'item.x > item.ten', '110'],
    [['2019', '2024'], "item.x >= '2020'", '01'],
    [['9'], "item.x < '10'", '0', { x: 'string' }],
    [['NO', ''], 'item.x', '10', { x: { type: 'string', required: false } }],
    [['12', 'NA'], 'item.x >= 10', '10'],
    [['12', 'failed'], "item.x != 'failed' && item.x >= 10", '10'],
    [['5', 'five'], 'item.x == 5', '10'],
    [['yes', 'no'], "item.x != 'no' && item.x", '10'],
    [['yes', 'no'], "item.x == 'yes'", '10'],
    [['1', '0', 'no'], 'item.x == true', '100'],
    [['2024-01-09'], "item.x < '2024-02-01'", '1'],
    [['a.fq'], 'item.x', '1'],
  ];
  for (const [cells, condition, expected, setup] of cases) {
    const { spec, warnings } = await compile(cells, { if: condition }, setup);
    assert.deepEqual([selection(spec), warnings], [expected, ''], condition);
  }
  await compile(['a', 'no'], { if: "item.x != 'no'", env: { A: '${{ !item.x }}' } });
  const unseen = { t: null, isOnlySeen: true, trigger: 'deferred' } as const;
  assert.equal((await compile([], { if: 'item.x' }, unseen)).warnings, '');
});

test('reads full-width digits in a column of numbers', async () => {
  assert.deepEqual(await cellsRead(['１２．５', '3'], { x: 'number' }), [12.5, 3]);
});

test('reads a boolean column, and refuses other words and comparisons with text', async () => {
  const x = 'boolean';
  const cells = ['TRUE', 'false', 'Yes', 'no', '1', '0', 'T', 'F'];
  const expected = cells.map((_, at) => at % 2 === 0);
  assert.deepEqual(await cellsRead(cells, { x }), expected);
  await assert.rejects(cellsRead(['no', '2'], { x }), /`2` in row 3, column `x`, .* not a boolean/);
  await assert.rejects(compile(cells, { if: "item.x == 'true'" }, { x }), /without quotes/);
});

test('only nodes that know the type read a boolean column of an output', async () => {
  const withColumn = async (x: string): Promise<RunSpec> => {
    const outputs = { o: { path: 'o.csv', type: 'table', columns: { x } } };
    return (await compile([], {}, { modules: { m: { run: 'x', outputs } } })).spec;
  };
  const spec = await withColumn('boolean');
  assert.notDeepEqual(spec.modules[0]!.requires, (await withColumn('number')).modules[0]!.requires);
});

test('reads NA in an optional column as null, unless it can be a text or names a file', async () => {
  const optional = (type: string): Setup => ({ x: { type, required: false } });
  for (const type of ['integer', 'number', 'boolean', 'file'])
    assert.deepEqual(await cellsRead(['NA', 'NA'], optional(type)), [null, null], type);
  assert.deepEqual(await cellsRead(['NA'], { ...optional('file'), t: ON_SHARE }), [null]);
  await assert.rejects(cellsRead(['NA'], { x: 'number' }), /`NA` in row 2.*`required: false`/);
  await assert.rejects(cellsRead(['NA'], { x: 'file' }), /does not exist/);
  assert.match((await compile(['NA'], {}, optional('string'))).warnings, /`NA` .* stays text/);
  write('NA', '');
  for (const type of ['string', 'file'])
    assert.deepEqual(await cellsRead(['NA'], optional(type)), ['NA']);
});

test('resolves an absolute path in a table on a share by the mount of any node', async () => {
  const shareOf = async (cell: string, t = ON_SHARE): Promise<unknown> => {
    const { rows } = await compile([cell], {}, { x: 'file', t });
    return filesOfRow(rows[0]!)[0]!.ref!.share;
  };
  for (const cell of ['/mnt/lab/raw/a.fq', '/Volumes/lab//raw/./a.fq', 'z:\\lab\\raw\\a.fq'])
    assert.deepEqual(await shareOf(cell), { name: 'lab', path: 'raw/a.fq' }, cell);
  for (const cell of ['/mnt/lab2/a.fq', '/mnt/lab/../a.fq', 'Y:\\lab\\a.fq'])
    await assert.rejects(shareOf(cell), /is not on the share `lab` \(mounted at `\/mnt\/lab`/);
  await assert.rejects(shareOf('/mnt/other/a.fq'), /write `share:other\/a.fq`/);
  await assert.rejects(shareOf('/mnt/lab/nested/a.fq'), /differs between nodes/);
  mounts.push({ name: 'lab', directory });
  assert.equal(await shareOf(write('a.fq', ''), 't.csv'), undefined);
});

test('names the way that works for a directory, a pattern or a URL in a file cell', async () => {
  for (const [t, aDirectory] of Object.entries({ 't.csv': '.', [ON_SHARE]: 'raw' })) {
    const read = (cell: string): Promise<Json[]> => cellsRead([cell], { x: 'file', t });
    await assert.rejects(read(aDirectory), /is a directory.*parent directory in `inputs`/);
    await assert.rejects(read('a_*.fq'), /cannot be a pattern.*`group-by`/);
    await assert.rejects(read('s3://bucket/a.fq?x'), /has the URL.*download the file/);
  }
});

test('refuses a cached module that reads paths from an undeclared column', async () => {
  const warningsOf = async (cell: string, module: object, setup?: Setup): Promise<string> =>
    (await compile([cell], { cache: true, ...module }, setup)).warnings;
  const reader = { run: 'cat "${{ item.x }}"' };
  const stale = /column `x` is text, so a row would stay cached .* as `file`/;
  write('read.mjs', 'export default ({ item }) => ({ x: item.x });');
  for (const cell of ['/mnt/lab/reads', '/data/a.fq', 'share:lab/a'])
    await assert.rejects(warningsOf(cell, reader), stale);
  for (const module of [{ uses: './read.mjs' }, { env: { ROW: '${{ toJSON(item) }}' } }])
    await assert.rejects(warningsOf('/mnt/lab/a.fq', module, { t: ON_SHARE }), stale);
  assert.equal(await warningsOf('/api/users', reader), '');
  assert.equal(await warningsOf('/mnt/lab/a.fq', { if: 'item.x' }), '');
  assert.equal(await warningsOf('/mnt/lab/a.fq', { ...reader, cache: false }), '');
  assert.equal(await warningsOf('/mnt/lab/a.fq', reader, { x: 'string' }), '');
});

test('warns if an expression tests a FALSE cell and also passes its text on', async () => {
  const option = "format('--x={0}', item.x) || ''";
  for (const [cells, expression, values, warns] of [
    [['TRUE', 'FALSE'], `item.x && ${option}`, ['--x=TRUE', ''], true],
    [['TRUE', 'FALSE'], "item.x && item.x || 'none'", ['TRUE', 'none'], true],
    [['TRUE', 'FALSE'], `item.x != '' && ${option}`, ['--x=TRUE', '--x=FALSE'], false],
    [['TRUE', 'FALSE'], "item.x && item.id || ''", ['s0', ''], false],
    [['TRUE'], `item.x && ${option}`, ['--x=TRUE'], false],
  ] as const) {
    const { spec, warnings } = await compile(cells, { env: { A: `\${{ ${expression} }}` } });
    assert.deepEqual(perRow(spec, spec.modules[0]!.env['A']!), values, expression);
    assert.match(warnings, warns ? /column `x` is both tested and passed on/ : /^$/, expression);
  }
});
