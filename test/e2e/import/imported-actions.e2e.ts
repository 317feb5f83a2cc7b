/** Runs imported GitHub workflows that use artifacts, caches and composite actions. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { importPipeline } from '../../../src/import/import-definition.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import { IMPORT_NODE } from './node.ts';

interface Options {
  /** The other files of the repository. */
  readonly files?: Readonly<Record<string, string>>;
  readonly project?: string;
  /** The expected exit code of `skein run`. */
  readonly code?: number;
}

/** Imports and runs a workflow, and returns the lines that its steps appended to `$TRACE`. */
async function traceOf(
  cluster: Cluster,
  workflow: string,
  { files = {}, project = 'app', code = 0 }: Options = {},
): Promise<string[]> {
  const directory = join(cluster.root, 'project');
  const { yaml, notes } = importPipeline(workflow, 'ci.yml', (file) => files[file], project)[0]!;
  assert.deepEqual(
    notes.filter(({ level }) => level === 'attention'),
    [],
  );
  for (const [name, text] of Object.entries({ ...files, 'ci.yaml': yaml, '../trace': '' })) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  const pipeline = join(directory, 'ci.yaml');
  const cli = await runCli(cluster, ['run', pipeline, '--data-dir', cluster.dataDir('n0')]);
  assert.equal(cli.code, code, yaml + cli.stdout + cli.stderr);
  return readFileSync(join(cluster.root, 'trace'), 'utf8').split('\n').slice(0, -1);
}

const artifacts = `on: push
jobs:
  build:
    runs-on: self-hosted
    strategy: { matrix: { arch: [amd64, arm64] } }
    steps:
      - run: mkdir bin && echo \${{ matrix.arch }} > bin/app
      - uses: actions/upload-artifact@v4
        with: { name: 'app-\${{ matrix.arch }}', path: bin/app }
      - run: echo later > bin/app && test "$(ls -A)" = bin
      - if: matrix.arch == 'arm64'
        uses: actions/upload-artifact@v4
        with: { name: late, path: bin/ }
  site:
    runs-on: self-hosted
    defaults: { run: { shell: sh, working-directory: / } }
    steps:
      - working-directory: .
        run: |
          mkdir -p out/web/deep 'out/the docs' out/empty
          cd out
          for file in web/index web/deep/a.js web/deep/a.map web/.env 'the docs/index' 'the docs/b.txt'
          do echo site > "$file"; done
      - uses: actions/upload-artifact@v4
        with:
          name: site
          path: |
            out/web
            \${{ github.workspace }}/out/the docs/i*
            out/missing
            !**/*.map
      - uses: actions/upload-artifact@v4
        with: { name: hidden, path: 'out/*/.e*', include-hidden-files: true }
      - uses: actions/upload-artifact@v4
        with: { name: none, path: out/empty }
      - uses: actions/upload-artifact@v4
        with:
          name: nested
          path: |
            **/web/**/*.js
            o*/**/b.txt
            out/web/**/index
            missing/**/index
            **/*env
  between:
    needs: [build, site]
    runs-on: self-hosted
    steps: [{ run: 'true' }]
  take:
    needs: between
    runs-on: self-hosted
    steps:
      - run: test -z "$(ls -A)"
      - uses: actions/download-artifact@v4
        with: { path: all }
      - uses: actions/download-artifact@v4
        with: { name: app-amd64, path: named }
      - uses: actions/download-artifact@v4
        with: { pattern: '{late,hidden}', merge-multiple: true, path: merged }
      - uses: actions/download-artifact@v5
        with: { pattern: '*-arm64', path: only }
      - run: grep -r . * | LC_ALL=C sort >> "$TRACE"
`;

