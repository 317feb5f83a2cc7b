/** Tests what a GitLab CI file becomes. `test/e2e/import/import-gitlab.e2e.ts` runs such pipelines. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { parse } from 'yaml';
import type { Json } from '../../src/core/cell/spec/types.ts';
import { SUCCESS } from '../../src/core/cell/state/conditions.ts';
import { compileCondition } from '../../src/pipeline/expressions/condition.ts';
import { evaluateEnv } from '../../src/pipeline/expressions/expressions.ts';
import { globMatcher, GlobSearch } from '../../src/pipeline/files/glob.ts';
import { importPipeline } from '../../src/import/import-definition.ts';

type Keys = Readonly<Record<string, unknown>>;
type Params = Readonly<Record<string, Json>>;

function imported(
  text: string,
  beside: Readonly<Record<string, string>> = {},
): Keys & { modules: Record<string, Keys> } {
  return parse(importPipeline(text, 'ci.yml', (file) => beside[file], 'app')[0]!.yaml) as never;
}

function runs(module: Keys | undefined, params: Params): boolean {
  const condition = (module!['if'] ?? true) as string | boolean;
  return (compileCondition(String(condition), params).under & SUCCESS) !== 0;
}

/** Returns why the module `workflow` fails a run with these parameters. */
function refusals(modules: Record<string, Keys>, params: Params): string[] {
  const { run = '' } = evaluateEnv(
    { run: modules['workflow']!['run'] as string },
    { params, needs: {} },
  );
  return Array.from(run.matchAll(/"true" = false.*\n.*echo "(.*)"/g), ([, why]) => why!);
}

test('a wildcard in an artifact path matches hidden files, as in GitLab', () => {
  const { modules } = imported('a: { script: make, artifacts: { paths: [out/*.json] } }');
  const matches = globMatcher((modules['a']!['outputs'] as { files: { path: string } }).files.path);
  for (const name of ['a.json', '.env.json', '.json']) assert.ok(matches(`out/${name}`), name);
  assert.equal(matches('out/.env'), false);
});

test('`**` in an artifact path searches hidden directories, as in GitLab', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'skein-gitlab-'));
  t.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'out/.a/b/.c/d'), { recursive: true });
  const files = ['out/.a/.r.xml', 'out/.a/b/.c/d/r.xml', 'out/r.xml'];
  for (const file of files) writeFileSync(join(root, file), '');
  for (const pattern of ['**/*.xml', 'out/**/*.xml', 'ou*']) {
    const { modules } = imported(`a: { script: make, artifacts: { paths: ['${pattern}'] } }`);
    const { path } = (modules['a']!['outputs'] as { files: { path: string } }).files;
    const found: string[] = [];
    for await (const [where, kind] of new GlobSearch(root).find(path))
      if (kind.isFile()) found.push(where);
    assert.deepEqual(found.toSorted(), files, pattern);
  }
});

test('comparisons in conditions behave as they do in GitLab', () => {
  const cases: [string, Params, boolean][] = [
    ['$A == "main"', { A: 'Main' }, false],
    ['$A == "0"', { A: '' }, false],
    ['$A == ""', { A: '' }, false],
    ['$A == ""', { A: '', 'A-is-empty': true }, true],
    ['$A == null', { A: '', 'A-is-empty': true }, false],
    ['$A == null', { A: '' }, true],
    ['$A == $B', { A: '', B: '' }, true],
    ['$A == $B', { A: '', B: '', 'B-is-empty': true }, false],
    ['$A == $B', { A: 'x', B: 'x', 'B-is-empty': true }, true],
    ['$A == $CI_COMMIT_TAG', { A: '', CI_COMMIT_TAG: '' }, true],
    ['$CI_MERGE_REQUEST_ID == null', { CI_MERGE_REQUEST_ID: null }, true],
    ['$A', { A: '0' }, true],
    ['$CI_COMMIT_TAG == null', { CI_COMMIT_TAG: '' }, true],
    ['$CI_COMMIT_TAG != ""', { CI_COMMIT_TAG: '' }, true],
    [
      '$CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH',
      { CI_COMMIT_BRANCH: '', CI_DEFAULT_BRANCH: '' },
      false,
    ],
    [String.raw`$A =~ /^r\/\d+$/i`, { A: 'R/12' }, true],
    ['$A !~ $PATTERN', { A: 'ab' }, false],
    ['$A || $B && $C', { A: 'x', B: '', C: '' }, true],
    ['($A || $B) && $C', { A: 'x', B: '', C: '' }, false],
    ['$OWN == "job"', {}, true],
  ];
  for (const [condition, params, expected] of cases) {
    const { modules } = imported(`variables: { PATTERN: /^a/, OWN: file }
a: { script: ls, variables: { OWN: job }, rules: [{ if: ${JSON.stringify(condition)} }] }`);
    assert.equal(runs(modules['a'], params), expected, condition);
  }
});

