/** Tests what an imported GitHub workflow sees and runs for the commits of a followed repository. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { parse } from 'yaml';
import { importPipeline } from '../../src/import/import-definition.ts';
import { skippedRunWarning } from '../../src/pipeline/check/skipped-run.ts';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { compileRegistration } from '../../src/pipeline/compile/registration.ts';
import { DryRunUploads } from '../../src/io/blobs/uploads.ts';
import { emptyCommitId } from '../../src/pipeline/expressions/empty-commit.ts';
import { evaluateEnv } from '../../src/pipeline/expressions/expressions.ts';
import type { GitFacts } from '../../src/records/run.ts';
import { load } from '../pipeline/helpers.ts';

const MAIN = { event: 'push', branch: 'main' } as const;
const TAG = { event: 'tag', tag: 'v1.2' } as const;
const REVIEW = {
  event: 'pull-request',
  ref: 'refs/pull/7/head',
  pullRequest: { number: 7, head: 'fix', base: 'main' },
} as Partial<GitFacts>;

function imported(on: string, steps = '{ run: make }', files: Record<string, string> = {}): string {
  const text = `on: ${on}\njobs:\n  a: { runs-on: ubuntu-latest, steps: [${steps}] }`;
  return importPipeline(text, 'ci.yml', (file) => files[file])[0]!.yaml;
}

async function compiled(yaml: string, facts: Partial<GitFacts>, params = {}) {
  const git = { branch: '', tag: '', commit: 'a'.repeat(40), dirty: false, ...facts };
  return compileRun(await load(yaml), params, { git });
}

async function variables(yaml: string, facts: Partial<GitFacts>, names: string[]): Promise<string> {
  const { env, params } = await compiled(yaml, facts);
  const values = evaluateEnv(env, { params, needs: {}, run: { id: 'r', name: 'ci' } }, names);
  return names.map((name) => values[name]).join();
}

test('the commit before a push is the last one that passed, for GitHub and GitLab', async () => {
  const facts = { ...MAIN, lastPassed: 'b'.repeat(40) };
  const env = "\nenv: { A: '${{ github.event.before }}' }";
  const gitlab = 'a: { script: git diff $CI_COMMIT_BEFORE_SHA }';
  for (const [yaml, name] of [
    [imported(`push${env}`), 'A'],
    [imported(`{ push: null, workflow_dispatch: { inputs: { to: {} } } }${env}`), 'A'],
    [importPipeline(gitlab, '.gitlab-ci.yml', () => undefined)[0]!.yaml, 'CI_COMMIT_BEFORE_SHA'],
  ] as const) {
    const sourceless = yaml.replace(/^source:.*\n(?: .*\n)*/m, '');
    assert.equal(await variables(sourceless, facts, [name]), facts.lastPassed);
    assert.equal(await variables(sourceless, MAIN, [name]), emptyCommitId(facts.lastPassed));
  }
});

test('scripts and expressions see the event and the refs of a commit', async () => {
  const names = ['GITHUB_EVENT_NAME', 'GITHUB_REF', 'GITHUB_HEAD_REF', 'GITHUB_BASE_REF'];
  const on = "{ push: { branches: [main], tags: ['v*'], paths: [a] }, pull_request: null }";
  const step = '{ run: make, if: github.ref || github.head_ref || github.base_ref }';
  for (const yaml of [imported('[push, pull_request]'), imported(on, step)]) {
    assert.equal(await variables(yaml, MAIN, names), 'push,refs/heads/main,,');
    assert.equal(await variables(yaml, TAG, names), 'push,refs/tags/v1.2,,');
    assert.equal(await variables(yaml, REVIEW, names), 'pull_request,refs/pull/7/merge,fix,main');
  }
});

