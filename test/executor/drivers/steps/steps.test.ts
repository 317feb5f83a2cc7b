/** Runs modules with `steps` from their pipeline text to their outcome, on real processes. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../../src/pipeline/expressions/expressions.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { load } from '../../../pipeline/helpers.ts';
import { SETSID } from '../../../support/portable.ts';
import {
  bench,
  command,
  execution,
  hasLaunchers,
  lives,
  temporaryFolder,
  until,
  withLaunchers,
  type Bench,
  type ExecutionOptions,
} from '../../harness.ts';
import { HELD_TIMEOUT_MS, heldTimeouts } from '../../held-timeouts.ts';
import type { ExecutorInit } from '../../../../src/executor/node/executor-init.ts';
import { VALUE_BYTES_MAX } from '../../../../src/executor/shared/limits.ts';

interface Scene extends Bench {
  /** Prepares an execution of a module that is given as YAML. Its commands can append to $NOTES. */
  readonly prepare: (module: string, options?: ExecutionOptions) => Promise<Execution>;
  readonly outcomeOf: (module: string, options?: ExecutionOptions) => Promise<Outcome>;
  /** Returns the lines of $NOTES. */
  readonly noted: () => string[];
}

function scene(t: TestContext, init: Partial<ExecutorInit> = {}): Scene {
  const own = bench(t, { evaluate: evaluateEnv, ...init });
  const file = join(temporaryFolder(t), 'notes');
  const prepare: Scene['prepare'] = async (module, options = {}) => {
    const { modules } = await compileRun(await load(`modules:\n  m:${module}`));
    const spec = { ...modules[0]!, ...options.spec };
    return execution(spec.action, { env: { NOTES: file }, ...options, spec });
  };
  return {
    ...own,
    prepare,
    outcomeOf: async (module, options) => own.run(await prepare(module, options)),
    noted: () => (existsSync(file) ? readFileSync(file, 'utf8').trimEnd().split('\n') : []),
  };
}

test('steps share files, outputs, environment variables and PATH, but not shell state', async (t) => {
  const { outcomeOf, noted } = scene(t);
  const outcome = await outcomeOf(`
    env: { A: module, B: module, C: module }
    steps:
      - id: one
        run: |
          mkdir -p sub old new; export LOST=1; cd sub
          for name in old new; do printf '#!/bin/sh\\necho %s' $name > ../$name/tool; chmod +x ../$name/tool; done
          printf 'B=file\\nC=file\\nM<<E\\nx\\ny\\nE\\n' >> "$GITHUB_ENV"
          printf '%s\\n' "$SKEIN_WORK_DIR/old" new >> "$SKEIN_PATH"
          printf 'code=$(touch hit); "\\ntext<<E\\na\\nb\\nE\\nlast=1\\n' >> "$GITHUB_OUTPUT"
      - env: { C: 'step+\${{ env.C }}' }
        working-directory: sub
        run: |
          echo "$A $B $C \${{ env.C }} [$LOST] $(tool) $(basename "$PWD") $(wc -c < "$SKEIN_OUTPUT" | xargs)" >> "$NOTES"
          echo "\${{ steps.one.outputs.CODE }}" "$M" >> "$NOTES"
          echo last=2 >> "$SKEIN_OUTPUT"
      - run: echo "$C" * >> "$NOTES"`);
  assert.equal(outcome.error, null);
  assert.deepEqual(noted(), [
    'module file step+file step+file [] new sub 0',
    '$(touch hit); " x',
    'y',
    'file new old sub',
  ]);
  assert.deepEqual(outcome.values, { code: '$(touch hit); "', text: 'a\nb', last: '2' });
});