test('simplifying any three GitLab rules preserves first-match semantics [full]', () => {
  const tests: [string, (value: string | null) => boolean][] = [
    ['$A', (value) => Boolean(value)],
    ['$A != "x"', (value) => value !== 'x'],
    ['$A =~ /y/ || $A == ""', (value) => value === 'y' || value === ''],
  ];
  const rules = tests.flatMap(([text, holds]) =>
    ['never', 'on_success'].map((when) => ({ written: { if: text, when }, holds })),
  );
  const lists = rules.flatMap((a) => rules.flatMap((b) => rules.map((c) => [a, b, c])));
  const jobs = lists.map((list, at) => [
    `j${at}`,
    { script: 'ls', rules: list.map((rule) => rule.written) },
  ]);
  const { modules } = imported(JSON.stringify(Object.fromEntries(jobs)));
  for (const [at, list] of lists.entries())
    for (const A of [null, '', 'x', 'y'])
      assert.equal(
        runs(modules[`j${at}`], { A: A ?? '', 'A-is-empty': A === '' }),
        list.find(({ holds }) => holds(A))?.written.when === 'on_success',
        `${JSON.stringify(list)} for ${A}`,
      );
});

test('the first matching GitLab rule sets variables and allow_failure', () => {
  const { modules } =
    imported(`.rules: [{ if: $A == "1", variables: { TO: "one-$A" }, allow_failure: True }]
a:
  script: ls
  variables: { TO: usual, N: 3.10, ON: on, OCTAL: 010, TEXT: "010" }
  rules: [!reference [.rules], { if: $A == "2" }, { variables: { TO: last } }]`);
  const { env, 'continue-on-error': mayFail } = modules['a']!;
  const values = ['1', '2', '3'].map((A) =>
    evaluateEnv({ ...(env as object), mayFail: mayFail as string }, { params: { A }, needs: {} }),
  );
  assert.partialDeepStrictEqual(values, [
    { TO: 'one-1', mayFail: 'true', N: '3.1', ON: 'true', OCTAL: '8', TEXT: '010' },
    { TO: 'usual', mayFail: 'false' },
    { TO: 'last', mayFail: 'false' },
  ]);
});

test('a manual GitLab job blocks later stages unless it is allowed to fail', () => {
  const { modules } = imported(`gate: { stage: build, script: ls, rules: [{ when: manual }] }
optional: { stage: build, script: ls, when: manual }
later: { script: ls }`);
  assert.partialDeepStrictEqual(modules, {
    'gate-approval': { wait: { message: 'Run gate?' } },
    gate: { needs: ['gate-approval'] },
    optional: { if: 'params.run-optional', 'continue-on-error': true },
    later: { needs: ['gate', 'optional'], if: '!failure() && !cancelled()' },
  });
});

test("GitLab variables that control a run's behaviour are imported as required parameters", () => {
  const required = (keys: string): string[] =>
    Object.entries((imported(`a:\n  ${keys}`)['params'] ?? {}) as Record<string, Keys>)
      .filter(([, spec]) => !('default' in spec) && spec['required'] !== false)
      .map(([name]) => name);
  for (const [keys, names] of [
    ['rules: [{ if: $A != "true" }, { if: $B == "true" }]', ['A', 'B']],
    ['rules: [{ if: $CI_DEPLOY_FREEZE == null }]', ['CI_DEPLOY_FREEZE']],
    ['rules: [{ if: $CI_MERGE_REQUEST_ID }]', []],
    ['rules: [{ changes: [docs/*] }]', ['changed-docs']],
    ['only: { changes: [docs/*] }', ['changed-docs']],
    ['variables: { FLAGS: --dry-run=$A }', ['A']],
  ] as const)
    assert.deepEqual(required(`script: ls\n  ${keys}`), names, keys);
  for (const [script, names] of [
    ['if [ "$A" != true ]; then deploy; fi', ['A']],
    ['[[ -z ${A} || ${B:-no} == no ]] && deploy', ['A', 'B']],
    ['A=${A:-false}; if $A; then deploy; fi', ['A']],
    ['case "$A" in no) deploy; esac', ['A']],
    ['A=1; test "$A" = 1', []],
    ['[ -d "$JAVA_HOME" ] && echo $GOPATH $GITLAB_USER_NAME', []],
  ] as const)
    assert.deepEqual(required(`script: ${JSON.stringify(script)}`), names, script);
});

