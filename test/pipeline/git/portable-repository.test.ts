/** Goal: real git works in the `.git` that a run sends, which holds nothing private. */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, utimesSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { findSource } from '../../../src/pipeline/files/source/find-source.ts';
import { withRepository } from '../../../src/pipeline/files/source/source-repository.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { failure } from '../helpers.ts';
import { checkout, commit, git, home, skip, write } from './checkout.ts';

/** Copies the files that a run would send to a new directory, as a node does. */
async function received(directory: string, depth = 0, patterns = ['.']): Promise<string> {
  const work = mkdtempSync(path.join(process.env['HOME']!, 'work-'));
  await withRepository(await findSource(patterns, directory), { depth }, async ({ files }) => {
    for (const [where, { file }] of files) cpSync(file, path.join(work, where));
  });
  return work;
}

function project(parent: string): string {
  const top = checkout(parent, 'top', { readme: '1' });
  git(top, 'tag', '-am', 'Release', 'v1');
  commit(top, { 'web/é': '1', 'web/b': '1' });
  commit(top, { 'web/b': '2', readme: '2' });
  return top;
}

function assertAgree(work: string, original: string, ...commands: string[]): void {
  for (const args of commands.map((command) => command.split(' ')))
    assert.equal(git(work, ...args), git(original, ...args), args.join(' '));
}

test(
  'git commands give the same output in an uploaded repository as in the original [full]',
  { skip },
  async (t) => {
    const parent = await home(t);
    const main = project(parent);
    git(main, 'config', 'remote.origin.url', 'https://user:made-up@example.org/r');
    const top = path.join(parent, 'linked');
    git(main, 'worktree', 'add', '-qb', 'topic/x', top);
    commit(main, { private: 'on another branch' });
    git(main, 'tag', 'v2');
    const clean = await received(top, 0, ['.', '!readme']);
    assertAgree(clean, top, 'status -sb', 'describe --dirty', 'log --stat');
    assert.doesNotMatch(readFileSync(path.join(clean, '.git/config'), 'utf8'), /made-up/);
    assert.throws(() => git(clean, 'cat-file', '-e', git(main, 'rev-parse', 'HEAD:private')));
    write(top, { staged: 's', untracked: 'u', readme: '3' });
    git(top, 'add', 'staged');
    rmSync(path.join(top, 'web/b'));
    const dirty = await received(top);
    assertAgree(dirty, top, 'status -sb', 'describe --dirty', 'diff', 'diff --cached');
    assert.equal(git(dirty, 'fsck', '--strict'), '');
  },
);

test(
  'an uploaded subdirectory becomes the repository root without changing commit IDs [full]',
  { skip },
  async (t) => {
    const top = project(await home(t));
    const web = path.join(top, 'web');
    const work = await received(web);
    assertAgree(work, web, 'status -s', 'describe --dirty', 'log --format=%H', 'ls-files');
    assert.equal(git(work, 'diff', 'v1'), git(web, 'diff', '--relative', 'v1'));
    write(work, { b: 'changed' });
    assert.equal(git(work, 'status', '-s'), ' M b');
    git(work, 'reset', '-q', '--hard');
    assert.equal(git(work, 'status', '-s'), '');
    assert.equal(readFileSync(path.join(work, 'b'), 'utf8'), '2');
  },
);

test(
  'truncates uploaded git history in the same way as `git clone --depth` [full]',
  { skip },
  async (t) => {
    const parent = await home(t);
    const top = project(parent);
    git(top, 'checkout', '-qb', 'side', 'v1');
    commit(top, { side: '' });
    git(top, 'merge', '-qm', 'Merge', 'main');
    git(parent, 'clone', '-q', '--depth=2', `file://${top}`, 'shallow');
    const shallow = path.join(parent, 'shallow');
    git(top, 'checkout', '-q', '--detach');
    for (const work of [await received(top, 2), await received(shallow)]) {
      assertAgree(work, shallow, 'log --format=%H', 'status -s', 'tag');
      assert.equal(git(work, 'fsck'), '');
    }
  },
);

test(
  'packaging the same checkout twice produces the same source tree [full]',
  { skip },
  async (t) => {
    const parent = await home(t);
    const top = project(parent);
    const params = async (source: string, directory = top): Promise<unknown> => {
      const text = `source: ${source}\nmodules: { a: { run: a } }`;
      const pipeline = await loadPipeline({ text, directory });
      return (await compileRun(pipeline, {}, { place: new DryRunUploads() })).params;
    };
    const first = await params('{ git: true }');
    assert.deepEqual(await params('{ paths: [.], git: true, depth: 0 }'), first);
    assert.notDeepEqual(await params('{ paths: . }'), first);
    write(parent, { 'plain/a': '' });
    for (const [source, directory, expected] of [
      ['{ git: true }', path.join(parent, 'plain'), /is not in a git checkout/],
      ['{ depth: 1 }', top, /`depth` needs `git: true`/],
      ['{ paths: [., .git], git: true }', top, /also includes `.git`/],
    ] as const)
      assert.match(
        (await failure(params(source, directory), 'PIPELINE_INVALID')).message,
        expected,
      );
  },
);

test(
  "packaging a repository does not write to the checkout's pack directory [full]",
  { skip },
  async (t) => {
    const top = project(await home(t));
    const packs = path.join(top, '.git/objects/pack');
    utimesSync(packs, 1, 1);
    await received(top);
    assert.equal(statSync(packs).mtimeMs, 1000);
  },
);
