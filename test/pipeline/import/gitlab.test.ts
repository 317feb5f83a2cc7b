/**
 * Tests that a GitLab CI file becomes a pipeline in which stages are `needs` and artifacts reach
 * downstream jobs.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { execute, importWritten } from './written.ts';

const text = `stages: [build, test, deploy]
variables: { MODE: fast, WHERE: "$MODE/x" }
default: { before_script: [echo before] }
.base:
  retry: 1
  variables: { A: one, B: two }
  script: [echo base]
compile:
  stage: build
  extends: .base
  variables: { B: own }
  script: [mkdir -p out, "echo $A $B $WHERE > out/file", cat out/file]
  artifacts: { paths: [out/] }
unit tests:
  parallel: { matrix: [{ DB: [pg, my] }] }
  script: [!reference [.base, script], "test -e out/file"]
  after_script: [echo after]
flaky: { needs: [], allow_failure: true, script: exit 3 }
release:
  stage: deploy
  rules:
    - { if: '$CI_COMMIT_TAG =~ /^v/', when: never }
    - if: $CI_COMMIT_BRANCH == "main"
    - when: manual
  script: echo release
tidy: { stage: .post, when: always, dependencies: [], script: echo tidy }
report: { stage: .post, dependencies: [], script: echo report }
`;

test('stages, extends, rules, matrix and artifacts', async (t) => {
  const { yaml, notes } = await importWritten(t, text);
  const module = (name: string): string =>
    new RegExp(`^  ${name}:\\n(?:    .*\\n|\\n)+`, 'm').exec(yaml)?.[0] ??
    assert.fail(`no ${name} in ${yaml}`);
  assert.match(module('compile'), /retry: 2\n {4}env: \{ A: one, B: own \}/);
  assert.match(
    module('unit-tests'),
    /needs: \[compile\]\n {4}strategy: \{ matrix: \{ DB: \[pg, my\] \}, fail-fast: false \}/,
  );
  assert.match(
    module('unit-tests'),
    /cp -r "\$COMPILE_FILES"\/\. \.[^]*echo before\n {6}echo base\n/,
  );
  assert.doesNotMatch(module('flaky'), /needs|inputs/);
  assert.match(
    module('release'),
    /if: "!\(startsWith\(params\.CI_COMMIT_TAG, 'v'\)\) && \(params\.CI_COMMIT_BRANCH == 'main' \|\| params\.run-release\)"/,
  );
  assert.match(module('tidy'), /if: always\(\)/);
  // In GitLab, a skipped `release` job does not block later stages.
  assert.match(module('report'), /if: "!failure\(\) && !cancelled\(\)"/);
  assert.deepEqual(
    notes.map((note) => note.split(':')[0]),
    [
      '22 `$CI_COMMIT_TAG` is set by GitLab',
      '23 `$CI_COMMIT_BRANCH` is set by GitLab',
      '24 `release` is a manual job',
    ],
  );
  const { printed } = await execute(t, yaml, 'compile');
  assert.equal(printed, 'before\none own fast/x\n');
  assert.equal((await execute(t, yaml, 'flaky')).code, 3);
});

test('unsupported keys and invalid extends are reported with their lines', async (t) => {
  const { notes } = await importWritten(
    t,
    `include: other.yml
a: { extends: a, image: node, services: [redis], script: ls, artifacts: { expire_in: 1 day } }
b: { extends: .gone, script: ls, only: { changes: [x] } }
`,
  );
  assert.deepEqual(
    notes.map((note) => note.split(': ')[0]),
    [
      '1 the include `other.yml` was not found',
      '2 `extends',
      '2 the service `redis` is reachable at 127.0.0.1, not by its host name',
      '2 the image `node` is not used',
      '2 `expire_in` of `artifacts` is not supported',
      '3 `extends',
      '3 `changes` of `only` is not supported',
    ],
  );
});

test('the main file overrides included files', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `include: [/ci/base.yml, { local: ci/more.yml }]
variables: { A: own }
build: { extends: .base, variables: { B: own } }
`,
    {
      'ci/base.yml':
        'variables: { A: base }\n.base: { script: echo "$A $B $C", variables: { B: base, C: base } }\n',
      'ci/more.yml': 'more: { script: ls, coverage: /x/ }\n',
    },
  );
  assert.equal((await execute(t, yaml, 'build')).printed, 'own own base\n');
  assert.deepEqual(
    notes.map((note) => note.split(' is not supported')[0]),
    ['ci/more.yml:1 `coverage`'],
  );
});

test('rules set variables and allow_failure; exit codes can be tolerated or retried', async (t) => {
  const { yaml } = await importWritten(
    t,
    `a:
  variables: { WHERE: nowhere }
  rules:
    - { if: '$TARGET == "prod"', variables: { WHERE: live } }
    - { if: '$TARGET =~ /^(dev|test)$/', variables: { WHERE: "$TARGET/x" } }
    - { when: always }
  script: echo "$WHERE"
b:
  allow_failure: { exit_codes: [3, 4] }
  retry: { max: 2, exit_codes: 137, when: [runner_system_failure, job_execution_timeout] }
  after_script: [echo after]
  script: exit $CODE
c: { retry: { max: 2, when: runner_system_failure }, rules: [{ allow_failure: true }], script: ls }
`,
  );
  for (const [TARGET, expected] of [
    ['prod', 'live'],
    ['test', 'test/x'],
    ['else', 'nowhere'],
  ] as const)
    assert.equal(
      (await execute(t, yaml, 'a', { params: { TARGET }, env: { TARGET } })).printed,
      `${expected}\n`,
    );
  const ends = ['3', '5'].map(
    async (CODE) => (await execute(t, yaml, 'b', { env: { CODE } })).code,
  );
  assert.deepEqual(await Promise.all(ends), [0, 5]);
  assert.match(yaml, /retry: \{ attempts: 3, only: \[137, MODULE_TIMEOUT\] \}/);
  assert.match(yaml, /^ {2}c:\n(?! {4}retry)(?: {4}.*\n)*? {4}continue-on-error: true/m);
});

test('a dotenv report reaches downstream jobs', async (t) => {
  const { yaml } = await importWritten(
    t,
    `a: { stage: build, script: echo V=1 > a.env, artifacts: { reports: { dotenv: a.env } } }
b: { script: echo "$V" }
`,
  );
  assert.match(yaml, /outputs: \{ dotenv: \{ path: a\.env, optional: true \} \}/);
  assert.match(yaml, /inputs: \{ A_DOTENV: "\$\{\{ needs\['a'\]\.outputs\.dotenv \}\}" \}/);
});

test('CI_JOB_NAME, CI_JOB_STAGE and CI_JOB_STATUS are set', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `"unit tests":
  script: [echo $CI_JOB_NAME in $CI_JOB_STAGE, exit 3]
  after_script: [echo $CI_JOB_STATUS]
`,
  );
  const { code, printed } = await execute(t, yaml, 'unit-tests');
  assert.deepEqual([code, printed, notes], [3, 'unit tests in test\nfailed\n', []]);
});