const missing = `on: push
jobs:
  build:
    runs-on: self-hosted
    steps:
      - uses: actions/upload-artifact@v4
        with: { name: app, path: 'dist/*', if-no-files-found: error }
      - if: failure()
        run: echo upload failed | tee log >> "$TRACE"
      - if: failure()
        uses: actions/upload-artifact@v4
        with: { name: logs, path: log }
  report:
    needs: build
    if: always()
    runs-on: self-hosted
    steps:
      - uses: actions/download-artifact@v4
      - run: grep -r . * >> "$TRACE"
`;

const cached = `on: push
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - id: deps
        uses: actions/cache@v4
        with:
          key: \${{ runner.os }}-\${{ hashFiles('lock') }}
          path: |
            vendor
            ~/.skein-test-tool/packages
      - if: steps.deps.outputs.cache-hit != 'true'
        run: |
          echo installing >> "$TRACE"
          mkdir -p vendor ~/.skein-test-tool/packages
          cp lock vendor; cp lock ~/.skein-test-tool/packages
      - run: cat vendor/lock ~/.skein-test-tool/packages/lock >> "$TRACE"
`;

const action = `inputs:
  command: { default: 'true' }
  loud: { default: false }
outputs:
  said: { value: '\${{ steps.say.outputs.text }}' }
runs:
  using: composite
  steps:
    - { id: say, shell: bash, run: 'echo "text=$WHO" >> "$GITHUB_OUTPUT"' }
    - { shell: bash, run: '\${{ inputs.command }}' }
    - { shell: bash, if: "inputs.loud == 'true'", run: 'echo "$WHO is loud" >> "$TRACE"' }
    - { shell: bash, if: failure(), run: 'echo "$WHO failed" >> "$TRACE"' }
    - { shell: bash, if: always(), run: 'cat "\${{ github.action_path }}/end" >> "$TRACE"' }
`;

const composite = `on: push
jobs:
  build:
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - { id: a, uses: ./act, env: { WHO: a }, with: { loud: '\${{ 1 == 1 }}' } }
      - { id: b, uses: ./act, env: { WHO: b }, if: "steps.a.outputs.said != 'a'" }
      - id: c
        uses: ./act
        env: { WHO: c }
        continue-on-error: true
        with: { command: true && false, loud: true }
      - run: |
          echo "\${{ steps.b.outcome }} \${{ steps.c.outcome }} \${{ steps.c.conclusion }} \${{ steps.c.outputs.said }}" >> "$TRACE"
          false
      - { uses: ./act, env: { WHO: d } }
      - { uses: ./act, env: { WHO: e }, if: failure(), with: { loud: true } }
`;

scenario('imported GitHub actions run with the expected results', IMPORT_NODE, async (cluster) => {
  assert.deepEqual(await traceOf(cluster, artifacts), [
    'all/app-amd64/app:amd64',
    'all/app-arm64/app:arm64',
    'all/hidden/web/.env:site',
    'all/late/app:later',
    'all/nested/out/the docs/b.txt:site',
    'all/nested/out/web/deep/a.js:site',
    'all/nested/out/web/index:site',
    'all/site/the docs/index:site',
    'all/site/web/deep/a.js:site',
    'all/site/web/index:site',
    'merged/app:later',
    'merged/web/.env:site',
    'named/app:amd64',
    'only/app:arm64',
  ]);
  assert.deepEqual(await traceOf(cluster, missing, { code: 1 }), [
    'upload failed',
    'logs/log:upload failed',
  ]);

  if (process.platform === 'linux' && process.arch === 'x64') {
    const files = { lock: 'one\n' };
    assert.deepEqual(await traceOf(cluster, cached, { files }), ['installing', 'one', 'one']);
    assert.deepEqual(await traceOf(cluster, cached, { files }), ['one', 'one']);
    const [first] = await traceOf(cluster, cached, { files, project: 'other' });
    assert.equal(first, 'installing');
  }

  const files = { 'act/action.yml': action, 'act/end': 'end\n' };
  assert.deepEqual(await traceOf(cluster, composite, { files, code: 1 }), [
    'a is loud',
    'end',
    'c failed',
    'end',
    'skipped failure success c',
    'e is loud',
    'end',
  ]);
});
