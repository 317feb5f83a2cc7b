/** Goal: a run records its checkout, and `git.*` affects exactly the modules that read it. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { specProblem } from '../../../src/core/cell/spec/run-spec.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { compileRun, type CompileOptions } from '../../../src/pipeline/compile/compile.ts';
import { attachedFilesOf } from '../../../src/pipeline/compile/origin.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { readGitFacts } from '../../../src/pipeline/git/facts.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { decodeSpec, encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { isSameRequest } from '../../runtime/client/same-request.ts';
import { failure, problemsOf } from '../helpers.ts';
import { checkout, git, home, skip, write } from './checkout.ts';

const facts = { branch: "it's/${{x}}", tag: 'v1', commit: 'a'.repeat(40), dirty: false };

async function compiled(
  text: string,
  options: CompileOptions,
  directory: string | null = null,
): Promise<RunSpec> {
  return compileRun(await loadPipeline({ text, directory }), {}, options);
}

test('the `git.*` expression values match the output of git [full]', { skip }, async (t) => {
  const parent = await home(t);
  assert.equal(await readGitFacts(parent), undefined);
  const top = checkout(parent, 'top', { 'ci/a': '' });
  const ci = path.join(top, 'ci');
  const clean = { branch: 'main', tag: '', commit: git(top, 'rev-parse', 'HEAD'), dirty: false };
  assert.deepEqual(await readGitFacts(ci), clean);
  write(top, { 'build/results/r': '' });
  assert.deepEqual(await readGitFacts(ci), { ...clean, dirty: true });
  assert.deepEqual(await readGitFacts(ci, path.join(top, 'build/results')), clean);
  git(top, 'tag', 'v1.9');
  git(top, 'tag', 'v1.10-rc1');
  git(top, 'tag', '-am', 'Release', 'v1.10');
  git(top, 'checkout', '-q', '--detach');
  const text = 'modules: { a: { if: "git.branch != \'main\'", run: a } }';
  const warnings: string[] = [];
  const spec = await compiled(text, { onDoubt: (each) => warnings.push(each) }, ci);
  assert.deepEqual(spec.git, { ...clean, branch: '', tag: 'v1.10', dirty: true });
  assert.deepEqual(warnings, ['`git.branch` is empty, because HEAD is detached']);
  write(top, { '.git/index': 'damaged' });
  const { message } = await failure(compiled(text, {}, ci), 'PIPELINE_INVALID');
  assert.match(message, /reads `git\.\*`, but git failed/);
});

test('`git.*` is replaced in every kind of expression', async (t) => {
  const folder = await home(t);
  write(folder, {
    'part.yaml':
      'params: { v: { default: "" } }\nmodules: { in: { run: "echo ${{ params.v }} ${{ git.tag }}" } }',
  });
  const spec = await compiled(
    `
concurrency: { group: "g-\${{ git.tag }}", cancel-in-progress: "\${{ !git.dirty }}" }
env: { ALL: "\${{ toJSON(git) }}" }
modules:
  a:
    if: git.dirty
    run: echo "\${{ git.branch }}"
    env: { B: "\${{ git['branch'] }}", C: "\${{ git[format('{0}', 'tag')] }}" }
    cache: { paths: x, key: "k-\${{ git.commit }}" }
    timeout-minutes: \${{ git.dirty && 1 || 2 }}
  b: { run: b, foreach: "\${{ fromJSON(git.dirty && '[1]' || '[1, 2]') }}" }
  c: { run: c, strategy: { matrix: { n: "\${{ fromJSON(git.dirty && '[1]' || '[1, 2]') }}" } } }
  d: { uses: ./part.yaml, with: { v: "\${{ git.commit }}" } }
`,
    { git: facts },
    folder,
  );
  const values = (env: Readonly<Record<string, string>>): string[] =>
    Object.values(evaluateEnv(env, { params: {}, needs: {} }));
  const [a, b, c, d] = spec.modules;
  assert.equal(specProblem(spec), undefined);
  assert.deepEqual(spec.concurrency, { group: 'g-v1', cancelInProgress: true, queue: 'single' });
  assert.deepEqual(JSON.parse(values(b!.env)[0]!), {
    ...facts,
    'default-branch': '',
    repository: '',
    message: '',
    ref: "refs/heads/it's/${{x}}",
    event: '',
    'pull-request': '',
    'head-branch': '',
    'base-branch': '',
    fork: false,
  });
  assert.deepEqual(values(a!.env).slice(1), [facts.branch, 'v1', facts.branch]);
  assert.deepEqual(a!.condition, { text: '(false)', under: 0, open: false, written: 'git.dirty' });
  assert.deepEqual(values({ key: a!.caches![0]!.key }), [`k-${facts.commit}`]);
  assert.equal(a!.timeoutMs, 120_000);
  for (const { foreach } of [b!, c!])
    assert.equal(foreach?.source.type === 'list' && foreach.source.values.length, 2);
  assert.deepEqual(values(d!.env), [facts.commit, 'v1']);
  assert.deepEqual(decodeSpec(encodeSpec(spec)).git, facts);
  const [problem] = await problemsOf('modules: { a: { run: "echo ${{ git.brnch }}" } }');
  assert.match(problem!.hint, /branch/);
  const list = compiled('modules: { a: { run: a, foreach: "${{ git.tags }}" } }', { git: facts });
  assert.match((await failure(list, 'PIPELINE_INVALID')).message, /`tags` is not one of/);
});

test('a new commit changes the compiled modules only if they read `git.commit`', async () => {
  const after = { ...facts, commit: 'b'.repeat(40) };
  const both = (text: string): Promise<RunSpec[]> =>
    Promise.all([facts, after].map((each) => compiled(text, { git: each })));
  const [a, b] = await both('modules: { a: { run: "echo ${{ git.tag }}" } }');
  assert.deepEqual({ ...a, git: after }, b);
  assert.ok(isSameRequest(a!, b!), 'a repeated request key returns the first run');
  const [c, d] = await both('modules: { a: { run: "echo ${{ git.commit }}" } }');
  assert.notDeepEqual(c!.modules, d!.modules);
  assert.ok(!isSameRequest(c!, d!));
});

test('missing git metadata is reported, and a rerun uses the original metadata', async (t) => {
  const text = 'modules: { a: { if: "!git.dirty", run: a } }';
  const warnings: string[] = [];
  assert.match(
    (await failure(compiled(text, {}), 'PIPELINE_INVALID')).message,
    /submitted as text/,
  );
  const outside = await compiled(text, { onDoubt: (each) => warnings.push(each) }, await home(t));
  assert.equal(outside.modules[0]!.condition!.under, 0);
  assert.match(warnings.join(), /not in a git checkout/);
  const inside = await compiled(text, { git: facts });
  for (const spec of [outside, inside])
    assert.deepEqual(await compiled(text, { beside: attachedFilesOf(spec) }), spec);
  const { git: _git, ...withoutFacts } = inside;
  const beside = attachedFilesOf(withoutFacts);
  const { message } = await failure(compiled(text, { beside }), 'PIPELINE_INVALID');
  assert.match(message, /the earlier run did not record them/);
});

test('the warning about an unknown git branch names the modules that check the branch', async () => {
  const text = `
modules:
  show: { run: "echo \${{ git.branch }}" }
  wipe: { if: "git.branch != 'main'", run: a }
  seed: { steps: [{ if: "git.branch != 'main'", run: a }] }`;
  const warnings: string[] = [];
  for (const branch of ['main', ''])
    await compiled(text, {
      git: { ...facts, branch, tag: '' },
      onDoubt: (each) => warnings.push(each),
    });
  assert.equal(warnings.length, 1);
  assert.match(warnings[0]!, /module `wipe` \(and 1 more\) tests the unknown branch.*always true/);
});