test('the first failing step determines the result, and conditions decide which later steps run [full]', async (t) => {
  const { outcomeOf, noted } = scene(t);
  const outcome = await outcomeOf(`
    steps:
      - { id: soft, run: echo before; exit 9, continue-on-error: true }
      - { if: failure(), run: echo wrong >> $NOTES }
      - id: hard
        name: Test \${{ steps.soft.outcome }}
        run: echo x=1 >> $SKEIN_OUTPUT; echo broken; (exit 3) && true
      - { id: never, run: echo wrong >> $NOTES }
      - { if: "steps.hard.outputs.x == 1", run: echo wrong >> $NOTES }
      - { if: cancelled(), run: echo wrong >> $NOTES, env: { X: "\${{ fromJSON('') }}" } }
      - { if: "failure() && steps.hard.outputs.x == 1", run: echo failure >> $NOTES; echo noise; exit 4 }
      - if: always()
        run: echo "\${{ join(steps.*.outcome) }} \${{ join(steps.*.conclusion) }}" >> $NOTES`);
  assert.deepEqual(noted(), ['failure', 'failure,failure,skipped success,failure,skipped']);
  assert.deepEqual(outcome.error, {
    code: 'MODULE_EXIT',
    message: 'exit code 3',
    step: 'Test failure',
  });
  assert.deepEqual([outcome.exitCode, outcome.tail], [3, 'broken\n']);
  assert.deepEqual(outcome.values, { x: '1' });
});

test('`output-values` selects step outputs, and hashFiles sees files from earlier steps [full]', async (t) => {
  const { outcomeOf } = scene(t);
  const outcome = await outcomeOf(`
    steps:
      - { if: "hashFiles('**/*.c') == ''", run: mkdir d; printf 1 > d/a.c; printf 2 > b.h }
      - id: s
        run: printf 'hash=%s\\nprivate=1\\n' "\${{ hashFiles('**/*.c') }}" >> $SKEIN_OUTPUT
    output-values: { digest: "\${{ steps.s.outputs.hash }}" }`);
  const digest = createHash('sha256').update(createHash('sha256').update('1').digest());
  assert.deepEqual(outcome.values, { digest: digest.digest('hex') });
});

test('warns when hashFiles matches no files, except in a condition [full]', async (t) => {
  const { remark } = await scene(t).outcomeOf(`
    steps:
      - { if: "hashFiles('absent') == ''", run: touch b.lock }
      - run: echo "\${{ hashFiles('{a,b}.lock') }} \${{ hashFiles('*.sum') }}"`);
  assert.equal(remark, "hashFiles('*.sum') matched no files");
});

test('`output-values: false` discards the output values of steps [full]', async (t) => {
  const { error, values } = await scene(t).outcomeOf(`
    steps: [{ run: echo a=1 >> $SKEIN_OUTPUT }]
    output-values: false`);
  assert.deepEqual([error, values], [null, {}]);
});

test('output values keep their carriage returns [full]', async (t) => {
  const { values } = await scene(t).outcomeOf(String.raw`
    steps: [{ run: 'true' }]
    output-values: { text: "a\r\nb\r" }`);
  assert.deepEqual(values, { text: 'a\r\nb\r' });
});

test('steps can exchange values that are too large for a module result [full]', async (t) => {
  const { outcomeOf, noted } = scene(t);
  const { error, values } = await outcomeOf(`
    steps:
      - id: s
        run: printf BIG=%060000d 1 > $SKEIN_ENV; printf BIG=%0${VALUE_BYTES_MAX}d 1 > $SKEIN_OUTPUT
      - shell: sh
        run: printf %s "$BIG\${{ steps.s.outputs.BIG }}" | wc -c >> $NOTES; echo a=1 >> $SKEIN_OUTPUT`);
  // The quotes of its JSON form put the value over the limit of a result.
  assert.deepEqual([noted().map(Number), values], [[60_000 + VALUE_BYTES_MAX], { a: '1' }]);
  assert.match(error?.message ?? '', /"BIG" takes .* select the outputs to keep/);
  const step = `{ run: 'printf "%s=%01000000d\\n" A 1 B 1 C 1 > $SKEIN_OUTPUT' }`;
  const tooMany = await outcomeOf(` { steps: [${step}, ${step}] }`);
  assert.match(tooMany.error?.message ?? '', /steps together take more than/);
});

