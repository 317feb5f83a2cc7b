import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { filesOfParam } from '../../../../src/core/cell/spec/files/files.ts';
import { cidOfText } from '../../../../src/features/shares/io/reader/text-cid.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import {
  findParamFiles,
  paramNotices,
} from '../../../../src/pipeline/files/params/submit-files.ts';
import type { BlobPlace, ShareAccess } from '../../../../src/pipeline/files/params/param-files.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../../src/pipeline/print/to-json.ts';
import { write } from '../../git/checkout.ts';

const preview = { isOnlySeen: true };

test('share paths in a reusable pipeline take its parameters and survive printing', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-shares-'));
  t.after(() => rmSync(directory, { recursive: true }));
  write(directory, {
    'sub/inner.yaml': `params: { v: {}, f: { type: file, default: share:c/f } }
modules:
  a: { run: a, inputs: { F: { path: 'share:a/\${{ params.v }}', checksum: true } } }
  b: { run: b, foreach: 'share:b/\${{ params.v }}/*' }
  c: { run: c, inputs: { F: '\${{ params.f }}' } }
  d: { run: d }`,
  });
  const text = `params: { n: { default: x } }
modules: { m: { uses: ./sub/inner.yaml, with: { v: 'v\${{ params.n }}' } } }`;
  const pipeline = await loadPipeline({ text, directory });
  const { params, modules } = await compileRun(pipeline, {}, preview);
  assert.deepEqual(
    Object.keys(params).flatMap((name) => filesOfParam(params, name)?.share?.path ?? []),
    ['f', 'vx', 'vx/*'],
  );
  assert.deepEqual(
    modules.map(({ requires }) =>
      Object.keys(requires.tools).filter((tool) => tool.startsWith('share:')),
    ),
    [['share:a'], ['share:b'], ['share:c'], []],
  );
  const printed = await loadPipeline({
    text: JSON.stringify(pipelineToJson(pipeline)),
    directory: null,
  });
  assert.deepEqual((await compileRun(printed, {}, preview)).params, params);
});

test('a parameter cannot widen a share path to a parent directory', async () => {
  const text = `params: { v: {} }\nmodules: { a: { run: a, foreach: 'share:a/in/\${{ params.v }}' } }`;
  const pipeline = await loadPipeline({ text, directory: null });
  await assert.rejects(compileRun(pipeline, { v: '' }, preview), /a name is empty/);
  await assert.rejects(compileRun(pipeline, { v: '..' }, preview), /could leave the share/);
});

test('a local file that is named like a share is uploaded with a warning', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-shares-'));
  t.after(() => rmSync(directory, { recursive: true }));
  write(directory, { 'share:x': 'local' });
  const pipeline = await loadPipeline({
    text: 'params: { f: { type: file } }\nmodules: { a: { run: a } }',
    directory,
  });
  const given = { f: 'share:x' };
  const found = await findParamFiles(pipeline, given, given, { directory, place: {} as BlobPlace });
  assert.match(paramNotices(found).join(), /uploads the local `share:x`/);
});

test('warns of the hidden files and system files that a listing leaves out', async (t) => {
  const text = `params: { p: { type: files, default: 'share:a/p/*' } }
modules: { m: { run: m, inputs: { P: '\${{ params.p }}', Q: 'share:a/q/*' } } }`;
  const pipeline = await loadPipeline({ text, directory: null });
  const leftOut = { hidden: 'leaves out hidden files', system: '`Thumbs.db`' };
  const tree = { kind: 'tree', cid: cidOfText(''), name: '', size: 1, count: 1, leftOut } as const;
  const list: ShareAccess['list'] = async (queries) =>
    queries.map(({ name, type }) =>
      type === 'file'
        ? { problem: 'does not exist' }
        : { ...tree, share: { name, path: '', patterns: ['*'] } },
    );
  t.after(() => delete process.env['SKEIN_SYSTEM_FILES']);
  const warnings = async (choice: string): Promise<string[]> => {
    process.env['SKEIN_SYSTEM_FILES'] = choice;
    const all: string[] = [];
    const place = { shares: { list } } as BlobPlace;
    const spec = await compileRun(pipeline, {}, { place, onDoubt: (one) => void all.push(one) });
    assert.doesNotMatch(JSON.stringify(spec), /leftOut/);
    return all;
  };
  assert.equal((await warnings('')).filter((one) => one.includes('Thumbs.db')).length, 2);
  assert.deepEqual(await warnings('skip'), [
    '`share:a/p/*` leaves out hidden files',
    '`share:a/q/*` leaves out hidden files',
  ]);
  await assert.rejects(warnings('send'), /`send` does not apply to shares/);
});

test('the digest of a cached item covers the index beside its file', async () => {
  const text = `params: { p: { type: files, default: 'share:a/p/*.bam' } }
modules:
  literal: { run: m, cache: true, foreach: 'share:a/q/*.bam' }
  param: { run: m, cache: true, foreach: '\${{ params.p }}' }
  plain: { run: m, cache: true, foreach: 'share:a/q/*.txt' }`;
  const digestsWith = async (sidecars: string): Promise<string[]> => {
    const list: ShareAccess['list'] = async (queries) =>
      queries.map(({ name, path, type }) => {
        const sizes = { name: '', size: 1, count: 1 };
        if (type === 'file')
          return {
            ...sizes,
            kind: 'file',
            cid: cidOfText(sidecars),
            share: { name, path, sidecars },
          };
        const share = { name, path: '', patterns: [path] };
        const sidecar = path.endsWith('.bam') && { sidecar: `${path[0]}/x.bai` };
        return { ...sizes, kind: 'tree', cid: cidOfText(path), share, ...sidecar };
      });
    const files = async () => [{ path: 'x', cid: cidOfText(''), size: 1, executable: false }];
    const place = { shares: { list }, files } as unknown as BlobPlace;
    const spec = await compileRun(await loadPipeline({ text, directory: null }), {}, { place });
    assert.doesNotMatch(JSON.stringify(spec), /sidecar/);
    return spec.modules.map(({ cacheHints }) => cacheHints!.itemDigests);
  };
  const [before, after] = [await digestsWith('old'), await digestsWith('new')];
  assert.deepEqual(
    before.map((digest, at) => digest === after[at]),
    [false, false, true],
  );
});
