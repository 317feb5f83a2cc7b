/** Goal: filters follow GitHub's rules, and only a repository's own server gets its login. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { DryRunUploads } from '../../../../../src/io/blobs/uploads.ts';
import {
  skipMarkerIn,
  whyExcluded,
} from '../../../../../src/features/repositories/io/git/filters.ts';
import { submoduleRemote } from '../../../../../src/features/repositories/io/git/remote.ts';
import { compileRun } from '../../../../../src/pipeline/compile/compile.ts';
import { attachedFilesOf } from '../../../../../src/pipeline/compile/origin.ts';
import { compileRegistration } from '../../../../../src/pipeline/compile/registration.ts';
import { loadPipeline } from '../../../../../src/pipeline/load.ts';
import type { GitFacts } from '../../../../../src/records/run.ts';

const push: GitFacts = { branch: 'main', tag: '', commit: 'a', dirty: false, event: 'push' };
const pullRequest = { number: 7, head: 'fix', base: 'main', isFork: true };
const events: readonly GitFacts[] = [
  push,
  { ...push, event: 'tag', branch: '', tag: 'v1' },
  { ...push, event: 'pull-request', branch: '', pullRequest },
  { ...push, event: 'manual' },
];

const load = (top: string) =>
  loadPipeline({ text: `${top}\nmodules: { a: { run: make } }`, directory: null });

async function runsFor(written: string, changed?: string[]): Promise<string> {
  const { on } = await load(`on: ${written}`);
  const reasons = events.map((git) => whyExcluded(on, git, changed));
  return events.flatMap(({ event }, at) => (reasons[at] === undefined ? event : [])).join(' ');
}

test('`on` selects events, branches and tags', async () => {
  for (const [on, expected] of Object.entries({
    '{ overlap: replace }': 'push tag pull-request manual',
    '[push, pull-request]': 'push tag pull-request manual',
    push: 'push tag manual',
    '{ pull-request: null }': 'pull-request manual',
    '{ schedule: "@daily" }': 'manual',
    '{ push: { branches: main } }': 'push manual',
    '{ push: { tags: "v*" } }': 'tag manual',
    '{ push: { branches: ["**", "!main"] } }': 'manual',
    '{ pull-request: { branches: fix } }': 'manual',
    '{ push: { paths: unknown } }': 'push tag manual',
  }))
    assert.equal(await runsFor(on), expected, on);
});

test('path patterns start at the top, and the last match decides', async () => {
  for (const [paths, matching, other] of [
    ['"*.js"', 'app.js', 'src/app.js'],
    ['"**.js"', 'src/js/app.js', 'app.jsx'],
    ['"docs/**/*.md"', 'docs/README.md', 'a/docs/b.md'],
    ['"**/README.md"', 'README.md', 'aREADME.md'],
    ['"**", "!**/*.md"', '.env', 'a.md'],
    ['"*.md", "!README.md", "README*"', 'README.md', 'docs/a.md'],
  ] as const) {
    const on = `{ push: { paths: [${paths}] } }`;
    assert.equal(await runsFor(on, [other, matching]), 'push tag manual', on);
    assert.equal(await runsFor(on, [other]), 'tag manual', on);
  }
});

test('the usual spellings of [skip ci] are recognised', () => {
  for (const marker of ['[skip ci]', '[CI SKIP]', '[no ci]', '[skip actions]', 'skip-checks: true'])
    assert.equal(skipMarkerIn(`Fix\n\n${marker}`), marker);
  assert.equal(skipMarkerIn('Do not skip ci'), undefined);
});

test('a submodule gets the login only on the server of its parent', () => {
  const parent = { url: 'https://a.test/team/app.git', login: { secret: 'T', token: 't' } };
  for (const url of ['../lib', 'https://a.test/team/lib', 'git@a.test:team/lib']) {
    const own = { url: 'https://a.test/team/lib' };
    assert.deepEqual(submoduleRemote(url, parent), { ...parent, ...own });
    assert.deepEqual(submoduleRemote(url, { url: parent.url }), own);
  }
  for (const url of ['http://a.test/x', 'https://a.test:8/x', 'https://a.test@b.test/x'])
    assert.deepEqual(submoduleRemote(url, parent), { url });
  for (const url of ['/srv/x', 'file:///srv/x', 'x', 'git@b.test:x', 'ext::x', '--x'])
    assert.equal(typeof submoduleRemote(url, parent), 'string', url);
  assert.equal(typeof submoduleRemote('../x', { url: 'git@a.test:team/app' }), 'string');
});

test('registering a file with `on.push` keeps its schedule, and points to --repo', async () => {
  const doubts: string[] = [];
  const { on } = await compileRegistration(
    await load('on: { push: {}, schedule: "0 3 * * *" }'),
    {},
    { place: new DryRunUploads(), onDoubt: (doubt) => void doubts.push(doubt) },
  );
  assert.deepEqual([on!.schedule.length, on!.push], [1, undefined]);
  assert.match(doubts.join(), /`on.push` starts runs only in a followed repository.*--repo/);
});

test('the values of an event need no checkout, and are kept when a run is repeated', async () => {
  const pipeline = await load(
    'params: { e: { default: "${{ git.event }}" } }\nenv: { N: "${{ git.pull-request }}" }',
  );
  assert.equal((await compileRun(pipeline)).params['e'], '');
  const spec = await compileRun(pipeline, {}, { git: events[2]! });
  assert.equal(spec.params['e'], 'pull-request');
  assert.match(spec.env['N']!, /\(7\)/);
  assert.deepEqual(await compileRun(pipeline, {}, { beside: attachedFilesOf(spec) }), spec);
});

test('the compiler opens the paths that a pipeline names only through disk.ts', () => {
  const cwd = path.join(import.meta.dirname, '../../../../../src/pipeline');
  const direct = globSync('**/*.ts', { cwd }).filter((file) =>
    /^import (?!type |\{ constants \})[^;]*'node:fs/m.test(
      readFileSync(path.join(cwd, file), 'utf8'),
    ),
  );
  // These open only their own files or paths that are already checked, or never run for a commit.
  assert.equal(
    direct
      .map((file) => path.basename(file, '.ts'))
      .toSorted()
      .join(' '),
    'disk history links load-script load-tasks name-clashes output-rows portable-repository probe probe-cache probe-main remote-checkout run-git source-repository task-entry',
  );
});
