/** Tests the events, jobs, runners and services of imported GitHub Actions workflows. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { parse } from 'yaml';
import type { Json } from '../../src/records/json.ts';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { evaluateEnv, evaluateOverParams } from '../../src/pipeline/expressions/expressions.ts';
import { importPipeline } from '../../src/import/import-definition.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import { folderWith, load } from '../pipeline/helpers.ts';

type Keys = Readonly<Record<string, Json | undefined>>;

const STEPS = 'steps: [{ run: make }]';
const job = (keys: string): string => `jobs:\n  a: { runs-on: ubuntu-latest, ${keys}, ${STEPS} }`;

function imported(text: string, beside: Readonly<Record<string, string>> = {}) {
  const files = importPipeline(text, 'ci.yml', (file) => beside[file], 'app');
  const { yaml, notes } = files[0]!;
  const pipeline = parse(yaml) as Keys & { modules: Record<string, Keys> };
  const attention = notes.filter(({ level }) => level === 'attention').map(({ what }) => what);
  return { files, yaml, pipeline, a: pipeline.modules['a']!, attention: attention.join('\n') };
}

async function compiled(text: string, params: Readonly<Record<string, Json>> = {}, branch = '') {
  const { yaml, attention } = imported(text);
  assert.equal(attention, '');
  const git = { branch, tag: '', commit: 'a'.repeat(40), dirty: false };
  return compileRun(await load(yaml), params, { git });
}

test('an imported workflow runs only for refs that match its triggers [full]', () => {
  const refs = [
    'heads/main',
    'heads/Main',
    'heads/rel/1',
    'heads/rel/1/rc',
    'tags/v1.2',
    'tags/v1x2',
  ];
  for (const [on, expected] of [
    ['push: { branches: [main] }', ['heads/main']],
    ["push: { branches: ['rel/*'], tags: ['v[0-9]+.[0-9]+'] }", ['heads/rel/1', 'tags/v1.2']],
    ["push: { branches: ['rel/**', '!**/rc', main] }", ['heads/main', 'heads/rel/1']],
    ["push: { branches-ignore: ['rel/**'] }", ['heads/main', 'heads/Main']],
    ["push: { tags: ['v1x?2'] }", ['tags/v1x2']],
    ['release: { types: [published] }', ['tags/v1.2', 'tags/v1x2']],
    ['schedule: [{ cron: 0 3 * * * }]', ['heads/main']],
    ['push: { branches: [main] }, pull_request: { types: [closed] }', ['heads/main']],
    ['push: { branches: [main] }, pull_request: null', refs],
    ["push: { tags: ['v*'], paths: [src] }", ['tags/v1.2', 'tags/v1x2']],
  ] as const) {
    const { a, attention } = imported(`on: { ${on} }\n${job('name: A')}`);
    const holds = (ref: string): Json =>
      evaluateOverParams(
        (a['if'] as string | undefined)?.replaceAll(/git\.event|trigger\.name/g, "''") ?? 'true',
        {
          github_ref: `refs/${ref}`,
          github_event_repository_default_branch: 'main',
        },
      ).value;
    assert.deepEqual([refs.filter(holds), attention], [expected, ''], on);
  }
});

test('the importer flags a workflow that is triggered by deleting a release', () => {
  const { attention } = imported(`on: { release: { types: [deleted] } }\n${job('name: A')}`);
  assert.match(attention, /`types` of `release`/);
});

test("a workflow's branch filter also applies to jobs with always()", () => {
  const { pipeline } = imported(`on: { push: { branches: [main] } }
${job('name: A')}
  b: { needs: a, runs-on: x, ${STEPS} }
  c: { needs: a, if: always() || true, runs-on: x, ${STEPS} }`);
  const { a, b, c } = pipeline.modules;
  assert.deepEqual(
    [b!['if'], c!['if']],
    [undefined, `${a!['if'] as string} && (always() || true)`],
  );
});

