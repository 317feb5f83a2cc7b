/** A module with `todo`, and everything behind it, fails instead of running. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import test from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { pipelineToStore } from '../../../src/pipeline/compile/partial-runs/only.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { scriptOf } from '../../../src/records/actions.ts';
import { folderWith, load } from '../helpers.ts';

async function compiled(
  pipeline: Parameters<typeof compileRun>[0],
  params = {},
  only: string[] = [],
) {
  const warnings: string[] = [];
  const { modules } = await compileRun(pipeline, params, {
    only,
    onDoubt: (text) => warnings.push(text),
  });
  const real = modules.filter(({ action }) => /REAL/.test(scriptOf(action) ?? ''));
  return { modules, warnings, real: real.map(({ name }) => name) };
}

const RELEASE = `
params: { sign: { type: boolean, default: true } }
modules:
  build: { run: echo REAL }
  sign:
    todo: ["it's $(not) translated", second]
    needs: build
    if: params.sign
    continue-on-error: true
    retry: 3
    container: signer
    run: echo REAL
  approve: { needs: sign, if: always(), wait: approval }
  roll-back: { needs: approve, if: failure(), run: echo REAL }
  report: { after: sign, run: echo REAL }
  lint: { needs: build, run: echo REAL }
`;

test('a `todo` field blocks its module and all dependent modules', async () => {
  const { modules, real, warnings } = await compiled(await load(RELEASE));
  assert.deepEqual(real, ['build', 'lint']);
  assert.match(warnings.join('\n'), /have a `todo`, and fail instead of running: `sign`$/m);
  const [, sign, approve] = modules;
  assert.deepEqual(
    [
      sign!.continueOnError,
      sign!.container,
      sign!.retry.attempts,
      sign!.requires.tools,
      approve!.wait,
    ],
    [undefined, undefined, 1, {}, undefined],
  );
  const { status, stderr } = spawnSync('sh', ['-c', scriptOf(sign!.action)!], { encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stderr, /^todo: it's \$\(not\) translated\ntodo: second\n.*delete its `todo`/);
  assert.match(scriptOf(approve!.action)!, /because `sign` before it has a `todo`/);
});

test('a `todo` field on a skipped module does not block other modules', async () => {
  const { real, warnings } = await compiled(await load(RELEASE), { sign: false });
  assert.deepEqual([real, warnings], [['build', 'roll-back', 'report', 'lint'], []]);
});

test('`--only` cannot bypass a `todo` field on an `after` dependency', async () => {
  const pipeline = await load(`${RELEASE}  last: { after: report, run: echo REAL }`);
  const { modules, real } = await compiled(pipeline, {}, ['last', 'lint']);
  assert.deepEqual(real, ['build', 'lint']);
  assert.match(scriptOf(modules.at(-1)!.action)!, /because `sign` before it has a `todo`/);
  assert.deepEqual((await compiled(pipeline, { sign: false }, ['last'])).real, ['last']);
  assert.equal(pipelineToStore(pipeline, ['last']), undefined);
});

test('a `todo` on a pipeline or its caller applies to every module in that pipeline', async (t) => {
  const folder = await folderWith(t, {
    'part.yaml': 'modules: { a: { run: echo REAL }, b: { run: echo REAL } }',
    'marked.yaml': 'todo: x\nmodules: { a: { run: echo REAL } }',
    'main.yaml': `modules:
      one: { uses: ./part.yaml, todo: x }
      two: { uses: ./marked.yaml }
      three: { uses: ./part.yaml }
      empty: { todo: write it }`,
  });
  const { real } = await compiled(await loadPipeline(path.join(folder, 'main.yaml')));
  assert.deepEqual(real, ['three/a', 'three/b']);
});
