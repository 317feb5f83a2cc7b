/**
 * Tests that a GitHub Actions workflow becomes an equivalent pipeline, and that unsupported
 * features are reported with their line numbers.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { execute, importWritten } from './written.ts';

test('jobs, steps, matrix, tools and files become pipeline keys', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `name: ci
on: { workflow_dispatch: { inputs: { level: { default: 3, description: how much } } } }
env: { COLOUR: blue }
jobs:
  build:
    runs-on: [self-hosted, linux, x64, gpu]
    timeout-minutes: 10
    outputs: { version: "\${{ steps.v.outputs.version }}" }
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 22 }
      - id: v
        run: echo "version=7" >> $GITHUB_OUTPUT
      - { name: Compile, run: make, env: { LEVEL: "\${{ inputs.level }}" }, working-directory: src }
      - uses: actions/upload-artifact@v4
        with: { name: program, path: src/app }
  test:
    needs: build
    if: github.ref == 'refs/heads/main'
    runs-on: \${{ matrix.os }}
    continue-on-error: true
    strategy: { fail-fast: false, matrix: { os: [ubuntu-latest, macos-latest] } }
    steps:
      - uses: actions/download-artifact@v4
        with: { name: program, path: bin }
      - run: ./bin/app 'on \${{ matrix.os }}'
`,
  );
  assert.equal(
    yaml,
    `# Imported from ci.yml (GitHub Actions)
name: ci
params:
  level: { type: string, default: "3", description: how much }
  github_ref: { required: false, description: github.ref at GitHub }
env: { COLOUR: blue }
source: .
modules:
  build:
    requires: { os: linux, arch: x64, labels: [gpu], tools: { node: "22" } }
    timeout: 10m
    run: |
      echo "version=7" >> "$SKEIN_OUTPUT"
      # Compile
      export LEVEL="\${{ params.level }}"
      cd src
      make
    outputs: { program: { path: src/app, optional: true } }
  test:
    needs: [build]
    if: params.github_ref == 'refs/heads/main'
    strategy: { matrix: { os: [ubuntu-latest, macos-latest] }, fail-fast: false }
    requires:
      os: "\${{ startsWith(matrix.os, 'windows') && 'win32' || startsWith(matrix.os, 'macos') && 'darwin' || 'linux' }}"
    timeout: 6h
    continue-on-error: true
    inputs: { PROGRAM: "\${{ needs.build.outputs.program }}" }
    run: |
      mkdir -p bin
      if [ -d "$PROGRAM" ]; then cp -r "$PROGRAM"/src/app/. bin; else cp "$PROGRAM" bin; fi
      ./bin/app 'on '"\${{ matrix.os }}"''
`,
  );
  assert.deepEqual(notes, [
    '20 `github.ref` is set by GitHub: it became the parameter github_ref, which is empty unless you pass -p github_ref=VALUE',
  ]);
});

test('steps inherit only the variables, outputs and paths that earlier steps publish', async (t) => {
  const { yaml } = await importWritten(
    t,
    `jobs:
  all:
    runs-on: ubuntu-latest
    outputs: { long: "\${{ steps.one.outputs.text }}", sum: "\${{ steps.one.outputs.a }}+" }
    env: { COLOUR: blue }
    steps:
      - id: one
        run: |
          printf 'text<<E\\na b\\nc\\nE\\n' >> "$GITHUB_OUTPUT"
          echo "a=1" >> $GITHUB_OUTPUT
          echo "COLOUR=light green" >> "$GITHUB_ENV"
          mkdir tools && printf '#!/bin/sh\\necho own tool' > tools/own && chmod +x tools/own
          echo "$PWD/tools" >> $GITHUB_PATH
          LEFT=over; cd /
      - run: own; echo "\${{ env.COLOUR }}, $COLOUR, [$LEFT], $(basename "$PWD")"
      - { if: "steps.one.outputs.a == '1' && env.COLOUR != 'blue'", run: "echo yes" }
      - { if: "steps.one.outputs.a != '1' || env.COLOUR == 'blue'", run: "echo never; exit 4" }
      - { run: "echo \\"$WHO\\"", env: { WHO: "it's $5 \${{ steps.one.outputs.a }}" } }
      - { run: "false | echo a pipe" }
      - continue-on-error: true
        run: |
          false
          echo never
      - shell: node {0}
        run: console.log(\`node \${{ steps.one.outputs.a }}\`, "\\\\t".length)
`,
  );
  const { code, printed, output } = await execute(t, yaml, 'all');
  assert.equal(
    printed,
    "own tool\nlight green, light green, [], work\nyes\nit's $5 1\na pipe\nnode 1 2\n",
  );
  assert.deepEqual([code, output], [0, 'long=a b c\nsum=1+\n'.replace('a b c', 'a b\nc')]);
});

test('steps with always() and failure() run after the others and keep the exit code', async (t) => {
  const { yaml } = await importWritten(
    t,
    `on: { workflow_dispatch: { inputs: { code: { type: number, default: 0 } } } }
jobs:
  all:
    runs-on: ubuntu-latest
    steps:
      - run: echo first; exit \${{ inputs.code }}
      - { if: failure(), run: echo failed }
      - run: echo second
      - { if: always(), run: "echo \${{ job.status }}" }
`,
  );
  const good = await execute(t, yaml, 'all');
  assert.deepEqual([good.code, good.printed], [0, 'first\nsecond\nsuccess\n']);
  const bad = await execute(t, yaml, 'all', { params: { code: 3 } });
  assert.deepEqual([bad.code, bad.printed], [3, 'first\nfailed\nfailure\n']);
});

test('secrets are read from the node, and never written to the file', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `env: { TOKEN: "\${{ secrets.DEPLOY }}" }
jobs:
  a:
    runs-on: ubuntu-latest
    steps: [{ run: "echo $TOKEN \${{ secrets.OTHER }}" }]
`,
  );
  const { printed } = await execute(t, yaml, 'a', { env: { DEPLOY: 'one', OTHER: 'two' } });
  assert.equal(printed, 'one two\n');
  assert.match(
    notes.join('\n'),
    /^1 the secret `DEPLOY` is not imported: set the environment variable DEPLOY .*\n5 the secret `OTHER`/,
  );
});

test('a local reusable workflow becomes its own pipeline, and a remote one is reported', async (t) => {
  const workflow = `jobs:
  here: { uses: ./.github/workflows/part.yml, with: { what: 7 } }
  there: { uses: somebody/else/.github/workflows/x.yml@v1, needs: here }
  last:
    needs: [here, there]
    runs-on: ubuntu-latest
    steps: [{ run: "echo \${{ needs.here.outputs.seen }}" }]
`;
  const part = `on: { workflow_call: { inputs: { what: { required: true, type: string } }, outputs: { seen: { value: "\${{ jobs.look.outputs.seen }}" } } } }
jobs:
  look:
    runs-on: ubuntu-latest
    outputs: { seen: "\${{ steps.s.outputs.seen }}" }
    steps: [{ id: s, run: "echo seen=\${{ inputs.what }} >> $GITHUB_OUTPUT" }]
`;
  const { yaml, notes } = await importWritten(t, workflow, {
    '.github/workflows/part.yml': part,
  });
  assert.match(yaml, /here:\n {4}uses: \.\/part\.yaml\n {4}with: \{ what: 7 \}/);
  assert.deepEqual(notes, [
    '3 the workflow `somebody/else/.github/workflows/x.yml@v1` is not in this repository: import it separately, then replace `run` with a `uses` that refers to the result',
  ]);
  const alone = await importWritten(t, workflow);
  assert.match(
    alone.notes.join('\n'),
    /^2 the workflow `\.\/\.github\/workflows\/part\.yml` was not found/,
  );
});

test('concurrency is kept', async (t) => {
  const head = 'name: CI\njobs: { a: { runs-on: ubuntu-latest, steps: [{ run: make }] } }\n';
  const short = await importWritten(t, `${head}concurrency: deploy`);
  assert.match(short.yaml, /^concurrency: deploy$/m);
  assert.deepEqual(short.notes, []);
  const { yaml } = await importWritten(
    t,
    `${head}concurrency:
  group: \${{ github.workflow }}-\${{ github.head_ref || github.run_id }}
  cancel-in-progress: true
`,
  );
  assert.match(
    yaml,
    /group: .*\$\{\{ run\.name \}\}-\$\{\{ params\.github_head_ref \|\| run\.id \}\}/,
  );
  assert.match(yaml, /cancel-in-progress: true/);
});

test('unsupported features get a note and a comment in the pipeline', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `on: [push]
permissions: write-all
jobs:
  a:
    runs-on: ubuntu-latest
    container: node:22
    services: { redis: { image: redis } }
    if: hashFiles('x') != ''
    steps:
      - uses: somebody/action@v1
      - { run: "echo \${{ job.container.id }}", name: Tell }
      - run: echo stays
`,
  );
  const told = notes.map((note) => note.replace(/^(\d+) ([^:]*).*/, '$1 $2'));
  assert.deepEqual(told, [
    '1 triggers are not converted (push)',
    '2 `permissions` is not supported',
    '6 the image `node',
    "8 the condition `hashFiles('x') != ''` cannot be converted",
    '10 the action `somebody/action` is not supported',
    '11 the step `Tell` was dropped',
  ]);
  for (const line of [1, 2, 6, 8, 10, 11])
    assert.match(yaml, new RegExp(`^ *# line ${line}: `, 'm'));
  assert.match(yaml, /^ {4}if: false$/m);
  assert.match(yaml, /^ {6}echo stays$/m);
});

