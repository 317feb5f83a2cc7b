/** Tests what the actions of a GitHub workflow add to a module, and which of them need attention. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { parse } from 'yaml';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { importPipeline } from '../../src/import/import-definition.ts';
import { load } from '../pipeline/helpers.ts';

interface Module {
  readonly todo?: string | readonly string[];
  readonly requires?: { readonly tools?: unknown };
  readonly packages?: unknown;
  readonly cache?: unknown;
  readonly steps?: readonly { readonly run: string }[];
}

const repository: Readonly<Record<string, string>> = {
  '.nvmrc': 'v18.19\n',
  'gem/.ruby-version': '3.3\n',
  'go.mod': 'module example.org/app\n\ngo 1.22\n',
  'js/action.yml': 'runs: { using: node20, main: index.js }',
  'loop/action.yml': 'runs: { using: composite, steps: [{ uses: ./loop }] }',
  'all/action.yml': `runs: { using: composite, steps: [{ shell: sh, run: 'echo "\${{ toJSON(inputs) }}"' }] }`,
};

const VERSIONS = "strategy: { matrix: { v: ['3.10', '3.13'] } },";

/** Imports a job with these steps and further keys. */
function imported(steps: string, keys = '', usesPackages = false) {
  const text = `on: push\njobs:\n  a: { runs-on: self-hosted, ${keys} steps: [${steps}, { run: make }] }`;
  const { yaml, notes } = importPipeline(text, 'ci.yml', (file) => repository[file], 'app', {
    usesPackages,
  })[0]!;
  const { source, modules } = parse(yaml) as { source: unknown; modules: { a: Module } };
  return { yaml, source, module: modules.a, report: JSON.stringify(notes) };
}

function use(action: string, inputs = ''): string {
  return `{ uses: ${action}@v4, with: { ${inputs} } }`;
}

test('a GitHub setup action becomes a requirement for the requested tool version', () => {
  for (const [step, tools] of [
    [use('actions/setup-node', 'node-version: 18.x'), { node: '18.x' }],
    [use('actions/setup-node', 'node-version-file: .nvmrc'), { node: 'v18.19' }],
    [use('actions/setup-go', 'go-version-file: go.mod'), { go: '1.22' }],
    [use('actions/setup-java', 'java-version: 8, distribution: temurin'), { java: '1.8' }],
    ['{ uses: dtolnay/rust-toolchain@1.70.0 }', { cargo: '1.70.0' }],
    ['{ uses: dtolnay/install@cargo-outdated }', ['cargo-outdated']],
    [use('graalvm/setup-graalvm', 'java-version: 21'), { java: '21', 'native-image': '*' }],
    [
      `${use('julia-actions/setup-julia', "version: '1.10'")}, ${use('julia-actions/julia-runtest')}`,
      { julia: '1.10' },
    ],
    [use('ruby/setup-ruby', 'working-directory: gem'), { ruby: '3.3' }],
    [
      `${use('actions/setup-python', "python-version: '3.10'")}, { run: python x.py }`,
      { python3: '3.10', python: '3.10' },
    ],
  ] as const) {
    const { module } = imported(step);
    assert.deepEqual([module.todo, module.requires?.tools], [undefined, tools], step);
  }
});

test('each matrix combination requires its own tool version [full]', async () => {
  const { yaml } = imported(
    use('actions/setup-node', "node-version: '${{ matrix.node }}'"),
    'strategy: { matrix: { node: [18, 20.x, lts/jod, latest] } },',
  );
  const { source } = (await compileRun(await load(yaml))).modules[0]!.foreach!;
  assert.ok(source.type === 'list');
  assert.deepEqual(
    source.requires?.map(({ tools }) => tools['node']),
    ['18', '20.x', '22', '*'],
  );
});

test("an imported job's checkout includes .git if the job runs git or sets fetch-depth", () => {
  const checkout = use('actions/checkout');
  assert.equal(imported(checkout).source, '.');
  assert.partialDeepStrictEqual(imported(`${checkout}, { run: git diff }`).source, { git: true });
  assert.partialDeepStrictEqual(imported(use('actions/checkout', 'fetch-depth: 5')).source, {
    git: true,
    depth: 5,
  });
});