test('the filters of pushes and pull requests carry over, and no other event starts a run', () => {
  const never = { push: { branches: ['**', '!**'] } };
  for (const [on, expected] of [
    ['[push, pull_request]', { push: {}, 'pull-request': {} }],
    ["{ push: { paths-ignore: ['**/*.md'] } }", { push: { paths: ['**', '!**/*.md'] } }],
    ['{ pull_request: { branches: [main] } }', { 'pull-request': { branches: ['main'] } }],
    ['{ pull_request: { types: [closed] } }', never],
    ['[workflow_dispatch, release, pull_request_target]', never],
  ] as const)
    assert.deepEqual((parse(imported(on)) as { on: unknown }).on, expected, on);
});

test('a pattern that `on` cannot express becomes a condition, or is asked for', async () => {
  const yaml = imported("{ push: { tags: ['v[0-9]+.*'] }, workflow_dispatch: null }");
  const isSkipped = async (tag: string): Promise<boolean> =>
    (await compiled(yaml, { ...TAG, tag })).modules[0]!.condition?.under === 0;
  assert.deepEqual([await isSkipped('v1.2'), await isSkipped('vx.2')], [false, true]);
  const paths = imported("{ push: { paths: ['*.jsx?'] } }");
  await assert.rejects(compiled(paths, MAIN), /github_paths_match/);
});

test('a push gets no defaults of inputs', async () => {
  const on = '{ push: null, workflow_dispatch: { inputs: { to: { default: live } } } }';
  const yaml = imported(`${on}\nenv: { TO: '\${{ inputs.to }}' }`);
  assert.equal(await variables(yaml, MAIN, ['TO']), '');
  assert.equal(await variables(yaml, { branch: 'main' }, ['TO']), 'live');
});

test('a pull request is refused if a condition reads a field that Skein lacks', async () => {
  const yaml = imported('[push, pull_request]', '{ run: a, if: github.event.pull_request.draft }');
  await compiled(yaml, MAIN);
  await assert.rejects(compiled(yaml, REVIEW), /github_event_name/);
});

test('a workflow that also runs for pushes sees the number and the commit of a pull request', async () => {
  const on = '{ push: { branches: [main] }, pull_request: null }';
  const reading = (field: string, steps?: string): string =>
    imported(`${on}\nenv: { A: '\${{ github.event.${field} }}' }`, steps);
  for (const [field, value] of [
    ['number', '7'],
    ['pull_request.number', '7'],
    ['pull_request.head.sha', 'a'.repeat(40)],
  ] as const) {
    assert.equal(await variables(reading(field), REVIEW, ['A']), value);
    assert.equal(await variables(reading(field), MAIN, ['A']), '');
    assert.equal(await variables(reading(field), { branch: 'fix' }, ['A']), '');
    const given = { [`github_event_${field.replaceAll('.', '_')}`]: '12' };
    const { env, params } = await compiled(reading(field), { branch: 'fix' }, given);
    assert.equal(evaluateEnv(env, { params, needs: {} }, ['A'])['A'], '12');
  }
  // A plain run of this branch stands for a pull request whose number is unknown.
  const step = `{ run: make, if: "github.event_name == 'pull_request'" }`;
  await assert.rejects(compiled(reading('number', step), { branch: 'fix' }), /github_event_number/);
  const head = reading('pull_request.head.sha', step);
  assert.equal(await variables(head, { branch: 'fix' }, ['A']), 'a'.repeat(40));
  assert.equal(await variables(head, MAIN, ['A']), '');
});

test('each pull request has its own concurrency group', async () => {
  const on = '{ push: { branches: [main] }, pull_request: null }';
  const yaml = imported(
    `${on}\nconcurrency: 'pr-\${{ github.event.pull_request.number || github.ref_name }}'`,
  );
  assert.match(yaml, /queue: single/);
  assert.match((await compiled(yaml, REVIEW)).concurrency!.group, /pr-7$/);
  assert.match((await compiled(yaml, { branch: 'fix' })).concurrency!.group, /pr-fix$/);
});

