/** Runs imported GitHub workflows whose steps depend on shells, quoting and expressions. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { importPipeline } from '../../../src/import/import-definition.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import { IMPORT_NODE } from './node.ts';

/**
 * Imports and runs a workflow, and returns the lines that its steps appended to `$TRACE`.
 * @param workflow Its expressions are written as `@{{ … }}`.
 */
async function traceOf(
  cluster: Cluster,
  workflow: string,
  params: readonly string[],
  code = 0,
): Promise<string[]> {
  const { yaml, notes } = importPipeline(
    workflow.replaceAll('@{{', '${{'),
    'ci.yml',
    () => undefined,
  )[0]!;
  assert.deepEqual(
    notes.filter(({ level }) => level === 'attention'),
    [],
  );
  const [pipeline, trace] = [join(cluster.newDirectory(), 'ci.yaml'), join(cluster.root, 'trace')];
  writeFileSync(pipeline, yaml);
  writeFileSync(trace, '');
  const given = params.flatMap((param) => ['-p', param]);
  const cli = await runCli(cluster, [
    'run',
    pipeline,
    '--data-dir',
    cluster.dataDir('n0'),
    ...given,
  ]);
  assert.equal(cli.code, code, yaml + cli.stdout + cli.stderr);
  return readFileSync(trace, 'utf8').split('\n').slice(0, -1);
}

/** It would create a file, end a string or start a command if it became shell code. */
const TEXT = `it's "$(touch made)" \\n; exit 9`;

const values = String.raw`
on: { workflow_dispatch: { inputs: { Text: {}, dry: { type: boolean } } } }
env: { CI: false, FLAGS: "-a 'b c'", cache-name: deps }
jobs:
  quoting:
    runs-on: self-hosted
    strategy: { matrix: { command: ['echo one && X=two printenv X'], word: ['a b'] } }
    outputs: { old: '@{{ steps.OLD.outputs.Name }}', none: '' }
    steps:
      - run: '{ @{{ matrix.command }}; } >> "$TRACE"'
      - run: printf '%s|' @{{ env.FLAGS }} @{{ matrix.word }} '@{{ inputs.text }}' >> "$TRACE"; echo >> "$TRACE"
      - run: |
          cat >> "$TRACE" <<'END'
          $HOME @{{ INPUTS.TEXT }}
          END
          test ! -e made
      - shell: ${process.execPath} {0}
        run: require('fs').appendFileSync(process.env.TRACE, '@{{ matrix.word }}\n')
      - id: old
        run: echo "::set-output name=name::$(echo a | tr a b)"
      - run: echo "TOOL=echo" >> "$GITHUB_ENV"; echo done >> "$GITHUB_STEP_SUMMARY"
      - run: echo "TOOL2=echo" >> $GITHUB_ENV
      - run: '@{{ env.TOOL2 }} @{{ env.TOOL }} $CI @{{ env.cache-name }} @{{ strategy.job-index }} >> "$TRACE"'
  after:
    needs: quoting
    if: github.event.inputs.dry == 'true' && inputs.dry != 'true'
    runs-on: self-hosted
    steps:
      - run: |
          echo @{{ needs.QUOTING.outputs.old }} @{{ github.ref_name }} @{{ github.ref_type }} >> "$TRACE"
          echo $GITHUB_REF $GITHUB_REF_NAME $GITHUB_REF_TYPE $GITHUB_EVENT_NAME $GITHUB_JOB >> "$TRACE"
          test "$RUNNER_OS" = @{{ runner.os }} -a -d "@{{ runner.temp }}" -a "@{{ github.workspace }}" -ef .
`;

const failures = String.raw`
on: push
jobs:
  check:
    runs-on: self-hosted
    steps:
      - run: |
          #!/usr/bin/env python3
          false | true
          echo "no pipefail @{{ job.status }}" >> "$TRACE"
      - { id: piped, shell: bash, run: false | true, continue-on-error: true }
      - { id: slow, run: sleep 60, timeout-minutes: 0.001, continue-on-error: '@{{ 1 == 1 }}' }
      - run: echo @{{ steps.piped.outcome }} @{{ steps.slow.outcome }} @{{ job.status }} >> "$TRACE"
      - run: false && true
      - run: echo published >> "$TRACE"
      - if: job.status == 'failure'
        run: echo success is implied >> "$TRACE"
      - if: always() && !github.event.pull_request
        run: echo @{{ job.status }} >> "$TRACE"
`;

const interpreters = {
  python: [
    'python3',
    `import os; open(os.environ["TRACE"], "a").write("@{{ matrix.word }}" + chr(10))`,
  ],
  pwsh: ['pwsh', `Add-Content $env:TRACE '@{{ matrix.word }}'`],
} as const;

scenario('imported workflow steps run with the expected results', IMPORT_NODE, async (cluster) => {
  assert.deepEqual(
    await traceOf(cluster, values, [`Text=${TEXT}`, 'dry=true', 'github_ref=refs/tags/v1/a']),
    [
      'one',
      'two',
      `-a|b c|a|b|${TEXT}|`,
      `$HOME ${TEXT}`,
      'a b',
      'echo false deps 0',
      'b v1/a tag',
      'refs/tags/v1/a v1/a tag workflow_dispatch after',
    ],
  );
  assert.deepEqual(await traceOf(cluster, failures, [], 1), [
    'no pipefail success',
    'failure failure success',
    'failure',
  ]);

  for (const [shell, [program, run]] of Object.entries(interpreters)) {
    if (spawnSync(program, ['--version']).status !== 0) continue;
    const steps = [
      { shell, run },
      { shell, run: `${run}; exit(3)` },
      { run: 'echo later >> "$TRACE"' },
    ];
    const job = { 'runs-on': 'self-hosted', strategy: { matrix: { word: ['a b'] } }, steps };
    const workflow = JSON.stringify({ on: 'push', jobs: { job } });
    assert.deepEqual(await traceOf(cluster, workflow, [], 1), ['a b', 'a b']);
  }
});
