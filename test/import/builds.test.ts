/** Tests when the importers ask for a fixed path, the base branch and the files of failures. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { parse } from 'yaml';
import { importPipeline } from '../../src/import/import-definition.ts';

type Keys = Readonly<Record<string, unknown>>;

function imported(text: string) {
  const { yaml, notes } = importPipeline(text, 'ci.yml', () => undefined, 'app')[0]!;
  const { source, modules } = parse(yaml) as { source: Keys; modules: Record<string, Keys> };
  const having = (key: string): string[] =>
    Object.keys(modules).filter((name) => key in modules[name]!);
  const warnings = notes.flatMap(({ level, what }) => (level === 'check' ? what : [])).join('\n');
  return { source, having, warnings };
}

const MATRIX = 'strategy: { matrix: { n: [1, 2] } },';

function github({ test: keys = MATRIX, merge = '', step = 'run: make' }) {
  return imported(`on: push
jobs:
  test:
    { runs-on: self-hosted, ${keys} steps: [{ ${step} },
      { uses: actions/upload-artifact@v4, if: always(), with: { name: 'blob-\${{ github.job }}', path: out } }] }
  merge:
    { needs: test, runs-on: self-hosted, ${merge} steps: [{ uses: actions/download-artifact@v4 }] }
  notify: { needs: test, if: always(), runs-on: self-hosted, steps: [{ run: date }] }`);
}

function gitlab(keys: string, deploy = 'date') {
  return imported(`test: { stage: build, script: make, ${keys} }
merge: { script: make }
other: { script: make, dependencies: [] }
deploy: { stage: deploy, script: ${deploy} }`);
}

test('shards and the jobs that download their artifacts get the fixed path, and no others', () => {
  const artifacts = 'artifacts: { paths: [out] }';
  assert.deepEqual(github({}).having('fixed-path'), ['test', 'merge']);
  assert.deepEqual(github({ test: '' }).having('fixed-path'), []);
  const shards = gitlab(`parallel: 2, ${artifacts}`);
  assert.deepEqual(shards.having('fixed-path'), ['test', 'merge', 'deploy']);
  assert.deepEqual(gitlab(artifacts).having('fixed-path'), []);
  assert.deepEqual(gitlab('parallel: 2').having('fixed-path'), []);
});

test('a job that calls Docker or sudo gets a warning instead of the fixed path', () => {
  for (const step of ['run: docker compose up', 'run: sudo make', 'uses: docker/bake-action@v6']) {
    const { having, warnings } = github({ step });
    assert.deepEqual(having('fixed-path'), []);
    assert.match(warnings, /`test` calls `(?:docker|sudo)`, so it gets no `fixed-path`/);
  }
  assert.deepEqual(github({ step: 'run: cat docker/notes' }).having('fixed-path').length, 2);
  const { having, warnings } = gitlab('parallel: 2, artifacts: { paths: [out] }', 'docker build .');
  assert.deepEqual(having('fixed-path'), ['test', 'merge']);
  assert.match(warnings, /`deploy` calls `docker`/);
});

test('a GitHub job asks for failed files only if it downloads after a failure', () => {
  for (const [keys, expected] of [
    [{ merge: 'if: always(),' }, ['merge']],
    [{ test: 'continue-on-error: true,' }, ['merge']],
    [{ test: 'continue-on-error: false,' }, []],
    [{ merge: 'if: success(),' }, []],
    [{}, []],
  ] as const)
    assert.deepEqual(github(keys).having('failed-files'), expected, JSON.stringify(keys));
});

test('a GitHub job that fetches the history gets the base branch, and may name it', () => {
  for (const [inputs, run, base, todo] of [
    ['fetch-depth: 0', 'make', true, []],
    ['fetch-depth: 0', 'git diff origin/main', true, []],
    ['fetch-depth: 0', 'git diff origin/other', true, ['a']],
    ['fetch-depth: 0', 'git push origin main', true, ['a']],
    ['', 'git fetch --unshallow', true, ['a']],
    ['fetch-depth: 2', 'git diff origin/main', undefined, ['a']],
    ['fetch-tags: true', 'make', undefined, []],
  ] as const) {
    const steps = `[{ uses: actions/checkout@v4, with: { ${inputs} } }, { run: ${run} }]`;
    const { source, having } = imported(
      `on: push\njobs: { a: { runs-on: self-hosted, steps: ${steps} } }`,
    );
    assert.deepEqual([source['base'], having('todo')], [base, todo], `${inputs} ${run}`);
  }
});

test('a GitLab job that fetches the history gets the base branch', () => {
  for (const [text, base] of [
    ['variables: { GIT_DEPTH: 0 }\na: { script: make }', true],
    ['a: { script: make, variables: { GIT_DEPTH: "" } }', true],
    ['a: { script: git fetch origin $CI_DEFAULT_BRANCH }', true],
    ['a: { script: git describe, variables: { GIT_DEPTH: 10 } }', undefined],
    ['a: { script: make, variables: { GIT_DEPTH: 0, GIT_STRATEGY: none } }', undefined],
  ] as const)
    assert.equal(imported(text).source['base'], base, text);
});
