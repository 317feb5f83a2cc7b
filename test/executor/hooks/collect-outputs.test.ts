/** Collecting a command's outputs from its working directory. */
import assert from 'node:assert/strict';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test from 'node:test';
import { collectOutputs } from '../../../src/executor/hooks/outputs.ts';

test('output collection stores the correct content for every link to the same file', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-links-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const work = join(folder, 'work');
  mkdirSync(work);
  const names = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const name of names) {
    writeFileSync(join(work, name), name);
    symlinkSync(name, join(work, `link-${name}`));
  }
  const files = await collectOutputs(work, [{ name: 'all', pattern: '**' }], join(folder, 'taken'));
  assert.deepEqual(
    files.map(({ path, taken }) => [path, readFileSync(taken, 'utf8')]),
    [...names.map((name) => [name, name]), ...names.map((name) => [`link-${name}`, name])],
  );
});

test('a directory output includes all its contents, even files that glob patterns would skip', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-folder-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const work = join(folder, 'work');
  const names = ['.htaccess', '.well-known/security.txt', 'index.html'];
  for (const name of names) {
    mkdirSync(join(work, 'site', dirname(name)), { recursive: true });
    writeFileSync(join(work, 'site', name), name);
  }
  const files = await collectOutputs(
    work,
    [{ name: 'site', pattern: 'site/' }],
    join(folder, 'taken'),
  );
  assert.deepEqual(
    files.map(({ path, taken }) => [path, taken === '' ? '' : readFileSync(taken, 'utf8')]),
    [...names.map((name) => [`site/${name}`, name]), ['site', ''], ['site/.well-known', '']],
  );
  await assert.rejects(
    collectOutputs(work, [{ name: 'none', pattern: 'sites' }], join(folder, 'taken')),
    /output "none": no file matches "sites"; did you mean "site"\?$/,
  );
});

test('an optional output may be missing, but other output errors still cause a failure', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-optional-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const work = join(folder, 'work');
  mkdirSync(join(work, 'empty'), { recursive: true });
  writeFileSync(join(work, 'there'), '');
  symlinkSync('/etc/hostname', join(work, 'away'));
  const take = (...patterns: string[]): Promise<string[]> =>
    collectOutputs(
      work,
      patterns.map((pattern) => ({ name: pattern, pattern, optional: true })),
      join(folder, 'taken'),
    ).then((files) => files.map(({ output }) => output));
  assert.deepEqual(await take('gone', 'empty', '*.log', 'there'), ['there']);
  await assert.rejects(take('away'), /"away" .*points outside/);
});

test('suggests the likely path for an output that matches nothing', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-near-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const work = join(folder, 'work');
  mkdirSync(join(work, 'out'), { recursive: true });
  for (const name of ['report.md', 'out/IMG_1.JPG']) writeFileSync(join(work, name), '');
  for (const [pattern, says] of [
    ['reprot.md', 'no file matches "reprot.md"; did you mean "report.md"?'],
    ['out/*.jpg', 'no file matches "out/*.jpg"; did you mean "out/IMG_1.JPG"?'],
    ['film.mkv', 'no file matches "film.mkv"'],
    ['gone/a', 'no file matches "gone/a"'],
  ] as const)
    await assert.rejects(collectOutputs(work, [{ name: 'o', pattern }], join(folder, 'taken')), {
      message: `output "o": ${says}`,
    });
});

test('output collection rejects an oversized file list before moving any files [full]', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-many-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const work = join(folder, 'work');
  const deep = join(work, ...Array.from({ length: 4 }, (_, i) => String(i).repeat(230)));
  mkdirSync(deep, { recursive: true });
  for (let i = 0; i < 800; i++) writeFileSync(join(deep, String(i)), '');
  const outputs = Array.from({ length: 64 }, (_, i) => ({ name: `o${i}`, pattern: '*/*/*/*/*' }));
  await assert.rejects(
    collectOutputs(work, outputs, join(folder, 'taken')),
    /the list of all outputs is longer than/,
  );
  assert.equal(readdirSync(deep).length, 800);
});
