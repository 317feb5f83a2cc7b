/** Goal: `source` selects the files that real git sees, and reports what would surprise the user. */
import assert from 'node:assert/strict';
import { lstatSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { findSource } from '../../../src/pipeline/files/source/find-source.ts';
import { byTier } from '../../support/tiers.ts';
import { checkout, commit, git, home, skip, write } from './checkout.ts';

async function sent(directory: string, patterns = ['.'], out?: string): Promise<string[]> {
  const { files, links } = await findSource(patterns, directory, { out });
  return [...files.keys(), ...links.keys()].sort();
}

async function warned(directory: string, patterns = ['.'], out?: string): Promise<string> {
  return (await findSource(patterns, directory, { out, isDownloaded: () => true })).warnings.join(
    '\n',
  );
}

function seenByGit(directory: string): string[] {
  return git(directory, 'ls-files', '-zco', '--exclude-standard')
    .split('\0')
    .filter((name) => lstatSync(path.join(directory, name), { throwIfNoEntry: false })?.isFile())
    .sort();
}

const folders = ['', 'a/', 'a/b/', 'build/', 'a/build/', 'with space/', '[x]/'];
const names = [
  'x.o',
  'y.c',
  'Z.LOG',
  'z.log',
  '#h',
  '!n',
  'é',
  'new\nline',
  '-f',
  '"q"',
  '*',
  'e ',
];
const rules = [
  '*.o',
  '!x.o',
  'build',
  'build/',
  '/a',
  '!a',
  'a/**',
  '!*/',
  '*',
  '!*.c',
  '**/b',
  'a/*/y.c',
  '*.log',
  '\\#h',
  '\\!n',
  '[[:upper:]]*',
  '?',
  '\\[x]',
  'e\\ ',
  '[!a-y]*',
  '\\*',
  'a/**/*.c',
];

test('file selection matches `git ls-files` for random checkouts [both]', { skip }, async (t) => {
  const parent = await home(t);
  for (let seed = 1; seed <= byTier(3, 60); seed++) {
    let state = seed * 7919;
    const pick = (list: readonly string[]): string =>
      list[(state = (state * 48_271) % 2_147_483_647) % list.length]!;
    const files = (count: number): Record<string, string> =>
      Object.fromEntries(Array.from({ length: count }, () => [pick(folders) + pick(names), 'x']));
    const ignored = (): string => `${pick(rules)}\n${pick(rules)}\n`;
    const tracked = files(8);
    const top = checkout(parent, `r${seed}`, { keep: '', 'a/keep': '', ...tracked });
    rmSync(path.join(top, Object.keys(tracked)[0]!));
    write(parent, { '.config/git/ignore': ignored() });
    write(top, { ...files(40), '.git/info/exclude': ignored(), '.gitignore': ignored() });
    write(top, { [`${pick(folders)}.gitignore`]: ignored() });
    for (const directory of [top, path.join(top, 'a')])
      assert.deepEqual(await sent(directory), seenByGit(directory), `seed ${seed}, ${directory}`);
  }
});

test(
  'git submodules use their own ignore rules, and empty submodules are reported [full]',
  { skip },
  async (t) => {
    const parent = await home(t);
    const library = checkout(parent, 'library', {
      '.gitignore': '*.tmp',
      'a.gen': '',
      'b.tmp': '',
    });
    const top = checkout(parent, 'top', { '.gitignore': '*.gen\nvendor' });
    git(top, 'submodule', 'add', '-f', library, 'vendor/lib');
    write(top, { 'vendor/lib/src/c.gen': '', 'vendor/lib/src/d.tmp': '', 'vendor/junk': '' });
    const inside = ['.gitignore', 'a.gen', 'b.tmp', 'src/c.gen'].map(
      (name) => `vendor/lib/${name}`,
    );
    assert.deepEqual(await sent(top), ['.gitignore', '.gitmodules', ...inside]);
    assert.deepEqual(await sent(top, ['vendor/lib/src']), ['vendor/lib/src/c.gen']);
    rmSync(path.join(top, 'vendor/lib'), { recursive: true });
    mkdirSync(path.join(top, 'vendor/lib'));
    write(top, {
      'big.bin': `version https://git-lfs.github.com/spec/v1\noid sha256:${'a'.repeat(64)}\nsize 9\n`,
    });
    assert.match(await warned(top), /LFS pointers.*`big.bin`.*\n.*empty submodules: `vendor\/lib`/);
  },
);

test(
  "`.skeinignore` and explicit paths override git's rules, even in a sparse worktree [full]",
  { skip },
  async (t) => {
    const parent = await home(t);
    const main = checkout(parent, 'main', {
      '.gitignore': 'dist\n*.o',
      '.env': '',
      a: '',
      'far/b': '',
    });
    write(main, { '.git/info/exclude': 'notes' });
    const top = path.join(parent, 'linked');
    git(main, 'worktree', 'add', '-q', top);
    git(top, 'sparse-checkout', 'set', 'near');
    write(top, { 'dist/c': '', 'dist/c.o': '', 'notes/d': '', 'near/.env': '', 'near/in/e': '' });
    assert.deepEqual(await sent(top), ['.env', '.gitignore', 'a', 'near/in/e']);
    assert.deepEqual(await sent(top, ['notes']), ['notes/d']);
    write(top, { '.skeinignore': '.*\n!dist' });
    assert.deepEqual(await sent(top), ['a', 'dist/c', 'near/in/e']);
    symlinkSync('near', path.join(top, 'link'));
    assert.deepEqual(await sent(top, ['link/in']), ['link/in/e']);
  },
);

test(
  'file selection falls back to the ignore files with a warning if git fails or is missing [full]',
  { skip },
  async (t) => {
    const parent = await home(t);
    const top = checkout(parent, 'top', { '.gitignore': '*.log', 'a.log': '' });
    write(parent, { '.config/git/ignore': '.envrc', 'plain/.envrc': '', 'plain/b': '' });
    write(top, { '.envrc': '' });
    assert.deepEqual(await sent(path.join(parent, 'plain')), ['b']);
    process.env['GIT_INDEX_FILE'] = path.join(parent, 'other');
    assert.deepEqual(await sent(top), ['.gitignore', 'a.log'], 'variables of a hook are ignored');
    delete process.env['GIT_INDEX_FILE'];
    write(top, { '.git/index': 'damaged' });
    assert.deepEqual(await sent(top), ['.gitignore']);
    assert.match(await warned(top), /may lack tracked files, because git failed in .*index/);
    await assert.rejects(findSource(['.'], top, { isFetched: true }), /cannot be listed/);
    const { PATH } = process.env;
    t.after(() => void (process.env['PATH'] = PATH));
    process.env['PATH'] = parent;
    assert.deepEqual(await sent(top), ['.gitignore']);
    assert.match(await warned(top), /may lack tracked files, because git is not installed/);
  },
);

test("exclusion patterns also apply to the pipeline's parent directories", async (t) => {
  const top = path.join(await home(t), 'top');
  write(top, { 'ci/p': '', 'ci/a.pem': '', secret: '', 'd/b.key': '', 'd/c': '' });
  const ci = path.join(top, 'ci');
  assert.deepEqual(await sent(ci, ['..', '!../secret', '!../**/*.{pem,key}']), ['ci/p', 'd/c']);
  assert.deepEqual(await sent(ci, ['../d/*', '.', '!../d/b*', '!../ci/a.pem']), ['ci/p', 'd/c']);
  assert.deepEqual(await sent(ci, ['.', '!../../top/ci/a.pem']), ['p']);
  assert.match(await warned(ci, ['..', '!secret']), /includes `secret`.*write `!..\/secret`/);
});

test(
  'the `--out` directory is not uploaded, and causes a warning if it overlaps the source [full]',
  { skip },
  async (t) => {
    const parent = await home(t);
    const top = checkout(parent, 'top', { a: '' });
    const [results, link] = [path.join(top, 'results'), path.join(top, 'link')];
    write(top, { 'results/r': '', 'results2/s': '' });
    symlinkSync('results', link);
    for (const out of [results, link]) {
      assert.deepEqual(await sent(top, ['.'], out), ['a', 'results2/s']);
      assert.equal(await warned(top, ['.'], out), '');
    }
    assert.match(await warned(top, ['.'], top), /includes files in the `--out` directory/);
    assert.match(
      await warned(top, ['results'], results),
      /includes files in the `--out` directory/,
    );
    commit(top, { 'results/r': '' });
    assert.match(await warned(top, ['.'], results), /leaves out the tracked files in `results`/);
  },
);
