/** Tests where `run --out` puts results, including after failures and with existing files. */
import assert from 'node:assert/strict';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { ResultNames } from '../../../src/io/results/result-names.ts';
import type { FilesRef, RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import { until } from '../../e2e/support/until.ts';
import type { FakeNode } from '../../support/fake-node.ts';
import { sharedBlobs } from '../../support/node-blobs.ts';
import { TestBed, type CliResult } from '../harness.ts';
import { belowPattern, folderBelowPattern } from '../../../src/core/lib/paths/output-pattern.ts';

test("downloaded file names omit the literal prefix of the output's glob pattern", () => {
  const cases: [string, string, string][] = [
    ['out/a.jpg', 'out/*.jpg', 'a.jpg'],
    ['out/north/a.jpg', 'out/**/*.jpg', 'north/a.jpg'],
    ['public/css/s.css', './public/', 'css/s.css'],
    ['deep/film.mkv', 'deep/film.mkv', 'film.mkv'],
    ['a/b.txt', '.', 'a/b.txt'],
    ['a/b.txt', '**/*.txt', 'a/b.txt'],
  ];
  for (const [file, pattern, name] of cases) assert.equal(belowPattern(file, pattern), name);
  const folders: [string, string, string][] = [
    ['public', 'public', ''],
    ['out', 'out/site/*', ''],
    ['out/site/css', 'out/site/*', 'css'],
    ['outer', 'out', 'outer'],
    ['css', '*', 'css'],
  ];
  for (const [folder, pattern, name] of folders)
    assert.equal(folderBelowPattern(folder, pattern), name);
});

type Left = readonly [maker: string, output: string, path: string];

/**
 * @param patterns The pattern of each `module.output`. A number in brackets gives a module that
 * many items.
 */
function namesOf(
  patterns: Readonly<Record<string, string>>,
  files: readonly Left[],
  items = 0,
): string[] {
  const modules = [...new Set(Object.keys(patterns).map((key) => key.split('.')[0]!))];
  const spec = {
    modules: modules.map((name) => ({ name, ...(name === 'each' ? { foreach: {} } : {}) })),
  } as unknown as RunSpec;
  const view = (name: string): ModuleJson => {
    const [, of, index] = /^(.*)\[(\d+)\]$/.exec(name) ?? [];
    const item = of === undefined ? null : { of, index: Number(index) };
    return { name, item, items: name === 'each' ? items : null } as ModuleJson;
  };
  const outputs = Object.entries(patterns).map(([key, pattern]) => {
    const [name, output] = key.split('.') as [string, string];
    return { module: modules.indexOf(name), output, pattern };
  });
  const results = files.map(([maker, output, path]) => ({ maker: view(maker), output, path }));
  const names = new ResultNames(spec, modules.map(view), outputs, results);
  return results.map((result) => names.nameOf(result));
}

test('a download adds the module name to any file name that could collide with another output', () => {
  const film = ['encode', 'film', 'film.mkv'] as const;
  assert.deepEqual(namesOf({ 'encode.film': 'film.mkv' }, [film]), ['film.mkv']);
  const two = { 'encode.film': 'film.mkv', 'small.film': 'out/Film.mkv' };
  assert.deepEqual(namesOf(two, [film, ['small', 'film', 'Film.mkv']]), [
    'encode-film.mkv',
    'small-Film.mkv',
  ]);
  assert.deepEqual(namesOf(two, [film]), ['encode-film.mkv'], 'the other one failed');
  assert.deepEqual(
    namesOf({ 'each.thumb': 'thumb.jpg' }, [['each[7]', 'thumb', 'thumb.jpg']], 12),
    ['each-07-thumb.jpg'],
  );
  assert.deepEqual(namesOf({ 'each.thumb': '*.jpg' }, [['each[7]', 'thumb', 'beach.jpg']], 12), [
    'beach.jpg',
  ]);
});

test('a download resolves name collisions between outputs, files and directories', () => {
  assert.deepEqual(
    namesOf({ 'a.x': 'x/*', 'a.y': 'y/*' }, [
      ['a', 'x', 'log'],
      ['a', 'y', 'log'],
    ]),
    ['a-x-log', 'a-y-log'],
  );
  assert.deepEqual(
    namesOf({ 'a.site': 'site', 'b.css': '*' }, [
      ['a', 'site', 'css/s.css'],
      ['b', 'css', 'css'],
    ]),
    ['a-css/s.css', 'b-css'],
  );
  assert.deepEqual(
    namesOf({ 'a.o': '*', 'b.o': '*', 'c.o': '*' }, [
      ['a', 'o', 'f'],
      ['b', 'o', 'f'],
      ['c', 'o', 'a-f'],
    ]),
    ['a-f', 'b-f', 'a-f~2'],
  );
});

async function left(text: string): Promise<FilesRef> {
  const { cid, size } = await sharedBlobs().put(Readable.from([Buffer.from(text)]));
  return { kind: 'file', cid, name: 'film.mkv', size, count: 1 };
}

const pipeline = `
modules:
  cut: { run: cut, outputs: { part: film.mkv } }
  encode: { run: encode, inputs: { PART: "\${{ needs.cut.outputs.part }}" }, needs: [cut], outputs: { film: film.mkv } }
  check: { run: check }
`;

/** Runs a pipeline in which `encode` outputs this text and `check` fails. */
async function ended(
  t: TestContext,
  prepare: (bed: TestBed) => void,
  text: string,
): Promise<{ bed: TestBed; result: CliResult }> {
  const bed = new TestBed(t);
  const { api }: { api: FakeNode } = await bed.serve();
  writeFileSync(join(bed.home, 'film.yaml'), pipeline);
  prepare(bed);
  const running = bed.start(['run', 'film.yaml', '--out', 'got']);
  await running.saw(/^run 7f01 /m);
  api.module('7f01', 'cut', 'succeeded', { files: { part: await left('part') } });
  api.module('7f01', 'encode', 'succeeded', { files: { film: await left(text) } });
  api.module('7f01', 'check', 'failed');
  api.finish('7f01', 'failed');
  return { bed, result: await running.done };
}

test('downloads the final artifacts of a partly failed run, and keeps existing files', async (t) => {
  const first = await ended(t, () => undefined, 'new');
  assert.equal(first.result.code, 1);
  assert.match(first.result.stderr, /^Downloaded 1 file \(3 B\) to .*got\n$/);
  assert.deepEqual(readdirSync(join(first.bed.home, 'got')), ['film.mkv']);
  const there = (text: string) => (bed: TestBed) => {
    mkdirSync(join(bed.home, 'got'));
    writeFileSync(join(bed.home, 'got', 'film.mkv'), text);
  };
  const second = await ended(t, there('old'), 'new');
  assert.match(
    second.result.stderr,
    /film\.mkv already existed and was renamed to film\.mkv\.~1~\n/,
  );
  const got = (name: string): string => readFileSync(join(second.bed.home, 'got', name), 'utf8');
  assert.deepEqual([got('film.mkv'), got('film.mkv.~1~')], ['new', 'old']);
  const third = await ended(t, there('new'), 'new');
  assert.deepEqual(readdirSync(join(third.bed.home, 'got')), ['film.mkv'], 'the same is no other');
});

test('--out downloads during the run, and keeps only the last result of a module [full]', async (t) => {
  const bed = new TestBed(t);
  const { api }: { api: FakeNode } = await bed.serve();
  writeFileSync(join(bed.home, 'film.yaml'), pipeline);
  const got = join(bed.home, 'got');
  const running = bed.start(['run', 'film.yaml', '--out', 'got']);
  await running.saw(/^run 7f01 /m);
  api.module('7f01', 'cut', 'succeeded', { files: { part: await left('part') } });
  api.module('7f01', 'encode', 'succeeded', { files: { film: await left('first') } });
  const staged = await until('a file is staged', () => {
    const [directory] = readdirSync(got);
    const name = directory && readdirSync(join(got, directory)).find((each) => /^\d+$/.test(each));
    return name ? readFileSync(join(got, directory, name), 'utf8') : false;
  });
  assert.equal(staged, 'first');
  api.module('7f01', 'encode', 'ready');
  api.module('7f01', 'encode', 'succeeded', { files: { film: await left('second') } });
  api.module('7f01', 'check', 'succeeded');
  api.finish('7f01', 'succeeded');
  assert.equal((await running.done).code, 0);
  assert.deepEqual(readdirSync(got), ['film.mkv']);
  assert.equal(readFileSync(join(got, 'film.mkv'), 'utf8'), 'second');
});

test('--out preserves symlinks, empty directories, permissions and timestamps', async (t) => {
  const bed = new TestBed(t);
  const { api }: { api: FakeNode } = await bed.serve();
  const outputs = '{ site: site }';
  writeFileSync(
    join(bed.home, 'site.yaml'),
    `modules: { build: { run: build, outputs: ${outputs} }, check: { run: check, outputs: { b: b } } }`,
  );
  const running = bed.start(['run', 'site.yaml', '--out', 'got']);
  await running.saw(/^run 7f01 /m);
  const blobs = sharedBlobs();
  const { cid, size } = await blobs.put(Readable.from([Buffer.from('text')]));
  const marks = { mode: 0o600, changedUs: 1_717_200_000_000_000 };
  const file = { path: 'site/v2/a', cid, size, executable: false, marks };
  const files = [
    { ...file, path: 'site/a', link: 'site/v2/a' },
    { ...file, path: 'site/b' },
    { ...file, path: 'site/c', link: 'site/b' },
    file,
  ];
  const folders = [
    { path: 'site', marks: { mode: 0o711, changedUs: 5_000_000 } },
    { path: 'site/current', marks, link: 'site/v2' },
    { path: 'site/empty', marks: { mode: 0o700, changedUs: 7_000_000 } },
    { path: 'site/v2', marks: { mode: 0o700, changedUs: 9_000_000 } },
  ];
  const tree = await blobs.putTree(files);
  const details = (await blobs.putDetails({ files, folders }))!;
  api.module('7f01', 'build', 'succeeded', {
    files: { site: { kind: 'tree', cid: tree.cid, name: '', size, count: 4, details } },
  });
  api.module('7f01', 'check', 'succeeded', { files: { b: { ...(await left('b')), name: 'b' } } });
  api.finish('7f01', 'succeeded');
  const { code, stderr } = await running.done;
  assert.equal(code, 0, stderr);
  const got = join(bed.home, 'got');
  assert.deepEqual(readdirSync(got).toSorted(), [
    'a',
    'build-b',
    'c',
    'check-b',
    'current',
    'empty',
    'v2',
  ]);
  const linked = ['a', 'c', 'current'].map((name) => readlinkSync(join(got, name)));
  assert.deepEqual(linked, ['v2/a', 'build-b', 'v2']);
  const said = (name: string): readonly unknown[] => {
    const { mode, mtimeMs } = statSync(join(got, name));
    return [(mode & 0o777).toString(8), mtimeMs];
  };
  assert.deepEqual(['empty', 'v2'].map(said), [
    ['700', 7000],
    ['700', 9000],
  ]);
});

test('rejects an invalid --out option before submitting the run', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  writeFileSync(join(bed.home, 'film.yaml'), pipeline);
  for (const argv of [['film.yaml'], ['got', '-d']]) {
    const { code, stderr } = await bed.run(['run', 'film.yaml', '--out', ...argv]);
    assert.deepEqual([code, stderr.startsWith('error OPTION_INVALID')], [2, true], stderr);
  }
  assert.equal(api.submitted.length, 0);
});