test('a job with only unsupported actions fails; a job that also has commands logs them', async (t) => {
  const { yaml } = await importWritten(
    t,
    `jobs:
  all:
    runs-on: ubuntu-latest
    steps: [{ uses: actions/checkout@v4 }, { uses: some/deploy@v1 }]
  part:
    runs-on: ubuntu-latest
    steps: [{ uses: some/deploy@v1 }, { run: date }]
`,
  );
  assert.notEqual((await execute(t, yaml, 'all')).code, 0);
  assert.equal((await execute(t, yaml, 'part')).code, 0);
  assert.match(yaml, /part:[^]*echo 'left out: some\/deploy' >&2/);
});

test('step outcomes and multi-line variables', async (t) => {
  const { yaml } = await importWritten(
    t,
    `jobs:
  all:
    runs-on: ubuntu-latest
    steps:
      - { id: bad, run: exit 3, continue-on-error: true }
      - { id: never, if: "steps.bad.outcome == 'success'", run: echo never }
      - { id: good, run: "printf 'A<<E\\none\\ntwo = 2\\nE\\nB=x<<y\\n' >> $GITHUB_ENV" }
      - run: echo "\${{ steps.bad.outcome }} \${{ steps.bad.conclusion }} \${{ steps.never.outcome }} \${{ steps.good.outcome }}"
      - run: echo "$A, $B"
      - { run: exit 4, continue-on-error: "\${{ 1 == 2 }}" }
`,
  );
  assert.deepEqual(await execute(t, yaml, 'all'), {
    code: 4,
    printed: 'failure success skipped success\none\ntwo = 2, x<<y\n',
    output: '',
  });
});