test('GitHub cache restore and save steps with the same key become one project-scoped cache', () => {
  const { module } = imported(
    `{ id: c, uses: actions/cache/restore@v4, with: { path: deps, key: k-1, restore-keys: k- } },
    { uses: actions/cache/save@v4, if: always(), with: { path: deps, key: '\${{ steps.c.outputs.cache-primary-key }}' } }`,
  );
  assert.deepEqual(
    [module.todo, [module.cache].flat()],
    [undefined, [{ key: 'app-k-1', 'restore-keys': ['app-k-'], paths: ['deps'], when: 'always' }]],
  );
});

test('a recognised GitHub action is either omitted or replaced by an equivalent command', () => {
  const { module } = imported(
    `${use('codecov/codecov-action', 'fail_ci_if_error: false')}, ${use('step-security/harden-runner', 'egress-policy: audit')}, ${use('actions-rs/cargo', 'command: test, args: --all a;b')}`,
  );
  assert.deepEqual(
    [module.todo, module.steps?.map(({ run }) => run)],
    [undefined, ["cargo test --all 'a;b'", 'make']],
  );
});

test('an imported module stops at a GitHub action that cannot be translated exactly [full]', () => {
  const node = (version: string): string => use('actions/setup-node', `node-version: ${version}`);
  for (const [steps, reason] of [
    [use('someone/deploy'), /someone\/deploy.* is not supported/],
    [use('codecov/codecov-action', 'run_command: x'), /run_command/],
    [use('codecov/codecov-action', 'fail_ci_if_error: true'), /depend on the upload/],
    [use('codecov/codecov-action', "fail_ci_if_error: '${{ vars.A }}'"), /depend on the upload/],
    [use('coverallsapp/github-action', 'fail-on-error: true'), /depend on the upload/],
    [use('step-security/harden-runner'), /blocks outgoing/],
    [use('step-security/harden-runner', 'egress-policy: block'), /blocks outgoing/],
    [use('step-security/harden-runner', 'egress-policy: audit, disable-sudo: true'), /sudo/],
    [`${use('julia-actions/julia-processcoverage')}, { run: cat lcov.info }`, /a step reads/],
    [use('actions/checkout', 'ref: gh-pages'), /another commit/],
    [use('actions/checkout', 'repository: a/b'), /another repository/],
    [`${use('actions/checkout')}, { run: git diff origin/main }`, /no remote/],
    [use('actions/setup-python', 'python-version: pypy3.10'), /pypy3.10/],
    [use('actions/setup-node', 'node-version-file: .none'), /no version range/],
    ['{ uses: dtolnay/rust-toolchain@master }', /names no toolchain/],
    ['{ uses: dtolnay/install@master }', /does not name a program/],
    [use('shivammathur/setup-php', `ini-values: 'a="b,c"'`), /plain settings/],
    [node('[18]'), /is not text/],
    [`${node('18')}, ${node('20')}`, /second version/],
    [use('actions/download-artifact', 'name: x'), /matches no upload/],
    [use('actions/upload-artifact', 'path: x, overwrite: maybe'), /is not one of/],
    [use('actions/upload-artifact', String.raw`path: "a\n/tmp/b"`), /common directory/],
    [use('actions/upload-artifact', String.raw`path: "a\n!a/b\na/b/c"`), /again/],
    [use('actions/cache', 'path: /opt/x, key: k, fail-on-cache-miss: true'), /cannot be cached/],
    [
      `{ id: f, uses: dorny/paths-filter@v3 }, { if: steps.f.outputs.src == 'true', run: make }`,
      /src/,
    ],
    [use('re-actors/alls-green', 'jobs: x'), /toJSON/],
    ['{ uses: ./js }', /not a composite action/],
    ['{ uses: ./none }', /was not found/],
    ['{ uses: ./loop }', /nested too deeply/],
    ['{ uses: ./all }', /as a whole/],
  ] as const)
    assert.match(String(imported(steps).module.todo), reason);
});

test('the importer flags an artifact download if several matrix jobs upload the artifact', () => {
  const steps = `${use('actions/upload-artifact', 'path: x')}, ${use('actions/download-artifact')}`;
  const { module } = imported(steps, 'strategy: { matrix: { os: [a, b] } },');
  assert.match(String(module.todo), /several combinations/);
});