test('the run number is asked for if a called script reads it, and is otherwise unset', async () => {
  const files = { 'ci/build.sh': 'echo "1.0.$GITHUB_RUN_NUMBER"' };
  const yaml = imported('push', '{ run: ./ci/build.sh }', files);
  await assert.rejects(compiled(yaml, MAIN), /github_run_number/);
  assert.doesNotMatch(imported('push'), /GITHUB_RUN_NUMBER|GITHUB_STEP_SUMMARY/);
});

test('an unsupported step for tags stops its job only for a tag, and stays as a comment', async () => {
  const release = `{ uses: acme/release@v1, with: { a: b }, if: "github.ref_type == 'tag' && runner.os == 'Linux'" }`;
  const yaml = imported('push', `{ run: make }, ${release}`);
  assert.match(yaml, /- run: make\n +# - uses: acme\/release@v1\n +# +with:\n +# +a: b\n +# +if: /);
  const [onBranch, onTag] = [await compiled(yaml, MAIN), await compiled(yaml, TAG)];
  assert.equal(onBranch.modules[0]!.condition?.under, 0);
  assert.equal(onBranch.modules[1]!.action.type, 'steps');
  assert.match(JSON.stringify(onTag.modules[1]!.action), /did not run/);
  const readsAll = `{ run: make, if: "contains(needs.*.result, 'skipped')" }`;
  assert.doesNotMatch(imported('push', `${readsAll}, ${release}`), /todo-a/);
});

test('a schedule is kept unless the workflow itself reads the name of the event', () => {
  const keeps = (event: string, value: string): boolean =>
    imported(`{ ${event}, schedule: [{ cron: 0 3 * * * }] }`, `{ run: a, if: ${value} }`).includes(
      'overlap: allow',
    );
  assert.ok(keeps('push: null', 'github.head_ref'));
  for (const field of ['draft', 'number', 'head.sha'])
    assert.ok(keeps('push: null, pull_request: null', `github.event.pull_request.${field}`), field);
  assert.ok(keeps('workflow_dispatch: { inputs: { to: {} } }', 'inputs.to'));
  assert.ok(!keeps('push: null', "github.head_ref || github.event_name == 'push'"));
});

test('a field that Skein lacks does not stop a plain run on another branch', async () => {
  const on = '{ push: { branches: [main] }, pull_request: null }';
  const yaml = imported(on, '{ run: a, if: github.event.pull_request.draft }');
  assert.equal(await variables(yaml, { branch: 'fix' }, ['GITHUB_EVENT_NAME']), 'pull_request');
  await assert.rejects(compiled(yaml, REVIEW), /github_event_name/);
});

test("the branch in a pull request's payload has a parameter of its own name", async () => {
  const yaml = imported(
    '[push, pull_request]',
    '{ run: a, if: github.event.pull_request.head.ref }',
  );
  assert.equal((await compiled(yaml, REVIEW)).params['github_event_pull_request_head_ref'], 'fix');
});

test('a dispatch or a schedule is registered without a warning about pushes', async () => {
  for (const on of ['workflow_dispatch', '{ schedule: [{ cron: 0 3 * * * }] }']) {
    const git = { branch: 'main', defaultBranch: 'main', tag: '', commit: 'a', dirty: false };
    const options = { git, place: new DryRunUploads(), onDoubt: assert.fail };
    await compileRegistration(await load(imported(on)), {}, options);
  }
});

test('a scheduled build is no push, even if the workflow declares no schedule', async () => {
  for (const step of [undefined, `{ run: deploy, if: "github.event_name == 'push'" }`]) {
    const facts = { ...MAIN, event: 'schedule' } as const;
    assert.equal(await variables(imported('push', step), facts, ['GITHUB_EVENT_NAME']), 'schedule');
  }
});

test('a field that Skein lacks refuses a scheduled build only if a schedule has it', async () => {
  const facts = { ...MAIN, event: 'schedule' } as const;
  const reading = (more: string): string =>
    imported('[push, pull_request]', `{ run: a, if: github.event.pull_request.draft${more} }`);
  assert.equal(await variables(reading(''), facts, ['GITHUB_EVENT_NAME']), 'schedule');
  await assert.rejects(compiled(reading(' || github.event.schedule'), facts), /github_event_name/);
});

const fallingBack = (field: string): string => `'\${{ github.event.${field} || github.sha }}'`;

test('a fallback does not hide a field that GitHub sends for a followed commit', async () => {
  const on = '{ push: { branches: [main] }, pull_request: null }';
  const step = `{ run: make, if: "github.event_name != 'push'" }`;
  for (const field of ['pull_request.base.sha', 'pull_request.labels.*.name', 'action']) {
    const yaml = imported(`${on}\nenv: { A: ${fallingBack(field)} }`, step);
    await assert.rejects(compiled(yaml, REVIEW), /github_pull_request_fallbacks/);
    await compiled(yaml, REVIEW, { github_pull_request_fallbacks: 'true' });
    await assert.rejects(compiled(yaml, REVIEW, { github_pull_request_fallbacks: 'false' }));
    for (const facts of [MAIN, { branch: 'fix' }, { ...MAIN, event: 'schedule' } as const])
      await compiled(yaml, facts);
  }
  const manual = '{ push: null, workflow_dispatch: { inputs: { to: {} } } }';
  const yaml = imported(`${manual}\nenv: { A: ${fallingBack('compare')} }`);
  for (const facts of [MAIN, TAG])
    await assert.rejects(compiled(yaml, facts), /github_push_fallbacks/);
  assert.equal(await variables(yaml, { branch: 'main' }, ['A']), 'a'.repeat(40));
  const reusable = imported(
    `{ workflow_call: null }\nenv: { A: ${fallingBack('pull_request.base.sha')} }`,
  );
  await assert.rejects(compiled(reusable, REVIEW), /github_pull_request_fallbacks/);
  await compiled(reusable, MAIN);
});

test("a fallback applies in a concurrency group, and for another event's field", async () => {
  for (const key of [
    `concurrency: ${fallingBack('pull_request.head.label')}`,
    `env: { A: ${fallingBack('issue.number')} }`,
  ])
    await compiled(imported(`[push, pull_request, issues]\n${key}`), REVIEW);
});

test("a schedule is left out if its runs would see a pull request's branches", () => {
  for (const event of ['pull_request', 'pull_request_target']) {
    const on = `{ ${event}: null, schedule: [{ cron: 0 3 * * * }] }`;
    for (const step of [`{ run: a, if: "github.head_ref == ''" }`, '{ run: a $GITHUB_BASE_REF }'])
      assert.doesNotMatch(imported(on, step), /overlap: allow/);
    const grouped = `${on}\nconcurrency: '\${{ github.head_ref || github.run_id }}'`;
    assert.match(imported(grouped), /overlap: allow/);
  }
});

test('a schedule runs on the branch or tag that it was registered from', async () => {
  const schedule = 'schedule: [{ cron: 0 3 * * * }]';
  for (const on of [`{ ${schedule} }`, `{ ${schedule}, push: { branches: [main] } }`])
    for (const ref of [
      { branch: 'move', tag: '' },
      { branch: '', tag: 'v1' },
    ]) {
      const git = { ...ref, defaultBranch: 'main', commit: 'a', dirty: false };
      const pipeline = await load(imported(on));
      const { spec } = await compileRegistration(pipeline, {}, { git, place: new DryRunUploads() });
      assert.equal(skippedRunWarning(spec, 'nightly'), undefined);
      const options = { git: { ...git, event: 'manual' }, trigger: 'deferred' } as const;
      const followed = await compileRun(pipeline, {}, options);
      assert.match(
        skippedRunWarning(followed, 'app')!,
        /every module would be skipped on (move|v1)/,
      );
    }
});