test('a local action is inlined', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `on: { workflow_dispatch: { inputs: { who: { default: you } } } }
jobs:
  all:
    runs-on: ubuntu-latest
    outputs: { said: "\${{ steps.greet.outputs.text }}" }
    steps:
      - { id: greet, uses: ./tools/greet, with: { name: "\${{ inputs.who }}" }, env: { MARK: "!" } }
      - { uses: ./tools/greet, if: "steps.greet.outputs.text == 'never'" }
      - run: echo "\${{ steps.greet.outputs.text }}"
`,
    {
      'tools/greet/action.yml': `inputs: { name: { default: nobody }, word: { default: hello } }
outputs: { text: { value: "\${{ steps.a.outputs.t }}" } }
runs:
  using: composite
  steps:
    - { id: a, shell: bash, run: 'echo "t=\${{ inputs.word }} \${{ inputs.name }}$MARK" >> $GITHUB_OUTPUT' }
    - { shell: bash, run: "echo \${{ github.action_path }}", timeout-minutes: 1 }
`,
    },
  );
  const { printed, output } = await execute(t, yaml, 'all', { params: { who: 'me' } });
  assert.deepEqual([printed, output], ['tools/greet\nhello me!\n', 'said=hello me!\n']);
  assert.deepEqual(
    notes.map((note) => note.split(' is not supported')[0]),
    ['tools/greet/action.yml:7 `timeout-minutes` of `steps`'],
  );
});

test('services become containers on the given port or a free one', async (t) => {
  const { yaml } = await importWritten(
    t,
    `jobs:
  all:
    runs-on: ubuntu-latest
    strategy: { matrix: { pg: [15, 16] } }
    services:
      db: { image: "postgres:\${{ matrix.pg }}", env: { POSTGRES_PASSWORD: a b }, ports: ["5432:5432"], options: --health-cmd pg_isready }
      redis: { image: redis, ports: [6379] }
    steps: [{ run: "ping \${{ job.services.redis.ports[6379] }} \${{ job.services.db.ports['5432'] }}" }]
`,
  );
  assert.match(yaml, /mutex: \[port-5432\]/);
  assert.match(
    yaml,
    /docker run --rm --cidfile \.db\.cid -p 5432:5432 -e POSTGRES_PASSWORD=\\?"a b\\?" --health-cmd pg_isready \\?"postgres:\$\{\{ matrix\.pg \}\}/,
  );
  assert.match(yaml, /-p \\?"\$REDIS_PORT:6379\\?" redis/);
  assert.match(yaml, /ping \$\{REDIS_PORT\} 5432/);
});

