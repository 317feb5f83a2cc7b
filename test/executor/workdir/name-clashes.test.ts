/** Names that a disk cannot tell apart never overwrite each other silently. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, truncateSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import test, { type TestContext } from 'node:test';
import { SOURCE_VARIABLE } from '../../../src/core/cell/spec/files/source.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { Checkpoints } from '../../../src/executor/hooks/checkpoint.ts';
import { TarNames, tarSink } from '../../../src/executor/workdir/tar-entries.ts';
import { clashText, findClashes, similarPaths } from '../../../src/pipeline/files/name-clashes.ts';
import { findInCheckout } from '../../../src/pipeline/files/source/remote-source.ts';
import { checkout, git, home, skip, write } from '../../pipeline/git/checkout.ts';
import { foldingDirectory, NO_FOLDING_DISK } from '../../support/folding-disk.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { bench, command, temporaryFolder, type ExecutionOptions } from '../harness.ts';

test('detects file names that could collide on some file systems', () => {
  for (const pair of [
    'a|A',
    '\u00E9|E\u0301',
    'ß|SS',
    'ẞ|ß',
    'ς|σ',
    '\u212A|k',
    'a\u200Cb|ab',
    'a.|a',
  ])
    assert.deepEqual(similarPaths([...pair.split('|'), 'other']), pair.split('|'));
  assert.deepEqual(similarPaths(['D/a', 'd/b', 'e', 'é', 'x/a', 'x/a']), ['D', 'd']);
});

test('probes the disk only for file names that could collide', async (t) => {
  const folder = temporaryFolder(t);
  assert.deepEqual(await findClashes(join(folder, 'unused'), ['a', 'b']), []);
  write(folder, { a: '' });
  const expected = existsSync(join(folder, 'A')) ? [['d/a', 'd/A']] : [];
  assert.deepEqual(await findClashes(folder, ['d/a', 'd/A']), expected);
  assert.deepEqual(readdirSync(folder), ['a']);
});

test('equivalent Unicode file names collide on a file system that normalises names', async (t) => {
  const { readFile, writeFile } = fs;
  t.mock.method(fs, 'readFile', (file: string) => readFile(file.normalize(), 'utf8'));
  t.mock.method(fs, 'writeFile', (file: string, text: string, options: object) =>
    writeFile(file.normalize(), text, options),
  );
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  const clashes = await findClashes(temporaryFolder(t), ['\u00E9', 'e\u0301']);
  assert.deepEqual(clashes.map(clashText), [String.raw`"\u{e9}" and "e\u{301}"`]);
});

for (const tool of [
  'tar -c',
  'tar -c --format=pax',
  'tar -c --format=pax --sparse',
  'tar -c --format=ustar',
  'bsdtar -c --format=pax',
  'busybox tar -c',
])
  test(`reads the file names in an archive created by \`${tool}\` [full]`, async (t) => {
    const cwd = temporaryFolder(t);
    const long = 'd'.repeat(90);
    const files = { 'a\nb': '', [`${long}/${'f'.repeat(90)}`]: 'x'.repeat(1500), ß: 'x' };
    write(cwd, files);
    truncateSync(join(cwd, 'ß'), 20_000);
    const { status, stdout } = spawnSync(`${tool} -f - .`, { cwd, shell: true });
    if (status !== 0) return t.skip(`\`${tool}\` does not work`);
    for (const size of [7, 512, 700, stdout.length]) {
      const names = new TarNames();
      const chunks = Array.from({ length: Math.ceil(stdout.length / size) }, (_, at) =>
        stdout.subarray(at * size, (at + 1) * size),
      );
      await pipeline(Readable.from(chunks), await tarSink(names));
      assert.deepEqual([names.files.toSorted(), names.folders], [Object.keys(files), [long]]);
    }
  });

function onFoldingDisk(title: string, body: (t: TestContext, disk: string) => Promise<void>): void {
  test(`${title} [full]`, async (t) => {
    const disk = foldingDirectory();
    return disk === undefined ? t.skip(NO_FOLDING_DISK) : body(t, disk);
  });
}

/** Returns executors on both kinds of disk, and a builder of inputs. */
async function executors(t: TestContext, workDir: string) {
  const folder = temporaryFolder(t);
  const files = executorFileStore(testBlobs(join(folder, 'blobs')).store);
  write(folder, { file: 'given\n' });
  const [blob] = await files.takeFiles([join(folder, 'file')]);
  const given = (paths: Record<string, string[]>, single = false): ExecutionOptions => ({
    inputs: Object.entries(paths).map(([variable, list]) => ({
      variable,
      single,
      files: list.map((path) => ({ path, ...blob!, executable: false })),
    })),
    spec: {
      files: {
        inputs: Object.keys(paths).map((variable) => ({ variable, param: 'p' })),
        outputs: [],
      },
    },
  });
  return { exact: bench(t, { files }).run, folding: bench(t, { files, workDir }).run, given };
}

