import assert from 'node:assert/strict';
import test from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import type { GitFacts } from '../../../src/records/run.ts';

const text = 'concurrency: ci-${{ git.ref-key }}\nmodules: { a: { run: make } }';
const MAIN = { branch: 'main', tag: '', commit: 'a', dirty: false, repository: 'team/app' };

async function groupOf(
  facts?: Partial<GitFacts>,
  repositoryUrl?: string,
): Promise<string | undefined> {
  const pipeline = await loadPipeline({ text, directory: null });
  const options = {
    ...(facts && { git: { ...MAIN, ...facts } }),
    ...(repositoryUrl && { repositoryUrl }),
  };
  return (await compileRun(pipeline, {}, options)).concurrency?.group;
}

test('`git.ref-key` differs for each repository and ref, but not for each commit', async () => {
  const groups = await Promise.all([
    groupOf({}),
    groupOf({ repository: 'team/site' }),
    groupOf({}, 'https://one.test/team/app'),
    groupOf({}, 'https://two.test/team/app'),
    groupOf({ branch: '', tag: 'main' }),
    ...['Main', "it's}}", 'tags/main', 'x'.repeat(200), 'x'.repeat(201)].map((branch) =>
      groupOf({ branch }),
    ),
    ...[1, 2].map((number) => groupOf({ branch: '', ref: `refs/pull/${number}/head` })),
  ]);
  assert.equal(new Set(groups.map((group) => group!.toLowerCase())).size, groups.length);
  assert.match(groups[0]!, /^ci-team\/app@main-\w{12}$/);
  assert.equal(await groupOf({ commit: 'b', tag: 'v1' }), groups[0]);
});

test('a run whose repository or ref is unknown shares no group', async () => {
  for (const facts of [undefined, { repository: '' }, { branch: '' }])
    assert.equal(await groupOf(facts), undefined);
});

test('`git.ref-key` is refused outside the name of a group', async () => {
  const elsewhere = 'modules: { a: { run: "echo ${{ git.ref-key }}" } }';
  await assert.rejects(loadPipeline({ text: elsewhere, directory: null }), /only in the name of/);
});