test('a reusable workflow with a matrix', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `jobs:
  deploy:
    strategy: { matrix: { to: [eu, us] } }
    uses: ./.github/workflows/part.yml
    with: { to: "\${{ matrix.to }}" }
`,
    {
      '.github/workflows/part.yml': `on: { workflow_call: { inputs: { to: { type: string } } } }
jobs: { go: { runs-on: ubuntu-latest, steps: [{ run: "echo \${{ inputs.to }}" }] } }
`,
    },
  );
  assert.deepEqual(notes, []);
  assert.match(yaml, /strategy: \{ matrix: \{ to: \[eu, us\] \} \}\n {4}uses: \.\/part\.yaml/);
});

test('shell aliases, undeclared inputs, and artifacts of the same job', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `defaults: { run: { shell: powershell } }
env: { MINE: sh }
jobs:
  all:
    runs-on: ubuntu-latest
    defaults: { run: { shell: "\${{ env.MINE }}" } }
    steps:
      - run: mkdir out && echo "[\${{ inputs.level }}]" > out/a
      - { uses: actions/upload-artifact@v4, with: { name: x, path: out } }
      - { uses: actions/download-artifact@v4, with: { name: x, path: back } }
      - run: cat back/a
`,
  );
  assert.match(yaml, /^defaults: \{ run: \{ shell: pwsh \} \}$/m);
  assert.equal((await execute(t, yaml, 'all')).printed, '[]\n');
  assert.deepEqual(
    notes.map((note) => note.split(':')[0]),
    ['8 `inputs.level` is set by GitHub'],
  );
});

test('values in single quotes, outputs that are printed, and actions for after a failure', async (t) => {
  const { yaml } = await importWritten(
    t,
    `jobs:
  all:
    runs-on: ubuntu-latest
    outputs: { b: "\${{ steps.a.outputs.b }}" }
    steps:
      - { id: a, run: 'echo "::set-output name=b::it is 7"' }
      - { uses: some/report@v1, if: failure() }
      - run: echo '\${{ steps.a.outputs.b }} \${{ steps.a.outcome }} $X'
`,
  );
  const { printed, output } = await execute(t, yaml, 'all');
  assert.deepEqual([printed, output], ['it is 7 success $X\n', 'b=it is 7\n']);
});

test('variables that GitHub sets are there for commands that read them', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `jobs:
  all:
    runs-on: ubuntu-latest
    steps: [{ run: 'echo "$GITHUB_REF \${GITHUB_JOB} $RUNNER_OS"' }]
`,
  );
  const { printed } = await execute(t, yaml, 'all', { params: { github_ref: 'refs/tags/v1' } });
  assert.equal(printed, 'refs/tags/v1 all Linux\n');
  assert.match(notes.join(), /^\d `github\.ref` is set by GitHub/);
});

test('a matrix that a job makes, and variants that may fail, need no note', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `on: { workflow_dispatch: { inputs: { strict: { type: boolean, default: true } } } }
jobs:
  plan:
    runs-on: ubuntu-latest
    outputs: { matrix: "\${{ steps.m.outputs.matrix }}" }
    steps: [{ id: m, run: ./plan.sh }]
  made:
    needs: plan
    runs-on: ubuntu-latest
    strategy: { matrix: "\${{ fromJSON(needs.plan.outputs.matrix) }}" }
    steps: [{ run: "echo \${{ matrix.part }}" }]
  test:
    runs-on: ubuntu-latest
    continue-on-error: \${{ matrix.experimental }}
    strategy: { fail-fast: "\${{ inputs.strict }}", matrix: { experimental: [false, true] } }
    steps: [{ run: make }]
`,
  );
  assert.match(yaml, /matrix: "\$\{\{ needs\.plan\.outputs\.matrix \}\}"/);
  assert.match(yaml, /continue-on-error: "\$\{\{ matrix\.experimental \}\}"/);
  assert.match(yaml, /fail-fast: "\$\{\{ params\.strict \}\}"/);
  assert.doesNotMatch(JSON.stringify(notes), /matrix|fail-fast|continue-on-error/);
});

test('a required input with a default needs no note', async (t) => {
  const { notes } = await importWritten(
    t,
    `on: { workflow_dispatch: { inputs: { level: { required: true, default: 3 } } } }
jobs: { a: { runs-on: ubuntu-latest, steps: [{ run: make }] } }
`,
  );
  assert.doesNotMatch(JSON.stringify(notes), /`required`/);
});