test('a value over 128 KiB works with a custom `shell`, but causes an error in a nested shell [full]', async (t) => {
  const { outcomeOf, noted } = scene(t);
  const long = `\${{ format('${'{0}'.repeat(300)}', '${'x'.repeat(500)}') }}`;
  const env = `env: { BIG: "${long}" }`;
  const run = `run: printf %s "$BIG${long}" | wc -c >> $NOTES`;
  await outcomeOf(`\n    shell: sh\n    ${env}\n    ${run}`);
  await outcomeOf(`\n    steps:\n      - shell: sh\n        ${env}\n        ${run}`);
  assert.deepEqual(noted().map(Number), [300_000, 300_000]);
  const nested = await outcomeOf(`\n    run: sh -c 'echo "${long}"'`);
  assert.equal(nested.error?.code, 'MODULE_EXIT');
  assert.match(nested.tail, /too long for a nested shell/);
});

test('an unnamed step is displayed with its expressions unevaluated [full]', async (t) => {
  const run = "false ${{ run.name }} ${{ 'b' }}";
  const { error } = await scene(t).outcomeOf(` { steps: [{ run: "${run}" }] }`);
  assert.equal(error?.step, run);
});

test('reports references to unset step outputs [full]', async (t) => {
  const { error, remark } = await scene(t).outcomeOf(`
    steps:
      - { id: mk, run: echo id=1 >> $SKEIN_OUTPUT }
      - { id: off, if: failure(), run: 'echo \${{ steps.mk.outputs.unread }}' }
      - run: echo \${{ steps.mk.outputs.idd }} \${{ steps.mk.outputs.ID }} \${{ steps.off.outputs.a }}
      - run: echo \${{ steps.mk.outputs.optional || 1 }}
    output-values: { x: "\${{ steps.mk.outputs.x }}" }`);
  const note = (name: string): string => `steps.mk.outputs.${name} was empty: mk set only id`;
  assert.deepEqual([error, remark], [null, `${note('idd')}; ${note('x')}`]);
});

test('a step fails with a clear error if the working directory was deleted [full]', async (t) => {
  const { error } = await scene(t).outcomeOf(` { steps: [{ run: rmdir $PWD }, { run: 'true' }] }`);
  assert.equal(error?.message, 'the working directory has been deleted');
});

test("a service keeps running throughout all of a module's steps [full]", async (t) => {
  const outcome = await scene(t).outcomeOf(`
    services:
      db: { run: 'echo $$ "\${{ run.name }}" > db; exec sleep 1000', ready: test -s db }
    steps:
      - run: sleep 0
      - run: read pid name < db; kill -0 $pid; echo "name=$name" >> $SKEIN_OUTPUT`);
  assert.deepEqual([outcome.error, outcome.values], [null, { name: 'demo' }]);
});

for (const [kind, action] of [
  ['a command', (run: string) => `run: '${run}'`],
  ['steps', (run: string) => `steps: [{ run: '${run}' }]`],
] as const)
  test(`the supervisor runs services for ${kind} when --only selects a foreach item [full]`, async (t) => {
    const pipeline = await load(`
modules:
  m:
    foreach: [a, b, c]
    services: { db: { run: 'echo $SKEIN_ITEM_INDEX > db; exec sleep 1000', ready: test -s db } }
    ${action('echo "seen=$SKEIN_ITEM_INDEX $(cat db) [$(jobs -p)]" >> $SKEIN_OUTPUT')}`);
    const spec = (await compileRun(pipeline, {}, { only: ['m[2]'] })).modules[0]!;
    const item = { index: 0, value: 'c', file: null };
    const outcome = await scene(t).run({ ...execution(spec.action, { spec }), item });
    assert.deepEqual([outcome.error, outcome.values], [null, { seen: '2 2 []' }]);
  });