test("an imported workflow's event defaults to push only on branches that match the push filter", async () => {
  const text = `on: { push: { branches: [main] }, pull_request: null }
${job("if: github.event_name == 'push'")}`;
  assert.equal((await compiled(text, {}, 'main')).params['github_event_name'], 'push');
  assert.equal((await compiled(text, {}, 'topic')).params['github_event_name'], 'pull_request');
});

test('GITHUB_EVENT_NAME is derived from the branch even if no condition reads the event', () => {
  const text = `on: { push: { branches: [main] }, pull_request: null }\n${job('name: A')}`;
  const written = (imported(text).pipeline['env'] as Keys)['GITHUB_EVENT_NAME'] as string;
  const template = written.replaceAll('git.event', "''");
  const eventOn = (branch: string): unknown => {
    const value = template.replaceAll('env.GITHUB_REF', `'refs/heads/${branch}'`);
    return evaluateEnv({ value }, { params: {}, needs: {} })['value'];
  };
  assert.deepEqual(['main', 'topic'].map(eventOn), ['push', 'pull_request']);
});

test("an imported workflow derives its event from github_ref, and fails if it needs that event's payload [full]", async () => {
  const on = 'on: { push: { branches: [main] }, pull_request: null, release: null }';
  const text = `${on}\n${job("if: github.event_name == 'push'")}`;
  for (const [branch, ref, event] of [
    ['main', 'heads/topic', 'pull_request'],
    ['topic', 'heads/main', 'push'],
    ['main', 'pull/7/merge', 'pull_request'],
    ['main', 'tags/v1', 'release'],
  ] as const) {
    const { params } = await compiled(text, { github_ref: `refs/${ref}` }, branch);
    assert.equal(params['github_event_name'], event, ref);
  }
  const condition = "github.event_name == 'push' || github.ref && !github.event.pull_request.draft";
  const draft = `on: [push, pull_request]\n${job(`if: "${condition}"`)}`;
  await compiled(draft, {}, 'main');
  await assert.rejects(compiled(draft, { github_ref: 'refs/pull/7/merge' }), /github_event_name/);
});

test('an event with a path filter requires the github_paths_match parameter [full]', async () => {
  const always = `on: { push: { paths-ignore: [docs] } }\n${job('name: A')}`;
  await assert.rejects(compiled(always), /`github_paths_match` is missing/);
  const { a } = imported(always);
  assert.equal(a['if'], 'params.github_paths_match');

  const on =
    "on: { push: { branches: [main], tags: ['v*'], paths: [a] }, workflow_dispatch: null }";
  const matches = async (params: Record<string, Json>): Promise<unknown> =>
    (await compiled(`${on}\n${job('name: A')}`, params, 'main')).params['github_paths_match'];
  await assert.rejects(matches({}), /`github_paths_match` is missing/);
  assert.equal(await matches({ github_paths_match: false }), false);
  assert.equal(await matches({ github_event_name: 'workflow_dispatch' }), true);
  assert.equal(await matches({ github_ref: 'refs/tags/v1' }), true);
});

test('the importer mentions the missing .git directory only if no job uses git', () => {
  const checkout = (run: string): string =>
    `{ runs-on: x, steps: [{ uses: actions/checkout@v4 }, { run: ${run} }] }`;
  const isReported = (run: string): boolean =>
    imported(`jobs: { a: ${checkout('make')}, b: ${checkout(run)} }`).files[0]!.notes.some(
      ({ what }) => what.includes('without `.git`'),
    );
  assert.deepEqual(['make', 'git log'].map(isReported), [true, false]);
});

test('the importer mentions the default shell on Windows only if a step omits `shell`', () => {
  const isReported = (step: string): boolean =>
    imported(`jobs:
  a:
    strategy: { matrix: { os: [ubuntu-latest, windows-latest] } }
    runs-on: \${{ matrix.os }}
    steps: [${step}]`).files[0]!.notes.some(({ what }) => what.includes('on Windows too'));
  assert.deepEqual(['{ run: ls }', '{ run: ls, shell: bash }'].map(isReported), [true, false]);
});

