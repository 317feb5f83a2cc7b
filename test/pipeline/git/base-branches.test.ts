/** Goal: with `base: true`, real git compares a branch with its base as it does in the checkout. */
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { checkout, commit, copyGitFile, git, home, skip } from './checkout.ts';

/** Returns a directory with the `.git` that a run would send, and the run's warnings. */
async function sent(directory: string, source = 'git: true, base: true') {
  const work = mkdtempSync(path.join(process.env['HOME']!, 'work-'));
  const place = new DryRunUploads();
  const putKnown = place.putKnown.bind(place);
  place.putKnown = (folder, files) => {
    for (const { file } of files) copyGitFile(file, work);
    return putKnown(folder, files);
  };
  const warnings: string[] = [];
  const text = `source: { ${source} }\nmodules: { a: { run: ls } }`;
  const pipeline = await loadPipeline({ text, directory });
  await compileRun(pipeline, {}, { place, onDoubt: (doubt) => warnings.push(doubt) });
  const refs = git(work, 'for-each-ref', '--format=%(refname:lstrip=2)').split('\n').join(' ');
  return { work, refs, warning: warnings.join('\n') };
}

/** `feature` merges a branch that is older than its merge base with `trunk`, which has moved on. */
function upstream(parent: string): string {
  const top = checkout(parent, 'upstream', { a: '0' });
  git(top, 'branch', '-m', 'trunk');
  for (const a of '12') commit(top, { a });
  git(top, 'checkout', '-qb', 'side');
  commit(top, { side: '' });
  git(top, 'checkout', '-q', 'trunk');
  for (const a of '345') commit(top, { a });
  git(top, 'checkout', '-qb', 'feature');
  commit(top, { b: '1' });
  git(top, 'merge', '-qm', 'Merge', 'side');
  commit(top, { b: '2' });
  git(top, 'checkout', '-q', 'trunk');
  for (const a of '67') commit(top, { a });
  return top;
}

function clone(parent: string, name: string, ...options: string[]): string {
  git(parent, 'clone', '-qb', 'feature', ...options, `file://${parent}/upstream`, name);
  return path.join(parent, name);
}

function assertCompares(work: string, original: string): void {
  for (const args of [
    ['merge-base', '--all', 'origin/trunk', 'HEAD'],
    ['diff', '--name-only', 'origin/HEAD...HEAD'],
    ['rev-list', '--count', '--left-right', 'origin/trunk...HEAD'],
  ])
    assert.equal(git(work, ...args), git(original, ...args), args.join(' '));
  assert.equal(git(work, 'rev-parse', 'trunk'), git(original, 'rev-parse', 'origin/trunk'));
  git(work, 'fsck', '--strict');
}

test(
  'the merge base is sent at any depth, from a checkout or a URL [full]',
  { skip },
  async (t) => {
    const parent = await home(t);
    const url = upstream(parent);
    const own = clone(parent, 'own');
    for (const [from, depth, count] of [
      ['true', 0, '12'],
      ['true', 1, '10'],
      [`${url}, ref: feature`, 1, '10'],
    ] as const) {
      const { work, refs, warning } = await sent(own, `git: ${from}, base: true, depth: ${depth}`);
      assert.deepEqual([refs, warning], ['feature trunk origin/HEAD origin/trunk', '']);
      assertCompares(work, own);
      assert.equal(git(work, 'rev-list', '--count', '--all'), count);
    }
    assert.equal((await sent(own, 'git: true')).refs, 'feature');
    git(own, 'checkout', '-q', '--detach');
    assertCompares((await sent(own)).work, own);
  },
);

test('on the default branch, unpushed commits differ from the base [full]', { skip }, async (t) => {
  const parent = await home(t);
  upstream(parent);
  const own = clone(parent, 'own', '--origin=github');
  git(own, 'checkout', '-q', 'trunk');
  commit(own, { unpushed: '' });
  const { work } = await sent(own);
  assert.equal(git(work, 'diff', '--name-only', 'origin/trunk...trunk'), 'unpushed');
});

test(
  'without a remote, the base is the only one of main and master [full]',
  { skip },
  async (t) => {
    const own = checkout(await home(t), 'own', { a: '0' });
    git(own, 'checkout', '-qb', 'feature');
    assert.equal((await sent(own)).refs, 'feature main origin/HEAD origin/main');
    git(own, 'branch', 'master');
    const { refs, warning } = await sent(own);
    assert.equal(refs, 'feature');
    assert.match(warning, /default branch of the checkout is not known/);
  },
);

test('a shallow clone without a base or a merge base warns [full]', { skip }, async (t) => {
  const parent = await home(t);
  upstream(parent);
  assert.match((await sent(clone(parent, 'one', '--depth=1'))).warning, /is not known/);
  const { work, warning } = await sent(clone(parent, 'all', '--depth=1', '--no-single-branch'));
  assert.match(warning, /no commit in common with trunk.*--unshallow/);
  git(work, 'fsck', '--strict');
});

test('`base` needs `git`', async () => {
  const text = 'source: { base: true }\nmodules: { a: { run: ls } }';
  await assert.rejects(loadPipeline({ text, directory: '.' }), /`base` needs `git: true`/);
});

test('only modules with `.git` get a base, and only without a merge base', { skip }, async (t) => {
  const directory = checkout(await home(t), 'app', { a: '0' });
  const text = `source: { git: true, base: true }
modules:
  all: { run: ls }
  own: { run: ls, env: { NX_BASE: mine } }
  some: { run: ls, source: [a] }
  none: { run: ls, source: false }`;
  const bases = async (): Promise<string[]> => {
    const pipeline = await loadPipeline({ text, directory });
    const { modules } = await compileRun(pipeline, {}, { place: new DryRunUploads() });
    return modules.map(({ env }) => [env['TURBO_SCM_BASE'], env['NX_BASE']].join(' ').trim());
  };
  const onMain = await bases();
  const empty = onMain[0]!.split(' ')[0]!;
  assert.deepEqual(onMain, [`${empty} ${empty}`, `${empty} mine`, '', '']);
  assert.equal(git((await sent(directory)).work, 'diff', '--name-only', empty, 'HEAD'), 'a');
  git(directory, 'checkout', '-q', '--detach');
  assert.deepEqual(await bases(), onMain);
  git(directory, 'checkout', '-qb', 'feature');
  assert.deepEqual(await bases(), ['', 'mine', '', '']);
});

test('main and master get a base even if the default branch is another', { skip }, async (t) => {
  const directory = checkout(await home(t), 'app', { a: '0' });
  const text = 'source: { git: true, base: true }\nmodules: { a: { run: ls } }';
  for (const [defaultBranch, branch, expected] of [
    ['develop', 'main', true],
    ['develop', 'master', true],
    ['develop', 'feature', false],
    ['main', 'master', false],
  ] as const) {
    const tracked = `refs/remotes/origin/${defaultBranch}`;
    git(directory, 'update-ref', tracked, 'HEAD');
    git(directory, 'symbolic-ref', 'refs/remotes/origin/HEAD', tracked);
    git(directory, 'checkout', '-qB', branch);
    const pipeline = await loadPipeline({ text, directory });
    const { modules } = await compileRun(pipeline, {}, { place: new DryRunUploads() });
    assert.equal('TURBO_SCM_BASE' in modules[0]!.env, expected, `${branch} of ${defaultBranch}`);
  }
});