test('the Redis GitHub action is imported as a service that reserves its port [full]', async () => {
  const { yaml, module } = imported(
    use('supercharge/redis-github-action', 'redis-version: 7, redis-port: 7000'),
  );
  await load(yaml);
  assert.partialDeepStrictEqual(module, {
    mutex: ['port-7000'],
    services: {
      'redis-7000': { container: { image: 'redis:7', options: '--publish 127.0.0.1:7000:6379' } },
    },
  });
});

test('a cache keyed on file hashes is not imported if the job has no checkout step', () => {
  const steps = `${use('actions/setup-node', 'cache: npm')}, ${use('actions/cache', `path: x, key: "\${{ hashFiles('a') }}"`)}`;
  assert.equal(imported(steps).module.cache, undefined);
  assert.partialDeepStrictEqual(imported(`${use('actions/checkout')}, ${steps}`).module.cache, [
    { key: "app-npm-${{ hashFiles('**/package-lock.json') }}" },
    { paths: ['x'] },
  ]);
});

test('imports the additional options of GitHub setup actions', () => {
  const first = (step: string): unknown => imported(step).module.steps?.[0];
  const run = (step: string): string => imported(step).module.steps![0]!.run;
  assert.match(run('{ uses: dtolnay/rust-toolchain@miri }'), /install nightly .*--component miri/);
  assert.match(
    run(use('shivammathur/setup-php', 'ini-values: "a.b=1, c=On"')),
    /'?a\.b=1'? '?c=On'? >>[^]*PHP_INI_SCAN_DIR/,
  );
  assert.partialDeepStrictEqual(
    first(use('ruby/setup-ruby', 'bundler-cache: true, working-directory: gem')),
    { 'working-directory': 'gem' },
  );
});

test('`**` in an upload path follows symlinked directories to any depth, as on GitHub [full]', (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'skein-upload-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const script = [
    'RUNNER_TEMP=$PWD; mkdir -p work built/deep; touch built/a.txt built/deep/b.txt',
    'cd work; ln -s ../built out; ln -s missing broken',
    imported(use('actions/upload-artifact', "path: '**/*.txt'")).module.steps![0]!.run,
    'cd "$artifact"; find . -type f | sort',
  ].join('\n');
  const files = execFileSync('bash', ['-eo', 'pipefail', '-c', script], { cwd, encoding: 'utf8' });
  assert.equal(files, './out/a.txt\n./out/deep/b.txt\n');
});

test('with packages, the version of a setup action is translated exactly or needs attention', () => {
  for (const [tool, version, expected] of [
    ['python', '3.x', ['python=3', 'pip']],
    ['python', '>=3.9 <3.12', ['python>=3.9,<3.12', 'pip']],
    ['python', '${{ matrix.v }}', ['python=${{ matrix.v }}', 'pip']],
    ['python', 'pypy3.10', 'todo'],
    ['python', '3.14-dev', 'todo'],
    ['python', '<=3.12', 'todo'],
    ['node', 'lts/*', 'todo'],
    ['node', '18 || 20', 'todo'],
    ['node', 'lts/iron', ['nodejs=20']],
    ['node', '.nvmrc', ['nodejs=18.19']],
    ['node', '^20.1', ['nodejs>=20.1,20.*']],
    ['go', '~1.22.3', ['go>=1.22.3,1.22.*']],
    ['go', 'stable', ['go']],
    ['java', '8', ['openjdk=8']],
    ['dotnet', '8.0.x', ['dotnet=8.0']],
  ] as const) {
    const step = use(`actions/setup-${tool}`, `${tool}-version: '${version}'`);
    const { module } = imported(step, VERSIONS, true);
    assert.deepEqual(module.todo ? 'todo' : module.packages, expected, version);
    assert.equal(module.requires, undefined);
  }
});

test('the report suggests --packages for a matrix of versions', () => {
  const suggests = (version: string): boolean =>
    imported(use('actions/setup-python', `python-version: '${version}'`), VERSIONS).report.includes(
      '--packages',
    );
  assert.deepEqual(['${{ matrix.v }}', '3.12'].map(suggests), [true, false]);
});