test('a GitLab job with a deployment environment waits for approval', () => {
  const { modules } = imported(`.deploy: { script: ls, environment: { name: live } }
plain: { extends: .deploy, rules: [{ if: $A }] }
always: { extends: .deploy, when: always }
delayed: { extends: .deploy, when: delayed, start_in: 1 hour }
manual: { extends: .deploy, rules: [{ when: manual }] }`);
  assert.partialDeepStrictEqual(modules, {
    'approve-plain': { if: 'params.A', wait: { message: 'Run plain in the environment live?' } },
    plain: { needs: ['approve-plain'], effectful: true },
    always: { if: "!cancelled() && needs.approve-always.result == 'success'" },
    'approve-delayed': { needs: ['delayed-delay'] },
    delayed: { needs: ['approve-delayed'] },
    manual: { needs: ['manual-approval'] },
  });
});

test('the importer flags a secret that is used in several GitLab environments', () => {
  const stops = (other: string, name: string): boolean =>
    'todo' in
    imported(`a: { script: deploy $${name}, environment: live }
b: { script: deploy $${name}, environment: ${other} }`).modules['a']!;
  assert.deepEqual(
    [stops('staging', 'API_KEY'), stops('live', 'API_KEY'), stops('staging', 'CI_JOB_TOKEN')],
    [true, false, false],
  );
});

test('.pre and .post jobs run only if another job runs', () => {
  const edges = 'first: { stage: .pre, script: ls }\nlast: { stage: .post, script: ls }';
  const { modules } = imported(`${edges}\na: { script: ls, rules: [{ if: $A }] }`);
  assert.partialDeepStrictEqual(modules, {
    workflow: { if: 'params.A' },
    first: { needs: ['workflow'] },
  });
  assert.match(String(modules['last']!['if']), /^needs.workflow.result == 'success' && /);
  assert.equal(imported(edges).modules['workflow']!['if'], false);
  assert.equal(imported(`${edges}\na: { script: ls }`).modules['workflow'], undefined);
});

test('an imported GitLab pipeline fails if `rules` exclude a job that another job needs', () => {
  const { modules } = imported(`a: { script: ls, rules: [{ if: $A }] }
implied: { script: ls, needs: [a], rules: [{ if: $A == "x" }] }
b: { script: ls, needs: [a] }`);
  assert.deepEqual(modules['a']!['needs'], ['workflow']);
  assert.deepEqual(refusals(modules, { A: '' }), ['b needs a, which its rules have left out']);
  assert.deepEqual(refusals(modules, { A: 'x' }), []);
});

test('a variable from outside a GitLab file is required only if a job that reads it runs', () => {
  const { modules, params } = imported(`a: { script: echo $CI_SERVER_URL }
push: { script: login $CI_REGISTRY, rules: [{ if: $A }] }
manual: { script: login $TO, variables: { TO: $CI_REGISTRY }, when: manual }`);
  assert.partialDeepStrictEqual(params, { CI_REGISTRY: { required: false } });
  assert.equal((params as Record<string, Keys>)['CI_SERVER_URL']!['required'], undefined);
  const counts = [{}, { A: '1' }, { 'run-manual': true }, { A: '1', CI_REGISTRY: '' }].map(
    (given) =>
      refusals(modules, { A: '', 'run-manual': false, CI_REGISTRY: null, ...given }).length,
  );
  assert.deepEqual(counts, [0, 1, 1, 0]);
});

test('a GitLab job for a runner without Linux containers gets no image', () => {
  const hasImage = (tags: string): boolean =>
    'container' in imported(`image: gcc:14\na: { script: make, tags: [${tags}] }`).modules['a']!;
  for (const tags of ['macos', 'saas-macos-medium-m1', 'big, win10', 'shell'])
    assert.equal(hasImage(tags), false, tags);
  for (const tags of ['machine', 'studios', 'mac, docker'])
    assert.equal(hasImage(tags), true, tags);
});

