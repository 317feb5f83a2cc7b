/** Expressions in `outputs`, the parts of a file item's path, and the files that a directory skips. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { exactPaths, namesIn, pathsIn } from '../../../src/core/cell/spec/files/file-names.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { findFiles } from '../../../src/pipeline/files/params/find-files.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';

function directory(t: TestContext, files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), 'skein-item-paths-'));
  t.after(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

test('system files in a directory are skipped unless they are listed explicitly', async (t) => {
  const paths = ['x.mov', '.env', '.DS_Store', 'a/._x.mov', 'a/THUMBS.DB', '__MACOSX/x.mov'];
  const root = directory(t, Object.fromEntries(paths.map((path) => [path, ''])));
  const found = async (...given: string[]): Promise<string[]> =>
    (await findFiles(given, root, 'files')).files.map(({ path }) => path).sort();
  assert.deepEqual(await found('.'), ['.env', 'x.mov']);
  assert.deepEqual(await found('**/*'), ['x.mov']);
  assert.deepEqual(await found('.', '.DS_Store'), ['.DS_Store', '.env', 'x.mov']);
  assert.deepEqual(await found('*/THUMBS.DB', '*/._*'), ['a/._x.mov', 'a/THUMBS.DB']);
  assert.deepEqual(await found('__MACOSX'), ['x.mov']);
});

test('output paths can use matrix values, number parameters and reusable pipeline parameters', async (t) => {
  const root = directory(t, {
    'part.yaml': `
params: { name: {} }
modules: { make: { run: make, outputs: { app: '\${{ params.name }}.zip' } } }
outputs: { app: '\${{ needs.make.outputs.app }}' }`,
    'main.yaml': `
params: { v: { type: number, default: 3.10 } }
modules:
  build:
    strategy: { matrix: { os: [a, b], cpu: [c] } }
    run: make
    outputs: { app: '\${{ matrix.os }}/\${{ params.v }}' }
  pack: { uses: ./part.yaml, with: { name: tool } }`,
  });
  const spec = await compileRun(await loadPipeline(join(root, 'main.yaml')));
  assert.deepEqual(
    spec.modules.map(({ files }) => files?.outputs[0]?.pattern),
    ["${{ item.os }}/${{ fromJSON('3.10') }}", "${{ 'tool' }}.zip"],
  );
  assert.ok(spec.modules.every(({ requires }) => 'skein:item-paths' in requires.tools));
});

test('rejects invalid uses of `item` when iterating over files', async () => {
  const cases: [string, RegExp][] = [
    [`if: "item.ext == 'mov'"`, /starts with a dot/],
    [`if: "endsWith(item.path, 'x')"`, /local path of a file item/],
    [`outputs: { o: '\${{ item }}.mp4' }`, /uses the item's path/],
    [`outputs: { o: '\${{ item.steam }}' }`, /did you mean `stem`/],
    [`outputs: { o: '\${{ env.X }}' }`, /cannot refer to `env`/],
  ];
  for (const [keys, message] of cases) {
    const text = `params: { in: { type: files } }
modules: { m: { foreach: '\${{ params.in }}', run: x, ${keys} } }`;
    await assert.rejects(loadPipeline({ text, directory: null, hasFiles: true }), message, keys);
  }
});

test('item paths round-trip exactly, and have readable display names', () => {
  const paths = ['a/x.mov', 'b/x.mov', 'c/two\nlines'];
  assert.deepEqual(pathsIn(exactPaths(paths)), paths);
  assert.deepEqual(namesIn(exactPaths(paths)), ['a/x.mov', 'b/x.mov', 'two lines']);
  assert.equal(pathsIn(exactPaths(Array.from({ length: 5000 }, () => 'x'.repeat(99)))), undefined);
});