test('a GitHub schedule is imported as a trigger unless its runs would get the wrong event name', async () => {
  const on = 'on: { schedule: [{ cron: 0 3 * * *, timezone: Asia/Tokyo }], push: null }';
  const { yaml } = imported(`${on}\n${job('name: A')}`);
  assert.deepEqual((await load(yaml)).on?.schedule, [
    { cron: '0 3 * * *', timezone: 'Asia/Tokyo' },
  ]);
  const deploying = imported(`${on}\n${job("if: github.event_name == 'push'")}`);
  assert.deepEqual(deploying.pipeline['on'], { push: {} });
});

test('imported workflow inputs keep their types, options and defaults [full]', async () => {
  const text = `on:
  workflow_dispatch:
    inputs:
      version: { required: true }
      dry: { type: boolean, default: 'true' }
      force: { type: boolean }
      count: { type: number, default: 2 }
      to: { type: choice, options: [test, live] }
${job('name: A')}`;
  const { params } = await compiled(text, { version: '1' });
  assert.deepEqual(params, { version: '1', dry: true, force: false, count: 2, to: 'test' });
  await assert.rejects(compiled(text), /version/);
  await assert.rejects(compiled(text, { version: '1', to: 'moon' }), /moon/);
});

test('each matrix combination requires the OS, architecture and labels of its runner [full]', async () => {
  const runners = ['ubuntu-24.04', 'ubuntu-24.04-arm', 'macos-latest', 'macos-15-intel', 'big'];
  const expected = ['linux x64', 'linux arm64', 'darwin arm64', 'darwin x64', 'big'];
  const required = async (keys: string, params = {}): Promise<string[]> => {
    const on = 'on: { workflow_dispatch: { inputs: { os: { type: string } } } }';
    const { foreach } = (await compiled(`${on}\njobs: { a: { ${keys}, ${STEPS} } }`, params))
      .modules[0]!;
    assert.ok(foreach?.source.type === 'list');
    return foreach.source.requires!.map(({ os, arch, labels }) =>
      [os, arch, labels].flat().join(' '),
    );
  };
  const matrix = (os: string): string =>
    `runs-on: '\${{ matrix.os }}', strategy: { matrix: { os: ${os} } }`;
  assert.deepEqual(
    await required(matrix(`[${runners.join()}, [self-hosted, Linux, ARM64, gpu]]`)),
    [...expected, 'linux arm64 gpu'],
  );
  const fromInput = matrix("'${{ fromJSON(inputs.os) }}'");
  assert.deepEqual(await required(fromInput, { os: JSON.stringify(runners) }), expected);
  assert.deepEqual(await required("runs-on: '${{ inputs.os }}'", { os: 'windows-11-arm' }), [
    'win32 arm64',
  ]);
});

test('the importer flags a `sudo` command unless the job is self-hosted or uses a container', () => {
  const of = (keys: string): [Json | undefined, boolean] => {
    const { a } = imported(`jobs: { a: { ${keys}, steps: [{ run: sudo apt-get install x }] } }`);
    return [a['home'], 'todo' in a];
  };
  assert.deepEqual(of('runs-on: ubuntu-latest'), ['temporary', true]);
  assert.deepEqual(of('runs-on: [self-hosted, linux]'), [undefined, false]);
  assert.deepEqual(of('runs-on: ubuntu-latest, container: debian'), [undefined, false]);
});

