import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { requiresOf } from '../../../src/core/cell/spec/lists/foreach-spec.ts';
import { filesOfRow, hasShareRows, submittedRows } from '../../../src/core/cell/spec/lists/rows.ts';
import { rowNames } from '../../../src/core/cell/state/names/value-names.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun, type CompileOptions } from '../../../src/pipeline/compile/compile.ts';
import type { ShareAccess } from '../../../src/pipeline/files/params/param-files.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';

const directory = mkdtempSync(join(tmpdir(), 'skein-tables-'));
after(() => rmSync(directory, { recursive: true }));
const write = (name: string, text: string): string => {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
};
const foreach = '${{ params.t }}';
const table = { type: 'table', columns: { reads: { type: 'file', required: false } } };

async function compile(
  sheet: string,
  module: object = { run: 'x' },
  { top = {}, t = 't.csv', ...options }: CompileOptions & { top?: object; t?: string } = {},
) {
  write('t.csv', sheet);
  const shares: ShareAccess = {
    read: () => Promise.resolve(Buffer.from(sheet)),
    list: (queries) =>
      Promise.resolve(
        queries.map(({ name, path }) =>
          path.endsWith('gone')
            ? { problem: 'does not exist' }
            : {
                kind: 'file',
                cid: 'stamp' as Cid,
                name: 'x',
                size: 1,
                count: 1,
                share: { name, path },
              },
        ),
      ),
  };
  const params = { t: table, column: { default: 'nope' } };
  const text = JSON.stringify({ params, modules: { m: { foreach, ...module } }, ...top });
  const place = Object.assign(new DryRunUploads(), { shares });
  return compileRun(
    await loadPipeline(write('p.json', text)),
    { t },
    { place, directory, ...options },
  );
}

test('refuses a column that the table lacks, wherever an expression reads it', async () => {
  const nope = '${{ item.nope }}';
  for (const module of [
    { run: `echo ${nope}` },
    { run: 'echo ${{ item[params.column] }}' },
    { run: 'x', env: { A: "${{ item['nope'] }}" } },
    { run: 'x', if: 'item.nope' },
    { run: 'x', outputs: { a: nope } },
    { run: 'x', requires: { labels: [nope] } },
    { run: 'x', 'continue-on-error': nope },
    { run: 'x', container: nope },
    { run: 'x', packages: [nope] },
    { run: 'x', cache: { key: nope, paths: ['a'] } },
    { steps: [{ run: 'x', if: 'item.nope' }] },
    { steps: [{ run: `echo ${nope}` }] },
  ])
    await assert.rejects(compile('id\na\n', module), /no column `nope`/, JSON.stringify(module));
  await assert.rejects(compile('id\na\n', { run: 'echo ${{ item[item.id] }}' }), /as item.NAME/);
});

test('never reads the position in place of a column named index', async () => {
  const run = 'echo ${{ item.index }}';
  const { modules } = await compile('Index\nAC\n', { run });
  assert.partialDeepStrictEqual(submittedRows(modules[0]!), [{ index: 'AC' }]);
  await assert.rejects(compile('id\na\n', { run }), /SKEIN_ITEM_INDEX/);
  await assert.rejects(compile('Index\nAC\n', { run, if: 'item.Index' }), /spell the column/);
});

test('names the row and column of a file that cannot be used', async () => {
  for (const cell of ['gone', '.', 'share:lab/gone', 'share:lab/../x'])
    await assert.rejects(compile(`id,reads\na,t.csv\nb,${cell}\n`), /in row 3, column `reads`/);
});

test('each row requires only the shares of its own files', async () => {
  const spec = await compile('id,reads\na,share:lab/a\nb,t.csv\nc,share:nas/c\nd,\n');
  const shares = requiresOf(spec.modules[0]!).map(({ tools }) =>
    Object.keys(tools).filter((tool) => tool.startsWith('share:')),
  );
  assert.deepEqual(shares, [['share:lab'], [], ['share:nas'], []]);
  assert.ok(hasShareRows(spec));
});

