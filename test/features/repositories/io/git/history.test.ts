/** Tests with real git which changes a push is judged on. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import test, { type TestContext } from 'node:test';
import { judgePush, rangesOf } from '../../../../../src/features/repositories/core/judge-push.ts';
import { readRanges } from '../../../../../src/features/repositories/io/git/history.ts';
import { UNTESTED_COMMITS_MAX } from '../../../../../src/features/repositories/io/git/limits.ts';
import { localGit } from '../../../../../src/features/repositories/io/git/remote.ts';
import type { PushCoverage } from '../../../../../src/records/automation/build-queue.ts';
import { checkout, git, home, skip, write } from '../../../../pipeline/git/checkout.ts';

const MARKED = 'Release\n\n[skip ci]';

interface Situation extends Partial<PushCoverage> {
  readonly previous?: string;
  readonly base?: string;
  readonly isPullRequest?: boolean;
}

async function repository(t: TestContext) {
  const app = checkout(await home(t), 'app', { code: '0' });
  const first = git(app, 'rev-parse', 'HEAD');
  const add = (files: Record<string, string>, message = 'Change'): string => {
    write(app, files);
    git(app, 'add', '-A');
    git(app, 'commit', '-qm', message);
    return git(app, 'rev-parse', 'HEAD');
  };
  /** Returns `skip`, `any`, or the files that path filters see for the current commit. */
  const judge = async (situation: Situation = {}): Promise<string> => {
    const { tested = first, previous = tested, base, isPullRequest, ...rest } = situation;
    const commit = git(app, 'rev-parse', 'HEAD');
    const pullRequest = { number: 1, head: 'fix', base: 'main', isFork: false };
    const push = {
      revision: { ref: '', commit, ...(isPullRequest && { pullRequest }) },
      previous,
      coverage: { tested, hasUntestedBuild: false, isOnePush: false, ...rest },
    };
    const isMarked = git(app, 'log', '-1', '--format=%B') === MARKED;
    const changes = await readRanges(localGit(app), commit, rangesOf(push, base));
    const judgement = judgePush(push, { isMarked, ...changes });
    return judgement.type === 'skip' ? 'skip' : (judgement.files?.toSorted().join() ?? 'any');
  };
  return { app, first, add, judge };
}

test('a marker excludes its own commit, or a single push for now [full]', { skip }, async (t) => {
  const { add, judge } = await repository(t);
  const change = add({ code: '1' });
  const marked = add({ code: '2', version: '1', ':odd\n name': '' }, MARKED);
  assert.equal(await judge(), 'code');
  assert.equal(await judge({ isOnePush: true }), 'skip');
  assert.equal(await judge({ tested: change }), 'skip');
  add({ docs: '1' });
  assert.equal(await judge({ previous: marked }), 'code,docs');
  assert.equal(await judge({ previous: marked, tested: change }), 'docs');
  assert.match(await judge({ tested: change }), /code,docs,version/);
});

test('a merge counts its unmarked commits and its own edits [full]', { skip }, async (t) => {
  const { app, first, add, judge } = await repository(t);
  const previous = add({ version: '1', lock: '1' }, MARKED);
  git(app, 'checkout', '-qb', 'fix', first);
  add({ docs: '1' });
  git(app, 'merge', '-q', '--no-commit', 'main');
  add({ lock: '2' });
  assert.equal(await judge({ previous }), 'docs,lock');
  add({ version: '2' }, MARKED);
  assert.equal(await judge({ previous }), 'docs,lock');
});

test('a change that a force-push drops counts until it is tested [full]', { skip }, async (t) => {
  const { app, first, add, judge } = await repository(t);
  const tested = add({ code: '1' });
  git(app, 'reset', '-q', '--hard', first);
  assert.equal(await judge({ previous: tested }), 'code');
  add({ docs: '1' });
  assert.equal(await judge({ tested, previous: first }), 'code,docs');
  add({ version: '1' }, MARKED);
  assert.equal(await judge({ tested: 'f'.repeat(40), previous: first }), 'any');
});

test(
  'a new branch starts from the default branch, unless it owes a run [full]',
  { skip },
  async (t) => {
    const { first, add, judge } = await repository(t);
    add({ code: '1' });
    const fresh = { tested: '', base: add({ version: '1' }, MARKED) };
    assert.equal(await judge(fresh), 'skip');
    assert.equal(await judge({ ...fresh, previous: first }), 'code');
    add({ docs: '1' });
    assert.equal(await judge(fresh), 'docs');
    assert.equal(await judge({ ...fresh, hasUntestedBuild: true }), 'any');
  },
);

test('a pull request is compared with its merge base [full]', { skip }, async (t) => {
  const { app, first, add, judge } = await repository(t);
  const request = { isPullRequest: true, base: add({ other: '1' }) };
  git(app, 'checkout', '-qb', 'fix', first);
  const tested = add({ code: '1' });
  git(app, 'merge', '-qm', MARKED, 'main');
  assert.equal(await judge({ ...request, tested }), 'skip');
  assert.equal(await judge({ ...request, tested: '' }), 'code');
  add({ docs: '1' });
  assert.equal(await judge({ ...request, tested }), 'code,docs');
});

test('markers do not count in a range that is too long to read [full]', { skip }, async (t) => {
  const { app, first, add, judge } = await repository(t);
  const entry = `commit refs/heads/main\ncommitter T <t@example.org> 2000000000 +0000\ndata ${MARKED.length}\n${MARKED}\n`;
  const input = `${entry}from ${first}\n${entry.repeat(UNTESTED_COMMITS_MAX - 1)}`;
  execFileSync('git', ['-C', app, 'fast-import', '--quiet'], { input });
  assert.equal(await judge(), 'skip');
  add({ version: '1' }, MARKED);
  assert.equal(await judge(), 'version');
});
