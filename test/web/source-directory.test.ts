/** The browser must select the same source files as `skein run`. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { findSource } from '../../src/pipeline/files/source/find-source.ts';
import { SourceDirectory } from '../../src/web/new-run/source-directory.ts';

const tree = {
  '.gitignore': 'dist\n*.log\nbuild/\n',
  '.skeinignore': '!keep.log\nnotes.md\n',
  '.env': '',
  'a.py': '',
  'a.log': '',
  'keep.log': '',
  'notes.md': '',
  'dist/app.js': '',
  'dist/app.log': '',
  'dist/.env': '',
  'ci/pipeline.yaml': '',
  'src/.gitignore': '/local.c\n!debug.log\n',
  'src/local.c': '',
  'src/debug.log': '',
  'src/main.c': '',
  'src/main.h': '',
  'src/deep/local.c': '',
  'src/build/out.c': '',
};

function directoryOf(files: Readonly<Record<string, string>>): Promise<SourceDirectory<Blob>> {
  const blobs = Object.entries(files).map(([name, text]) => [name, new Blob([text])] as const);
  return SourceDirectory.of('app', new Map(blobs));
}

test('the web UI reads a .skeinignore in UTF-16, but no .gitignore', async () => {
  const utf16 = (text: string): Blob => new Blob([Buffer.from(`\ufeff${text}\r\n`, 'utf16le')]);
  const files = {
    '.gitignore': utf16('b'),
    '.skeinignore': utf16('a'),
    a: utf16(''),
    b: utf16(''),
  };
  const directory = await SourceDirectory.of('app', new Map(Object.entries(files)));
  const selected = directory.select('', ['.']).files;
  assert.deepEqual([...selected.keys()], ['.gitignore', '.skeinignore', 'b']);
});

test('the web UI selects the same source files as the CLI [full]', async (t) => {
  const top = mkdtempSync(path.join(tmpdir(), 'skein-source-'));
  t.after(() => rmSync(top, { recursive: true }));
  for (const [name, text] of Object.entries(tree)) {
    mkdirSync(path.dirname(path.join(top, name)), { recursive: true });
    writeFileSync(path.join(top, name), text);
  }
  const directory = await directoryOf(tree);
  const cases: readonly (readonly [string, ...string[]])[] = [
    ['', '.'],
    ['', '.', '.env', 'dist'],
    ['', 'src', '*.py', '!src/deep'],
    ['', 'src/*.{c,h}'],
    ['', '**/*.c'],
    ['src', '.'],
    ['ci', '..', '!../src'],
    ['ci', '.', '../src'],
  ];
  for (const [base, ...patterns] of cases) {
    const { files } = await findSource(patterns, path.join(top, base));
    const selected = directory.select(base, patterns).files;
    assert.deepEqual([...selected.keys()], [...files.keys()].sort(), patterns.join(' '));
  }
});

test('source file selection skips .git and honours .git/info/exclude', async () => {
  const directory = await directoryOf({
    '.git/config': '',
    '.git/info/exclude': 'private',
    '.skeinignore': '!.git',
    'sub/.git': '',
    private: '',
  });
  assert.deepEqual([...directory.select('', ['.']).files.keys()], ['.skeinignore']);
  assert.throws(() => directory.select('', ['.git/config']), /matches no files/);
});

test('source file selection rejects patterns that match nothing or point outside the directory', async () => {
  const directory = await directoryOf(tree);
  assert.throws(() => directory.select('', ['.', 'lib']), /lib, which matches no files/);
  assert.throws(() => directory.select('ci', ['../..']), /outside app/);
});

test("source file selection applies ignore files from the pipeline's parent directories in a checkout", async () => {
  const directory = await directoryOf({ ...tree, '.git/HEAD': '' });
  assert.ok(!directory.select('src', ['.']).files.has('build/out.c'));
});