test('an imported GitHub matrix can contain expressions [full]', async () => {
  const text = `on: push\n${job(
    `strategy: { matrix: { v: [1, 2], exclude: [{ v: "\${{ github.ref == 'refs/heads/main' && 1 }}" }] } }`,
  )}`;
  const values = async (branch: string): Promise<unknown> => {
    const { source } = (await compiled(text, {}, branch)).modules[0]!.foreach!;
    return source.type === 'list' && source.values;
  };
  assert.deepEqual(await values('main'), [{ v: 2 }]);
  assert.deepEqual(await values('topic'), [{ v: 1 }, { v: 2 }]);
});

test("concurrency groups are project-scoped, and the default timeout matches GitHub's", async () => {
  const { concurrency, modules } = await compiled(
    `name: CI
concurrency: { group: '\${{ github.workflow }}-\${{ github.ref }}', cancel-in-progress: true }
${job('concurrency: Deploy')}`,
    {},
    'main',
  );
  assert.deepEqual(
    [concurrency?.group, concurrency?.cancelInProgress],
    ['app/CI-refs/heads/main', true],
  );
  assert.deepEqual(modules[0]!.policy?.limits, [{ key: 'app/deploy', max: 1 }]);
  assert.equal(modules[0]!.timeoutMs, 360 * 60_000);
});

test('a GitHub job with a deployment environment waits for approval, even with always()', async () => {
  const { yaml, pipeline, a } = imported(job('environment: { name: live }, if: always()'));
  await load(yaml);
  assert.ok('wait' in pipeline.modules['approve-a']!);
  assert.deepEqual(
    [a['needs'], a['if'], a['effectful']],
    [['approve-a'], "always() && needs.approve-a.result == 'success'", true],
  );
});

test('imported GitHub services keep their ports, environment variables and health checks [full]', async () => {
  const { modules } = await compiled(`jobs:
  a:
    runs-on: ubuntu-latest
    container: { image: 'node:22', options: --cpus 1, env: { A: b } }
    services:
      db: { image: 'postgres:17', ports: ['5433:5432'], env: { a.b: c d } }
      cache: { image: redis, ports: [6379], options: --health-cmd "redis-cli ping" --health-retries 5 }
    ${STEPS}`);
  const { container, serviceContainers = [], policy, env } = modules[0]!;
  assert.deepEqual([container?.options, env['A']], [['--user', 'root', '--cpus', '1'], 'b']);
  assert.deepEqual(
    serviceContainers.map(({ image, port, options }) => [image, port, ...options]),
    [
      ['postgres:17', 5432, '--publish', '127.0.0.1:5433:5432', '--env', 'a.b=c d'],
      ['redis', 6379],
    ],
  );
  assert.deepEqual(policy?.limits, [{ key: 'port-5433', max: 1 }]);
  assert.match(JSON.stringify(env), /redis-cli ping/);
});

const CALLED = `on:
  workflow_call:
    inputs: { to: { type: string, required: true } }
    secrets: { key: { required: true }, extra: { required: false } }
    outputs: { url: { value: '\${{ jobs.go.outputs.url }}' } }
jobs:
  go:
    if: github.ref == 'refs/heads/main'
    runs-on: ubuntu-latest
    outputs: { url: 'https://\${{ inputs.to }}' }
    env: { KEY: '\${{ secrets.key }}', EXTRA: '\${{ secrets.extra }}' }
    steps: [{ uses: actions/checkout@v4, with: { fetch-depth: 0 } }, { run: make }]`;

async function compiledWithCalled(t: TestContext, text: string) {
  const { files, attention } = imported(text, { '.github/workflows/deploy.yml': CALLED });
  assert.equal(attention, '');
  const folder = await folderWith(
    t,
    Object.fromEntries(files.map(({ name, yaml }) => [name || 'ci.yaml', yaml])),
  );
  const pipeline = await loadPipeline(path.join(folder, 'ci.yaml'));
  assert.match(files[0]!.yaml, /^source: \{ git: true, base: true \}$/m);
  return compileRun(pipeline, { github_ref: 'refs/heads/main' }, { isOnlySeen: true });
}