test('a download warns about items whose files were renamed, and suggests a fix', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const yaml = 'modules: { enc: { foreach: [a, b, c], run: enc, outputs: { film: "*.mkv" } } }';
  writeFileSync(join(bed.home, 'film.yaml'), yaml);
  const running = bed.start(['run', 'film.yaml', '--out', 'got']);
  await running.saw(/^run 7f01 /m);
  api.expand('7f01', 'enc', 3);
  for (const [at, name] of ['x.mkv', 'X.mkv', 'y.mkv'].entries())
    api.module('7f01', `enc[${at}]`, 'succeeded', {
      files: { film: { ...(await left(name)), name } },
    });
  api.finish('7f01', 'succeeded');
  const { code, stderr } = await running.done;
  assert.equal(code, 0, stderr);
  assert.deepEqual(readdirSync(join(bed.home, 'got')).toSorted(), [
    'enc-0-x.mkv',
    'enc-1-X.mkv',
    'y.mkv',
  ]);
  const [heading, files, fix] = stderr.split('\n');
  assert.equal(heading, 'warning: 2 files were renamed because output paths collide:');
  assert.equal(files, '  x.mkv became enc-0-x.mkv from enc[0], enc-1-X.mkv from enc[1]');
  assert.match(fix!, /its own path in `outputs`/);
});
