/** `sandbox: true` keeps commands, steps and services from changing the node's files. */
import assert from 'node:assert/strict';
import { existsSync, globSync, mkdtempSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { canSandbox } from '../../../../src/executor/capabilities/bubblewrap.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { bench, execution, until } from '../../harness.ts';
import { HELD_TIMEOUT_MS, heldTimeouts } from '../../held-timeouts.ts';

const skip = !(await canSandbox(process.env['PATH'] ?? '')) && 'needs bubblewrap';

async function compiled(module: object) {
  const text = JSON.stringify({ modules: { a: { sandbox: true, ...module } } });
  return (await compileRun(await loadPipeline({ text, file: 'p.json' }))).modules[0]!;
}

/** Runs a module. `$OUTSIDE` is a directory that the node's user may write to. */
async function run(t: TestContext, module: object) {
  const outside = mkdtempSync(join(import.meta.dirname, '../../../../node_modules/.outside-'));
  t.after(() => rmSync(outside, { recursive: true }));
  const spec = await compiled(module);
  const outcome = await bench(t).run(execution(spec.action, { spec, env: { OUTSIDE: outside } }));
  return { outcome, outside };
}

test('a sandbox requires a node on which bubblewrap works', async () => {
  assert.deepEqual((await compiled({ run: 'true' })).requires.tools, { 'bubblewrap-sandbox': '*' });
  assert.equal(await canSandbox(''), false);
  await assert.rejects(compiled({ run: 'true', container: 'alpine' }), /cannot be used with/);
  await assert.rejects(compiled({ uses: 'fn:f' }), /only be used with `run` or `steps`/);
});

test(
  'a sandboxed command has its own home directory and /tmp, and cannot write elsewhere',
  { skip },
  async (t) => {
    const name = `.skein-test-${process.pid}`;
    const { outcome, outside } = await run(t, {
      run: `test -z "$(ls -A ~)"; touch ~/${name} /tmp/${name} here
      mount -o remount,rw / 2> /dev/null || echo remount=refused >> "$SKEIN_OUTPUT"
      touch "$OUTSIDE/file" 2> /dev/null || echo write=refused >> "$SKEIN_OUTPUT"`,
    });
    assert.deepEqual(outcome.values, { remount: 'refused', write: 'refused' }, outcome.tail);
    for (const file of [join(homedir(), name), join('/tmp', name), join(outside, 'file')])
      assert.equal(existsSync(file), false, file);
  },
);

test('steps and services share one sandbox [full]', { skip }, async (t) => {
  const { outcome, outside } = await run(t, {
    services: {
      db: {
        run: 'touch "$OUTSIDE/service" || echo up > /tmp/socket; exec sleep 600',
        ready: 'test -s /tmp/socket',
      },
    },
    steps: [
      { run: 'cp /tmp/socket ~/state; sleep 600 & echo $! > ~/pid' },
      {
        run: 'kill "$(cat ~/pid)"; touch "$OUTSIDE/step" || echo "db=$(cat ~/state)" >> "$SKEIN_OUTPUT"',
      },
    ],
  });
  assert.deepEqual(outcome.values, { db: 'up' }, outcome.tail);
  for (const name of ['service', 'step']) assert.equal(existsSync(join(outside, name)), false);
});

test(
  "the next step waits for a timed-out step's trap handler to finish [full]",
  { skip },
  async (t) => {
    const { supervisorProgram, release } = heldTimeouts(t);
    const node = bench(t, { supervisorProgram, graceMs: 600_000 });
    const spec = await compiled({
      steps: [
        {
          run: "trap 'sleep 0.5; echo done > ~/trap; exit 1' TERM; sleep 600 & : > trapping; wait",
          'timeout-minutes': HELD_TIMEOUT_MS / 60_000,
          'continue-on-error': true,
        },
        { run: 'echo "trap=$(cat ~/trap)" >> "$SKEIN_OUTPUT"' },
      ],
    });
    const ended = node.run(execution(spec.action, { spec }));
    assert.ok(await until(() => globSync('**/trapping', { cwd: node.workDir }).length > 0));
    release();
    const outcome = await ended;
    assert.deepEqual(outcome.values, { trap: 'done' }, outcome.tail);
  },
);