test("each call to a reusable workflow passes its own secrets and the run's ref [full]", async (t) => {
  const call = (to: string): string =>
    `${to}: { uses: ./.github/workflows/deploy.yml, with: { TO: ${to} }, secrets: { key: '\${{ secrets.${to} }}' } }`;
  const { modules } = await compiledWithCalled(
    t,
    `jobs:
  ${call('test')}
  ${call('live')}
  tell: { needs: live, runs-on: x, env: { URL: '\${{ needs.live.outputs.url }}' }, ${STEPS} }`,
  );
  assert.deepEqual(
    modules
      .slice(0, 2)
      .map(({ name, env }) => [name, env['KEY']?.match(/secrets\.\w+/)?.[0], env['EXTRA']]),
    [
      ['test/go', 'secrets.TEST', ''],
      ['live/go', 'secrets.LIVE', ''],
    ],
  );
  assert.match(JSON.stringify(modules[1]!.condition), /params\.github_ref/);
  assert.match(modules[2]!.env['URL']!, /needs\['live\/go'\]\.outputs\.url/);
});

test('an unsupported GitHub feature is marked as needing attention, and the imported pipeline still loads [full]', async () => {
  const deploy = (name: string): string =>
    `${name}: { runs-on: x, environment: ${name}, steps: [{ run: 'go \${{ secrets.KEY }}' }] }`;
  const planned = (matrix: string): string =>
    `jobs:
  plan: { runs-on: x, outputs: { list: '[1]' }, ${STEPS} }
  a: { needs: plan, strategy: { matrix: ${matrix} }, runs-on: '\${{ matrix.os }}', ${STEPS} }`;
  const list = "'${{ fromJSON(needs.plan.outputs.list) }}'";
  for (const [text, reason] of [
    [`on: issues\n${job('name: A')}`, /only for issues/],
    [`on: { push: { branches: { a: b } } }\n${job('name: A')}`, /`branches` cannot be/],
    [`on: { push: { tags: ['[9-1]'] } }\n${job('name: A')}`, /valid patterns|`tags` cannot be/],
    [`on: { schedule: [{ cron: daily }] }\n${job('name: A')}`, /`schedule` cannot be/],
    [job('needs: missing'), /`needs` cannot be missing/],
    [job('timeout-minutes: soon'), /soon/],
    [job("continue-on-error: 'no'"), /no/],
    [job('strategy: { matrix: { v: [] } }'), /no combinations/],
    [job('container: { image: node, options: --user 1001 }'), /--user 1001/],
    [job('services: { db: { image: db, ports: [a] } }'), /`ports` cannot be a/],
    [job('services: { db: { image: db, command: x } }'), /`command`/],
    [planned(`{ os: ${list}, v: [1] }`), /with other lists/],
    [planned(`{ os: ${list} }`), /matrix\.os/],
    [`jobs: { ${deploy('test')}, ${deploy('live')} }`, /secrets\.key can differ/],
    ['jobs: { a: { uses: acme/ci/.github/workflows/x.yml@v1 } }', /not in this repository/],
  ] as const) {
    const { yaml, attention } = imported(text);
    assert.match(attention, reason, text);
    assert.match(yaml, /^ *todo:/m);
    await load(yaml);
  }
});

test('an imported job keeps its comments, comes before the variables, and has no leftovers', () => {
  const { yaml, a, attention } = imported(`jobs:
  # About the job
  a:
    name: \${{ matrix.os }} / \${{ matrix.v }}
    timeout-minutes: "10"
    steps:
      # About the step
      - { run: make, if: "'A' == 'a'" }
      - { run: make, if: "'' == 'true'" }`);
  assert.deepEqual([attention, a['description'], a['timeout-minutes']], ['', undefined, 10]);
  assert.deepEqual(a['steps'], [{ run: 'make' }, { if: false, run: 'make' }]);
  assert.match(yaml, /# About the job\n {2}a:.*# About the step\n +- run: make.*\nenv:/s);
});