test('resolves the paths of a table on a share within that share', async () => {
  const onShare = (cell: string) =>
    compile(`id,reads\na,${cell}\n`, undefined, { t: 'share:lab/sheets/t.csv' });
  const [row] = submittedRows((await onShare('../raw/a.fq')).modules[0]!);
  assert.deepEqual(filesOfRow(row!)[0]!.ref!.share, { name: 'lab', path: 'raw/a.fq' });
  await assert.rejects(onShare('raw\\gone'), /share:lab\/sheets\/raw.*directories with `\/`/);
  await assert.rejects(onShare('../../a.fq'), /could leave the share/);
  await assert.rejects(onShare(join(directory, 't.csv')), /is not on the share `lab`/);
});

test("reports the reader's warnings, and a table among the source files", async () => {
  const warnings: string[] = [];
  await compile(
    'id\n',
    { run: 'x', cache: true },
    { top: { source: '.' }, onDoubt: (text) => void warnings.push(text) },
  );
  assert.match(warnings.join('\n'), /`t.csv` has no rows[^]*`source` includes `t.csv`/);
});

test('names rows by the first columns that tell them apart', () => {
  const rows = [1, 2].map((lane) => ({ id: 'a', tissue: 'liver', lane, reads: `${lane}.fq` }));
  assert.deepEqual(rowNames(rows), ['a, 1', 'a, 2']);
  assert.deepEqual(rowNames(rows.slice(1)), ['a']);
});

test('tables survive printing and reusable pipelines', async () => {
  const modules = {
    a: { foreach, run: 'x' },
    b: { run: 'x', outputs: { o: { path: 'o.csv', type: 'table', decimal: ',' } } },
    c: { needs: 'b', foreach: '${{ needs.b.outputs.o }}', run: 'echo ${{ item.id }}' },
  };
  write('inner.json', JSON.stringify({ params: { t: table }, modules }));
  const top = { modules: { m: { uses: './inner.json', with: { t: foreach } } } };
  const spec = await compile('id\na\n', {}, { top });
  assert.deepEqual(
    spec.modules.map(({ rows }) => rows?.param),
    ['t', undefined, ''],
  );
  const printed = pipelineToJson(await loadPipeline(join(directory, 'p.json'))) as object;
  assert.deepEqual((await compile('id\na\n', {}, { top: printed })).modules, spec.modules);
  const params = { t: { type: 'file' } };
  await assert.rejects(compile('id\na\n', {}, { top: { ...top, params } }), /must be a table/);
});

test('warns if each row of a written table gets all rows of a dependency', async () => {
  const warningsOf = async (align: object, list = '${{ needs.list.outputs.o }}') => {
    const modules = {
      list: { run: 'x', outputs: { o: { path: 'o.csv', type: 'table' } } },
      trim: { needs: 'list', foreach: list, run: 'x', outputs: { reads: '*.fq' } },
      align: { needs: ['list', 'trim'], foreach: list, ...align },
    };
    let warnings = '';
    await compile('id\na\n', {}, { top: { modules }, onDoubt: (text) => void (warnings += text) });
    return warnings;
  };
  write('align.mjs', 'export default ({ needs }) => needs.trim.outputs;');
  for (const align of [
    { run: 'x', inputs: { READS: '${{ needs.trim.outputs.reads }}' } },
    { run: 'echo ${{ needs.trim.outputs.count }}' },
    { run: 'x', if: "needs.trim.outcome == 'success'" },
    { run: 'x', env: { ALL: '${{ toJSON(needs) }}' } },
    { uses: './align.mjs' },
  ]) {
    assert.match(await warningsOf(align), /`align`: each row gets .* all rows of `trim`/);
    assert.doesNotMatch(await warningsOf(align, foreach), /all rows/);
  }
  assert.doesNotMatch(await warningsOf({ run: 'echo ${{ needs.list.result }}' }), /all rows/);
});