test('later GitLab jobs are connected to untracked artifacts', () => {
  const { modules } = imported(`a: { stage: build, script: make, artifacts: { untracked: true } }
b: { script: ls }`);
  assert.partialDeepStrictEqual(modules, {
    a: { todo: [], outputs: { files: { path: '.' } } },
    b: { inputs: { JOB_ARTIFACTS: '${{ needs.a.outputs.files }}' } },
  });
});

test('the GitLab importer keeps comments, and writes the values of a template once', () => {
  const text = `# Header
stages: [test] # only one
.t:
  image: node:22 # LTS
  script:
    # don't print $API_TOKEN or \${{ this }}
    - 'make # all'
# First
a: { extends: .t }
b: { extends: .t }`;
  const { yaml } = importPipeline(text, 'ci.yml', () => undefined)[0]!;
  assert.match(
    yaml,
    /^# Imported.*\n# Header\n[^]*# First\n {2}a:\n {4}# image: LTS\n[^]*# line 2: only one\n$/,
  );
  assert.equal(yaml.match(/node:22|make/g)!.length, 2);
  const { b } = imported(text).modules;
  assert.deepEqual(
    [b!['run'], b!['secrets']],
    ["# don't print $API_TOKEN or this\nmake # all\n", undefined],
  );
});

test('a GitLab matrix is split up if its jobs have different `rules` or `needs`', () => {
  const { modules } =
    imported(`a: { script: ls, parallel: { matrix: [{ OS: [x, y] }] }, rules: [{ if: $OS == "x" }] }
b: { script: ls, parallel: { matrix: [{ OS: [x, y] }] } }
c: { script: ls, needs: [{ job: b, parallel: { matrix: [{ OS: y }] } }] }`);
  assert.deepEqual([runs(modules['a-x'], {}), runs(modules['a-y'], {})], [true, false]);
  assert.deepEqual(modules['c']!['needs'], ['b-y']);
});

test('the GitLab importer resolves `include`, `inputs`, `extends`, `default` and `inherit`', () => {
  const pipeline = imported(
    `include: [{ local: /base.yml, inputs: { text: "a: 'b'" } }]
variables: { A: a }
default: { retry: 1, tags: [big] }
a: { extends: .base }
b: { script: ls, inherit: { default: [tags], variables: false } }`,
    {
      'base.yml': `spec: { inputs: { text: null, more: { default: [date] } } }
---
.base:
  script:
    - echo $[[ inputs.text ]]
    - $[[ inputs.more ]]`,
    },
  );
  const { a, b } = pipeline.modules;
  assert.partialDeepStrictEqual(a, { run: "echo a: 'b'\ndate\n", retry: 2, env: { A: 'a' } });
  assert.deepEqual([b!['retry'], b!['requires']], [undefined, { labels: ['big'] }]);
  assert.equal('A' in { ...(pipeline['env'] as object), ...(b!['env'] as object) }, false);
});

test('the GitLab importer translates containers, secrets and project-scoped names', () => {
  const { modules, params } = imported(`a:
  image: node:22
  services: [{ name: 'mysql:8', alias: db }]
  variables: { MYSQL_DATABASE: test }
  resource_group: live
  cache: { key: all, paths: [.npm] }
  script: deploy --host db --token "$CI_JOB_TOKEN"`);
  assert.partialDeepStrictEqual(modules['a'], {
    container: { image: 'node:22', options: '--user root' },
    services: {
      db: { container: 'mysql:8', 'container-port': 3306, env: { MYSQL_DATABASE: 'test' } },
    },
    mutex: 'app/live',
    cache: [{ key: 'app:all:${{ run.id }}-${{ module.name }}', 'restore-keys': ['app:all:'] }],
    secrets: ['CI_JOB_TOKEN'],
  });
  assert.equal(params, undefined);
});

test('GitLab artifact settings without an exact equivalent are marked as TODOs', () => {
  for (const keys of [
    'artifacts: { paths: [out], exclude: ["out/{a,b}"] }',
    'artifacts: { paths: [out], exclude: [out/*.o] }, cache: { paths: [out] }',
    'artifacts: { paths: [out], exclude: [out/*.xml], reports: { junit: out/a.xml } }',
    'artifacts: { paths: [out], when: on_failure }, cache: { paths: [out] }',
  ]) {
    const { modules } = imported(`a: { stage: build, script: ls, ${keys} }
b: { script: ls out, when: always }`);
    assert.ok('todo' in modules['a']! || 'todo' in modules['b']!, keys);
  }
});

