/** Checks where a pipeline may read secrets, and which modules get them. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { withoutSecretVariables } from '../../../src/pipeline/expressions/secret-references.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { decodeSpec, encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { folderWith } from '../helpers.ts';

/** Compiles a pipeline in which `<x>` stands for `${{ x }}`. */
async function compile(t: TestContext, main: string, part = 'modules: {}'): Promise<RunSpec> {
  const expanded = (text: string): string => text.replaceAll(/<([^>]*)>/g, '${{ $1 }}');
  const folder = await folderWith(t, { 'main.yaml': expanded(main), 'part.yaml': expanded(part) });
  return compileRun(await loadPipeline(path.join(folder, 'main.yaml')));
}

test('a compiled module lists only the secrets that it references', async (t) => {
  const spec = await compile(
    t,
    `
env: { SHARED: <secrets.TOP> }
modules:
  inherits: { run: 'true' }
  overrides: { run: echo secrets.TEXT, env: { SHARED: '' } }
  command: { run: "echo <secrets.B> <secrets['A']>", env: { SHARED: <secrets.B> } }
  service: { run: 'true', services: { db: { run: db <secrets.DB>, ready: ask <secrets.ASK> } } }
  steps: { steps: [{ run: echo <secrets.RUN>, env: { X: <secrets.ENV> }, if: env.X != '' }] }
  part: { uses: ./part.yaml, with: { token: <secrets.WITH> } }`.replaceAll(
      /(?<=: )((?:\w+ )?<secrets\.\w+>)/g,
      '"$1"',
    ),
    `
params: { token: { type: string } }
modules:
  reads: { run: "echo <params.token> <secrets.OWN>" }
  other: { run: 'true' }`,
  );
  assert.deepEqual(Object.fromEntries(spec.modules.map(({ name, secrets }) => [name, secrets])), {
    inherits: ['TOP'],
    overrides: undefined,
    command: ['A', 'B'],
    service: ['ASK', 'DB', 'TOP'],
    steps: ['ENV', 'RUN', 'TOP'],
    'part/reads': ['OWN', 'WITH'],
    'part/other': undefined,
  });
  assert.deepEqual(decodeSpec(encodeSpec(spec)).modules, spec.modules);
  const plain = await compile(t, 'env: { A: "<secrets.A>" }\nmodules: { a: { run: "true" } }');
  assert.deepEqual(plain.modules[0]!.secrets, ['A']);
});

/** Modules in which `X` is read at a place that is stored or shown. */
const shownPlaces = [
  `run: 'true', if: "X != ''"`,
  `run: 'true', foreach: "<fromJSON(X)>"`,
  `run: 'true', strategy: { matrix: { a: "<fromJSON(X)>" } }`,
  `run: 'true', outputs: { out: "<X>.txt" }`,
  `run: 'true', continue-on-error: "<X == 1>"`,
  `run: 'true', cache: { key: "k-<X>", paths: [a] }`,
  `run: 'true', working-directory: "<X>"`,
  `steps: [{ run: 'true', name: "<X>" }]`,
  `steps: [{ run: 'true', timeout-minutes: "<X>" }]`,
  `steps: [{ run: 'true' }], output-values: { out: "<X>" }`,
];

test('rejects secrets in fields that users can see, even when passed through `with` or `env` [full]', async (t) => {
  const including = 'modules: { p: { uses: ./part.yaml, with: { v: "<secrets.S>" } } }';
  for (const place of shownPlaces) {
    const module = (value: string): string => `modules: { a: { ${place.replace('X', value)} } }`;
    await assert.rejects(compile(t, module('secrets.S')), /`secrets(\.S)?`/, place);
    const part = `params: { v: { type: string } }\n${module('params.v')}`;
    await assert.rejects(compile(t, including, part), /`secrets(\.S)?`/, place);
    const env = 'env: { A: "<secrets.S>", B: "x<env.A>" }\n';
    await assert.rejects(compile(t, env + module('env.B')), /`env(\.B)?`/, place);
  }
  const group = 'concurrency: "<secrets.S>"\nmodules: { a: { run: "true" } }';
  await assert.rejects(compile(t, group), /secrets\.S/);
});

test('a secret name must be a valid, constant identifier', async (t) => {
  for (const text of ['toJSON(secrets)', 'secrets[run.name]', 'secrets.*', 'secrets.A.b'])
    await assert.rejects(compile(t, `modules: { a: { run: "echo <${text}>" } }`), /one fixed name/);
  await assert.rejects(compile(t, 'modules: { a: { run: "echo <secrets.a-b>" } }'), /not a valid/);
  const many = Array.from({ length: 33 }, (_, at) => `<secrets.S${at}>`).join(' ');
  await assert.rejects(compile(t, `modules: { a: { run: "echo ${many}" } }`), /the limit is 32/);
});

test('expressions fail if secrets are unavailable, and their errors never reveal a secret', () => {
  const env = { A: '${{ secrets.a }}/${{ secrets.A }}', B: '${{ env.A }}', C: '${{ run.id }}' };
  const context = { params: {}, needs: {}, secrets: { a: 'lower', A: 'hunter2' } };
  assert.equal(evaluateEnv(env, context)['B'], 'lower/hunter2');
  assert.throws(() => evaluateEnv(env, { params: {}, needs: {} }), /`secrets` is not available/);
  assert.deepEqual(Object.keys(withoutSecretVariables(env)), ['C']);
  assert.throws(() => evaluateEnv({ A: '${{ fromJSON(secrets.A) }}' }, context), /withheld/);
});