test('a step fails if it writes an invalid file or uses an invalid expression [full]', async (t) => {
  const { outcomeOf } = scene(t);
  for (const [step, message] of [
    ['run: echo oops >> $SKEIN_ENV', /^SKEIN_ENV: line 1: "oops" is neither/],
    ['run: echo SKEIN_FENCE=1 >> $SKEIN_ENV', /cannot set SKEIN_FENCE/],
    ['run: rm $SKEIN_PATH; mkfifo $SKEIN_PATH', /^SKEIN_PATH is no longer a regular file/],
    ['run: printf "A=\\0" >> $SKEIN_ENV', /^SKEIN_ENV: "A" contains a NUL byte/],
    ['run: printf A=%070000d 1 >> $SKEIN_ENV', /^SKEIN_ENV: "A" takes 70000 bytes/],
    ['run: printf A=%01100000d 1 >> $SKEIN_OUTPUT', /^SKEIN_OUTPUT: "A" takes 1100000 bytes/],
    ['run: seq 9000 >> $SKEIN_PATH', /^SKEIN_PATH: the added directories together/],
    [`run: 'true', if: "fromJSON(env.NONE)"`, /`if` cannot be evaluated: fromJSON/],
    [`run: 'true', timeout-minutes: "\${{ 'soon' }}"`, /number of minutes, but is "soon"/],
    [`run: 'true', continue-on-error: "\${{ 'yes' }}"`, /true or false, but is "yes"/],
  ] as const) {
    const { error } = await outcomeOf(` { steps: [{ name: bad, ${step} }, { run: 'true' }] }`);
    assert.match(error?.message ?? '', message);
    assert.equal(error?.step, 'bad');
  }
});

for (const launched of [false, true])
  test(
    `a background process lives until the module ends${launched ? ', under a launcher' : ''} [full]`,
    { skip: launched && !hasLaunchers ? 'needs Perl, and Linux on x64 or arm64' : false },
    async (t) => {
      const { executor, run, outcomeOf, noted } = scene(t);
      if (launched) await withLaunchers(executor, 2);
      // The last step waits for longer than a sweep takes, during which no process may be killed.
      const done = outcomeOf(`
    steps:
      - run: sleep 1000 & echo $! >> $NOTES; ${SETSID} sleep 1000 & echo $! >> $NOTES
      - { run: sleep 1000, timeout-minutes: 0.001, continue-on-error: true }
      - run: sleep 1.5; for pid in $(cat $NOTES); do kill -0 $pid; done`);
      await until(() => noted().length === 2);
      // The end of another module starts the sweep for leftover processes.
      await run(command('true'));
      assert.equal((await done).error, null);
      assert.ok(await until(() => !noted().map(Number).some(lives)));
    },
  );

test('a step that times out fails even if it exits with code 0 [full]', async (t) => {
  const { supervisorProgram, gate } = heldTimeouts(t);
  const { outcomeOf, noted } = scene(t, { supervisorProgram });
  const { error } = await outcomeOf(`
    steps:
      - name: slow
        run: trap 'exit 0' TERM; sleep 1000 & touch '${gate}'; wait
        timeout-minutes: ${HELD_TIMEOUT_MS / 60_000}
      - { if: failure(), run: echo failure >> $NOTES }`);
  assert.deepEqual([error?.code, error?.step, noted()], ['MODULE_TIMEOUT', 'slow', ['failure']]);
});

const interrupted = (trap: string): string => `
    steps:
      - { id: slow, run: "${trap} echo started >> $NOTES; sleep 1000" }
      - { run: echo wrong >> $NOTES }
      - { if: failure(), run: echo wrong >> $NOTES }
      - { if: cancelled(), run: 'echo \${{ steps.slow.outcome }} >> $NOTES' }
      - { if: always(), run: echo always >> $NOTES }`;