onFoldingDisk('clashing inputs and source files fail the module', async (t, disk) => {
  const { exact, folding, given } = await executors(t, disk);
  const cases: [Record<string, string[]>, string][] = [
    [{ IN: ['a', 'A'] }, '"IN/a" and "IN/A"'],
    [{ IN: ['d/a', 'D/b'] }, '"IN/d" and "IN/D"'],
    [{ IN: ['a'], in: ['b'] }, '"IN" and "in"'],
    [{ [SOURCE_VARIABLE]: ['É', 'é'] }, '"É" and "é"'],
    [{ [SOURCE_VARIABLE]: ['BUILD', 'build/a'] }, '"BUILD" and "build"'],
  ];
  for (const [paths, names] of cases) {
    assert.equal((await exact(command('echo ran', given(paths)))).tail, 'ran\n');
    const { error } = await folding(command('true', given(paths)));
    assert.equal(error?.code, 'MODULE_INPUT');
    assert.ok(error.message.includes(names), error.message);
  }
  const singles = given({ IN: ['a'], in: ['b'] }, true);
  assert.equal((await folding(command('cat "$IN" "$in"', singles))).tail, 'given\ngiven\n');
  const env = { v: 'x'.repeat(200_000), V: 'y'.repeat(200_001) };
  assert.equal((await folding(command('echo ${#v} ${#V}', { env }))).tail, '200000 200001\n');
});

onFoldingDisk(
  'a cache is a miss if its file names clash with each other or with source files',
  async (t, disk) => {
    const { exact, folding, given } = await executors(t, disk);
    for (const [made, expected] of [
      ['d/a d/b', /^true\ngiven\na\nb\nown\n$/],
      ['d/a d/A', /cannot tell "d\/a" and "d\/a" apart.*\nfalse\ngiven\nown\n$/i],
      ['d/OWN', /cannot tell "d\/OWN" and "d\/own" apart.*\nfalse\ngiven\nown\n$/],
    ] as const) {
      let archive: Cid | undefined;
      const cache = {
        paths: ['d'],
        kept: ({ cid }: { cid: Cid }) => void (archive = cid),
        failed: () => {},
      };
      await exact(
        command(`mkdir d; touch ${made}`, {
          caches: [{ ...cache, archive, hit: false, keep: 'always' }],
        }),
      );
      const { tail, error } = await folding(
        command('echo $SKEIN_CACHE_HIT; cat d/own; ls d', {
          ...given({ [SOURCE_VARIABLE]: ['d/own'] }),
          caches: [{ ...cache, archive, hit: true, keep: undefined }],
        }),
      );
      assert.match(error?.message ?? tail, expected);
    }
  },
);

onFoldingDisk('a checkpoint with a clashing symlink is refused', async (t, work) => {
  const entry = { source: '', executable: false };
  const files = [
    { ...entry, path: 'last' },
    { ...entry, path: 'LAST', link: 'last' },
  ];
  const head = { folder: 'state', everyMs: 1000, files };
  const checkpoints = new Checkpoints({ head, work, copyFolder: () => work, taken: () => {} });
  await assert.rejects(checkpoints.start(t.signal), /checkpoint: .*"last" and "LAST"/);
});

onFoldingDisk('a fetched repository is refused if the selected files clash', async (t, disk) => {
  if (skip) return t.skip(skip);
  git(
    disk,
    'clone',
    '-q',
    checkout(await home(t), 'origin', { 'd/a': '1', 'd/A': '2', b: '' }),
    '.',
  );
  await assert.rejects(findInCheckout(['.'], disk), /includes "d\/A" and "d\/a"/);
  assert.deepEqual([...(await findInCheckout(['b'], disk)).files.keys()], ['b']);
});
