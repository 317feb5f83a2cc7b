/**
 * Containers on an executor with a module user or with limits. It runs in an engine box, whose
 * cgroups have no controllers, so the test in the virtual machine covers limits that do apply.
 */
import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { ExecutorInit } from '../../../src/executor/node/executor-init.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { PathToolFinder } from '../../../src/executor/capabilities/tool-finder.ts';
import { findEngine } from '../../../src/executor/capabilities/container-engine.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { ENGINE_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import {
  bench,
  execution,
  temporaryFolder,
  type ExecutionOptions,
} from '../../executor/harness.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { TEST_IMAGE } from '../support/engine-box.ts';

const user = { name: 'job', uid: 4300, gid: 4301, groups: [4301], home: '/nonexistent' };

/** Returns a function that runs a module, which is written as in a pipeline. */
function runner(t: TestContext, options: Partial<ExecutorInit>) {
  const { run, workDir } = bench(t, { evaluate: evaluateEnv, ...options });
  chmodSync(workDir, 0o711);
  return async (module: object, given?: ExecutionOptions) => {
    const text = JSON.stringify({ modules: { a: module } });
    const [spec] = (await compileRun(await loadPipeline({ text, file: 'p.json' }))).modules;
    return run(execution(spec!.action, { ...given, spec: spec! }));
  };
}

test('the module user sees a share read-only at the same path', async (t) => {
  const root = temporaryFolder(t);
  chmodSync(root, 0o777);
  writeFileSync(join(root, 'a'), 'content\n');
  const confinement = { enforcesLimits: false, user, allowedOptions: [], allowedVolumes: [] };
  const { tail } = await runner(t, { confinement })(
    { container: TEST_IMAGE, run: 'cat "$IN/a"; touch "$IN/b" 2> /dev/null || echo refused' },
    {
      shares: { roots: [root], version: '' },
      inputs: [{ variable: 'IN', single: false, files: [], realPath: root }],
    },
  );
  assert.equal(tail, 'content\nrefused\n');
});

test('containers run as the module user, and get only what the operator allows', async (t) => {
  const shared = temporaryFolder(t);
  const open = join(shared, 'open');
  mkdirSync(open);
  chmodSync(open, 0o777);
  symlinkSync('/etc', join(open, 'link'));
  const confinement = {
    enforcesLimits: false,
    user,
    allowedOptions: ['--user=root'],
    allowedVolumes: [open],
  };
  const files = executorFileStore(testBlobs(join(shared, 'blobs')).store);
  const run = runner(t, { confinement, files });
  const container = { image: TEST_IMAGE, volumes: [`${open}:/open`], options: '-e A=1' };

  const { tail, values } = await run({
    container,
    services: {
      helper: { container, run: 'touch /open/helper; sleep 600', ready: 'test -e /open/helper' },
    },
    run: `echo $A $(id -u) $(id -G) $(grep -E '^(CapEff|CapBnd|NoNewPrivs)' /proc/self/status)
      touch file "$HOME/file" && echo wrote=yes >> "$SKEIN_OUTPUT"`,
  });
  assert.match(tail, /^1 4300 4301 CapEff: 0+ CapBnd: 0+ NoNewPrivs: 1$/m);
  assert.deepEqual(values, { wrote: 'yes' });
  assert.equal(statSync(join(open, 'helper')).uid, user.uid);

  const asRoot = await run({
    container: { image: TEST_IMAGE, options: '--user root' },
    steps: [{ run: 'id -u | tee made' }],
    outputs: { made: 'made' },
  });
  assert.deepEqual(
    [asRoot.error, asRoot.tail, Object.keys(asRoot.files!)],
    [null, '0\n', ['made']],
  );

  for (const [change, message] of [
    [{ options: '--privileged' }, /--allow-container-option privileged`/],
    [{ volumes: [`${open}/link:/host`] }, /--allow-container-volume \/etc`/],
  ] as const) {
    const { error } = await run({ container: { ...container, ...change }, run: 'true' });
    assert.equal(error?.code, 'MODULE_SPAWN');
    assert.match(error.message, message);
  }
});

test('an engine that drops limits is not offered, and runs nothing', async (t) => {
  const engine = (await findEngine())!;
  if (engine.canLimit === true)
    return t.skip('this engine can apply limits; use one without cgroup controllers');
  const confinement = { enforcesLimits: true, allowedOptions: [], allowedVolumes: [] };
  const finder = new PathToolFinder({ path: () => '', named: [], now: () => 0, confinement });
  const [found, failures] = await new Promise<ReadonlyMap<string, string>[]>((resolve) =>
    finder.find([{ name: ENGINE_TOOL, withVersion: false }], (...result) => resolve(result)),
  );
  assert.equal(found!.size, 0);
  assert.match(failures!.get(ENGINE_TOOL)!, /cannot apply `--enforce-limits`/);

  // No process joins the node's own cgroups here, so any directory can stand in for them.
  const directory = temporaryFolder(t);
  const total = { memory: 2 ** 30, processes: 1000 };
  const cgroups = { directory, controllers: [], hasPeak: false, total };
  const run = runner(t, { confinement, cgroups });
  const container = { image: TEST_IMAGE, volumes: [`${directory}:/out`] };
  const module = { container, run: 'touch /out/ran' };
  assert.match((await run(module)).error!.message, /cannot apply `--enforce-limits`/);

  // An engine that claims more than it does is found out inside the container, or fails itself.
  Object.assign(engine, { canLimit: true });
  const { error } = await run(module);
  assert.equal(error?.code, 'MODULE_SPAWN');
  assert.match(error.message, /without the limits .* \(memory|could not start/);
  t.diagnostic(error.message);
  assert.equal(existsSync(join(directory, 'ran')), false);
});