for (const [title, trap, mode, lines] of [
  ['clean-up steps run after a cancel', '', 'grace', ['cancelled', 'always']],
  [
    'clean-up steps run although SIGTERM is ignored [full]',
    "trap '' TERM;",
    'grace',
    ['cancelled', 'always'],
  ],
  ['no step runs after a kill', '', 'now', []],
] as const)
  test(title, async (t) => {
    const { executor, run, prepare, noted } = scene(t);
    const prepared = await prepare(interrupted(trap), { spec: { graceMs: 8000 } });
    const done = run(prepared);
    await until(() => noted().length > 0);
    executor.cancel(prepared.fence, mode, 'MODULE_CANCELLED');
    const { error } = await done;
    assert.deepEqual([error?.code, noted()], ['MODULE_CANCELLED', ['started', ...lines]]);
  });

test('lease expiry stops a clean-up step even during the grace period [full]', async (t) => {
  const { executor, run, prepare, noted } = scene(t);
  executor.setFenceDeadline(performance.now() + 60_000);
  const prepared = await prepare(`
    effectful: true
    grace: 10m
    steps:
      - run: echo $$ >> $NOTES; sleep 1000
      - { if: always(), run: "echo $$ >> $NOTES; sleep 1000" }
      - { if: always(), run: "echo $$ >> $NOTES" }`);
  const done = run(prepared);
  await until(() => noted().length === 1);
  executor.cancel(prepared.fence, 'grace', 'MODULE_CANCELLED');
  await until(() => noted().length === 2);
  executor.setFenceDeadline(performance.now());
  await done;
  assert.deepEqual(noted().map(Number).map(lives), [false, false]);
});

test('reports the original failure when a cleanup step times out [full]', async (t) => {
  const { supervisorProgram, gate } = heldTimeouts(t);
  const { outcomeOf } = scene(t, { supervisorProgram });
  const { error, exitCode } = await outcomeOf(`
    timeout: ${HELD_TIMEOUT_MS}ms
    steps: [{ name: test, run: exit 3 }, { if: failure(), run: "touch '${gate}'; sleep 1000" }]`);
  assert.deepEqual([error?.code, error?.step, exitCode], ['MODULE_EXIT', 'test', 3]);
});

test(
  'PowerShell stops at an error and passes on the last exit code [full]',
  { skip: spawnSync('sh', ['-c', 'command -v pwsh']).status === 0 ? false : 'needs pwsh' },
  async (t) => {
    const { outcomeOf } = scene(t);
    const env = 'env: { POWERSHELL_TELEMETRY_OPTOUT: 1, POWERSHELL_UPDATECHECK: Off }';
    const plain = await outcomeOf(` { ${env}, shell: pwsh, run: "sh -c 'exit 7'" }`);
    assert.equal(plain.exitCode, 7);
    const stepped = await outcomeOf(`
    ${env}
    shell: pwsh
    steps:
      - id: s
        continue-on-error: true
        run: '"sum=$(1 + 2)" >> $env:GITHUB_OUTPUT; Get-Item none; "sum=0" >> $env:GITHUB_OUTPUT'
      - { shell: bash, run: 'echo outcome=\${{ steps.s.outcome }} >> $SKEIN_OUTPUT' }`);
    assert.deepEqual(stepped.values, { sum: '3', outcome: 'failure' });
  },
);

test('a step that reads a denied secret fails with SECRET_UNAVAILABLE [full]', async (t) => {
  const { prepare, run } = scene(t);
  const prepared = await prepare(
    ` { steps: [{ run: 'true', env: { A: '\${{ secrets.KEY }}' } }] }`,
  );
  const { error } = await run({ ...prepared, deniedSecrets: { KEY: 'not granted' } });
  assert.equal(error?.code, 'SECRET_UNAVAILABLE');
  assert.match(error.message, /the step's .*not granted/);
});