test('a GitLab job asks for failed files only if it can follow a failure that leaves some', () => {
  for (const [source, receiver, expected] of [
    ['artifacts: { paths: [out], when: always }, retry: 1', 'when: always', 'include'],
    ['artifacts: { paths: [out], when: on_failure }', 'when: on_failure', 'include'],
    ['artifacts: { reports: { dotenv: a.env } }, allow_failure: true', '', 'include'],
    ['artifacts: { paths: [out], when: always }', '', undefined],
    ['artifacts: { paths: [out], reports: { junit: a.xml } }', 'when: always', undefined],
  ]) {
    const { modules } = imported(`a: { stage: build, script: ls, ${source} }
b: { script: ls, ${receiver} }`);
    assert.deepEqual(Object.keys(modules), ['a', 'b']);
    assert.equal(modules['b']!['failed-files'], expected, source);
  }
});

test('an unsupported GitLab feature blocks either the affected module or the whole pipeline', () => {
  for (const keys of [
    'rules: [{ if: $A =~ /(?=x)/, when: never }]',
    'rules: [{ if: $A = "x" }]',
    'rules: [{ if: $DEPLOY_TOKEN }]',
    'rules: [{ unknown: 1 }]',
    'rules: [!reference [.gone, rules]]',
    'except: { kubernetes: active }',
    'when: Manual',
    'allow_failure: "true"',
    'extends: a',
  ])
    assert.partialDeepStrictEqual(
      imported(`a: { script: ls, ${keys} }`).modules['a'],
      { if: 'always()', todo: [] },
      keys,
    );
  for (const keys of ['needs: [gone]', 'release: { tag_name: x }', 'variables: { A: $B, B: $A }'])
    assert.ok('todo' in imported(`a: { script: ls, ${keys} }`).modules['a']!, keys);
  for (const keys of ['include: { template: x.yml }', 'workflow: { rules: [{ if: x }] }'])
    assert.ok('todo' in imported(`${keys}\na: { script: ls }`), keys);
});

test('the GitLab importer flags a PowerShell script', () => {
  const stops = (script: string): boolean =>
    'todo' in imported(`a: { script: ${JSON.stringify(script)} }`).modules['a']!;
  assert.ok(stops('cmake -DNAME="$Env:NAME" .'));
  assert.ok(stops('cmake .\nCopy-Item a b'));
  assert.ok(!stops(`pwsh -c 'echo $Env:NAME'`));
  assert.deepEqual(imported('a: { script: Get-Date }').modules['a']!['requires'], { os: 'win32' });
  assert.ok(!stops('docker push app-$ENV:latest'));
});

test('the GitLab importer reports a lowercase variable that a script checks but never sets', () => {
  const reported = (script: string): string[] =>
    importPipeline(
      JSON.stringify({ a: { script } }),
      'ci.yml',
      () => undefined,
      'app',
    )[0]!.notes.flatMap(({ level, what }) => (level === 'check' ? what.split('`')[1]! : []));
  assert.deepEqual(reported('if [ "$dry_run" != true ]; then deploy; fi'), ['dry_run']);
  assert.deepEqual(reported('case ${dryRun:-no} in no) deploy;; esac'), ['dryRun']);
  assert.deepEqual(reported(`sh -c '[ "$dry_run" = true ] || deploy'`), ['dry_run']);
  assert.deepEqual(reported(`sh <<'END'\n[ -n "$dry_run" ] || deploy\nEND`), ['dry_run']);
  assert.deepEqual(reported('if ($Env:dry_run -ne "true") { deploy }'), ['dry_run']);
  for (const script of [
    'n=1; [ $n = 1 ]',
    'while IFS=: read -r a b; do [ -n "$b" ]; done < list',
    'while getopts ab opt; do case $opt in a) make;; esac; done',
    'mapfile -t all < list; [ -n "$all" ]',
    '((n++)); [ $n = 1 ]',
    "jq --arg name a 'select(.name == $name)'",
    '# [ "$old" = 1 ]\nmake',
    '$count = 1\nWrite-Host $count',
  ])
    assert.deepEqual(reported(script), [], script);
});
