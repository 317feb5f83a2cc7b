/** Goal: a registered TypeScript pipeline takes parameters like the same pipeline in JSON. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import test from 'node:test';
import { recompile } from '../../../src/features/triggers/io/recompile.ts';
import { encodeRun } from '../../../src/features/triggers/runtime/encode-run.ts';
import { definePipeline } from '../../../src/pipeline/builder.ts';
import { compileRegistration } from '../../../src/pipeline/compile/registration.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { folderWith } from '../helpers.ts';

const definition = JSON.stringify({
  name: 'welcome',
  params: { who: { default: 'nobody' }, count: { type: 'integer', default: 1 } },
  on: { webhook: { provider: 'standard', secret: 'HOOK', params: { who: 'user.name' } } },
  'env-file': 'settings.env',
  modules: {
    greet: { uses: './steps.ts#greet', foreach: [1], requires: { cpu: '${{ params.count }}' } },
    print: { needs: 'greet', foreach: [{ b: 1, a: '2' }], run: 'echo ${{ params.who }}' },
  },
});
const script = (value: string): string =>
  `import { definePipeline } from 'skein'; export default definePipeline(${value});`;

test('a TypeScript trigger takes parameters, unless `modules` is a function', async (t) => {
  const folder = await folderWith(t, {
    'settings.env': 'ZONE=east',
    'steps.ts': 'export const greet = () => {};',
    'twin.json': definition,
    'plain.ts': script(definition),
    'computed.ts': script(
      `{ params: { who: { default: 'a' } }, modules: () => ({ a: { run: 'true' } }) }`,
    ),
  });
  const place = testBlobs(await folderWith(t, {})).node;
  const runOf = async (file: string) => {
    const pipeline = await loadPipeline(join(folder, file));
    const registered = await compileRegistration(pipeline, {}, { place });
    const trigger = { ...registered, given: [...registered.given] };
    const spec = await recompile(trigger, { params: { who: 'ada', count: 2 } }, place);
    return { ...spec, origin: undefined, bundles: undefined };
  };
  const run = await runOf('plain.ts');
  assert.deepEqual(run.params, { who: 'ada', count: 2 });
  assert.deepEqual(run, await runOf('twin.json'));
  await assert.rejects(runOf('computed.ts'), { code: 'RUN_SPEC_GONE' });
});

test('the stored text does not make a trigger too large', async (t) => {
  const place = testBlobs(await folderWith(t, {})).node;
  // Each quote is escaped once in the module, and twice in the text.
  const modules = { a: { run: 'true', env: { QUOTES: '"'.repeat(14_000) } } };
  const pipeline = await loadPipeline(definePipeline({ modules }));
  const { spec } = await compileRegistration(pipeline, {}, { place });
  assert.doesNotThrow(() => encodeRun(spec));
  assert.deepEqual((await recompile({ spec }, {}, place)).modules, spec.modules);
});
