/**
 * Goal: a mistake that leaves a pipeline valid but silently changes its behaviour causes a warning.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { runWarnings } from '../../../src/pipeline/check/warnings.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import type { Pipeline } from '../../../src/pipeline/model.ts';
import type { Params } from '../../../src/pipeline/params/spec.ts';
import { folderWith, load } from '../helpers.ts';

async function doubtsIn(pipeline: Pipeline, params: Params = {}): Promise<string> {
  const told: string[] = [];
  const spec = await compileRun(pipeline, params, { onDoubt: (doubt) => told.push(doubt) });
  return runWarnings(spec, told).join('\n');
}

async function doubted(words: string, p = ''): Promise<string> {
  const text = `modules: { a: { run: x }, b: { needs: a, run: x, ${words} } }\nparams: { p: {} }`;
  return doubtsIn(await load(text), { p });
}

test('warns about likely mistakes in result comparisons, retry settings and matrix keys', async () => {
  assert.match(
    await doubted(`if: "needs.a.result == 'failed'"`),
    /`failed` is not a module result/,
  );
  assert.match(await doubted(`if: "contains(needs.*.result, 'succeeded')"`), /`succeeded`/);
  assert.match(await doubted('retry: { only: [75] }'), /allows just one attempt/);
  assert.match(
    await doubted('strategy: { matrix: { n: [1], includes: [{ n: 2 }] } }'),
    /`include`\?/,
  );
});

test('warns about a module with the fixed path that calls a daemon outside itself', async () => {
  const doubtsOf = async (run: string, keys = 'fixed-path: true'): Promise<string> =>
    doubtsIn(await load(`modules: { a: { run: ${JSON.stringify(run)}, ${keys} } }`));
  assert.match(await doubtsOf('cd app && ./gradlew test'), /gradlew may use a daemon/);
  assert.match(await doubtsOf('docker compose up'), /Docker cannot mount/);
  assert.match(await doubtsOf('docker create -v "$PWD:/src" app'), /Docker cannot mount/);
  for (const run of ['./gradlew --no-daemon test', 'cat build.gradle x', 'docker build .'])
    assert.equal(await doubtsOf(run), '', run);
  assert.equal(await doubtsOf('bazel test //...', 'fixed-path: true, home: temporary'), '');
  assert.equal(await doubtsOf('bazel test //...', 'fixed-path: false'), '');
});

test('warns about an unknown matrix key under `exclude`, with its location and the valid keys', async () => {
  assert.match(
    await doubted('strategy: { matrix: { os: [a], node: [1], exclude: [{ os: a, nod: 1 }] } }'),
    /^\S+:1:111 module `b`: .*`exclude` names `nod`, .* excludes nothing; allowed: os, node; did you mean `node`\?$/,
  );
  const given = '"${{ fromJSON(params.p) }}"';
  for (const [matrix, p] of [
    ['{ n: [1], include: [{ m: 1 }], exclude: [{ m: 1 }] }', ''],
    [`{ n: ${given}, exclude: [{ m: 1 }] }`, '[1]'],
    [`{ n: [1], exclude: ${given} }`, '[{"m": 1}, {"m": 2}]'],
    [given, '{"n": [1], "exclude": [{"m": 1}]}'],
  ])
    assert.match(await doubted(`strategy: { matrix: ${matrix} }`, p), /^.*names `m`.*allowed: n$/);
  assert.equal(await doubted(`strategy: { matrix: ${given} }`, '[{"n": 1}]'), '');
});

test('warns separately about `exclude` in a reusable pipeline and in its caller', async (t) => {
  const folder = await folderWith(t, {
    'part.yaml':
      'modules: { a: { run: x, strategy: { matrix: { n: [1], exclude: [{ m: 1 }] } } } }',
    'main.yaml': `
params: { p: { default: '[{"o": 1}]' } }
modules:
  use: { uses: ./part.yaml, strategy: { matrix: { k: [1, 2], exclude: "\${{ fromJSON(params.p) }}" } } }`,
  });
  assert.match(
    await doubtsIn(await loadPipeline(path.join(folder, 'main.yaml'))),
    /^module `use`.*`o`.*\n\S*part\.yaml:1:\d+ module `a`.*`m`.*$/,
  );
});

test('does not warn about valid conditions, retry settings or matrix keys', async () => {
  for (const words of [
    `if: "needs.a.result != 'Failure' && needs.a.outputs.result == 'green'"`,
    `if: "join(needs.*.result, ' ') == 'success'"`,
    'retry: { attempts: 2, only: [75] }',
    'strategy: { matrix: { n: [1, 2], exclude: [{ n: 1 }], include: [{ m: 1 }] } }',
  ])
    assert.equal(await doubted(words), '');
});

test('warns that a module still runs if an approval listed in `after` is rejected', async () => {
  const warningsFor = async (key: string): Promise<string[]> => {
    const text = `modules: { ask: { wait: approval }, deploy: { ${key}: ask, run: x } }`;
    return runWarnings(await compileRun(await load(text)));
  };
  assert.match((await warningsFor('after')).join(), /even if `ask` is rejected/);
  assert.deepEqual(await warningsFor('needs'), []);
});
