/**
 * Goal: a run stores its pipeline's text, which reproduces the run even without the original
 * directory.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { specProblem } from '../../../src/core/cell/spec/run-spec.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { compileTextWith } from '../../../src/io/submissions/compile-text.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { onlyModules } from '../../../src/pipeline/compile/partial-runs/only.ts';
import { authoredView } from '../../../src/io/submissions/run-origin.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { withoutOrigin } from '../../../src/core/cell/spec/files/source.ts';
import { paramsForRerun, textOf, withOrigin } from '../../../src/pipeline/compile/origin.ts';
import { decodeSpec, encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { submissionStore } from '../../../src/io/submissions/store.ts';
import type { NodeApi } from '../../../src/runtime/api.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { failure, folderWith } from '../helpers.ts';

const files = {
  'steps.ts': 'export const one = (): string => "one";\n',
  'data/list.txt': 'a\n',
  'pipeline.yaml': `# Kept as it is
name: p
source: .
params:
  version: { type: number, default: 1.5 }
  film: { type: file, default: data/list.txt }
  who: { default: $SECRET }
modules:
  a: { uses: "./steps.ts#one" }
  b: { source: { folder: data }, run: 'cat list.txt; echo \${{ params.version }}' }
  c: { source: false, inputs: { FILM: '\${{ params.film }}' }, run: 'cat "$FILM"' }
`,
};

async function submitted(t: test.TestContext, given: Readonly<Record<string, string>>) {
  const blobs = testBlobs(await folderWith(t, {})).node;
  const pipeline = await loadPipeline(await folderWith(t, files));
  const spec = await compileRun(pipeline, given, { place: blobs });
  return { blobs, plain: spec, spec: await withOrigin(spec, pipeline, given, blobs) };
}

function earlier(spec: RunSpec): NodeApi {
  const known: Partial<NodeApi> = {
    spec: async (run) => {
      assert.equal(run, 'earlier');
      return spec;
    },
  };
  return known as NodeApi;
}

test('preserves the original pipeline text and number formatting', async (t) => {
  const { spec, plain } = await submitted(t, { version: '3.10' });
  assert.equal(textOf(spec), files['pipeline.yaml']);
  assert.equal(spec.origin?.file, 'pipeline.yaml');
  assert.equal(paramsForRerun(spec)['version'], '3.10');
  assert.deepEqual(Object.keys(paramsForRerun(spec)), ['version', 'film', 'who']);
  assert.equal(specProblem(spec), undefined);
  assert.deepEqual(decodeSpec(encodeSpec(spec)), spec);
  assert.deepEqual(withoutOrigin(spec), plain);
});

test('a run can be recompiled from its stored pipeline text alone, even with new parameters', async (t) => {
  const { blobs, spec } = await submitted(t, { version: '3.10' });
  const again = compileTextWith(submissionStore(earlier(spec), blobs));
  const text = files['pipeline.yaml'];
  assert.deepEqual(await again(text, 'pipeline.yaml', paramsForRerun(spec), 'earlier'), {
    ...spec,
    given: ['film', 'version', 'who'],
  });
  const other = await again(
    text,
    'p.yaml',
    { ...paramsForRerun(spec), version: 2, who: 'you' },
    'earlier',
  );
  assert.deepEqual([other.params['version'], other.params['who']], [2, 'you']);
  assert.deepEqual(other.params['film'], spec.params['film']);
  const error = await failure(
    async () =>
      again(text.replaceAll('./steps.ts', './other.ts'), 'p.yaml', paramsForRerun(spec), 'earlier'),
    'PIPELINE_INVALID',
  );
  assert.match(error.message, /`\.\/other\.ts` was not uploaded with the earlier run/);
});

test("a pipeline submitted as text cannot use the node's files as defaults", async (t) => {
  const { blobs, spec } = await submitted(t, {});
  const again = compileTextWith(submissionStore(earlier(spec), blobs));
  const error = await failure(
    async () =>
      again(
        'params: { f: { type: file, default: package.json } }\nmodules: { a: { inputs: { F: "${{ params.f }}" }, run: cat "$F" } }',
        'p.yaml',
        {},
        'earlier',
      ),
    'PARAM_INVALID',
  );
  assert.match(error.message, /cannot read the client's files/);
});

test('a programmatically built pipeline has no source text', async (t) => {
  const folder = await folderWith(t, {
    'pipeline.ts':
      "import { definePipeline } from 'skein';\nexport default definePipeline({ name: 'p', modules: { a: { run: 'true' } } });\n",
  });
  const pipeline = await loadPipeline(`${folder}/pipeline.ts`);
  const spec = await compileRun(pipeline);
  assert.equal(await withOrigin(spec, pipeline, {}, undefined), spec);
});

test("the author's text is kept beside the expanded one, and compiles with its env-file", async (t) => {
  const text = '# Kept\nenv-file: a.env\nmodules: { a: { run: echo $A }, b: { run: "true" } }\n';
  const blobs = testBlobs(await folderWith(t, {})).node;
  const folder = await folderWith(t, { 'pipeline.yaml': text, 'a.env': 'A=1\n' });
  const pipeline = onlyModules(await loadPipeline(folder), ['a']);
  const plain = await compileRun(pipeline, {}, { place: blobs });
  const spec = await withOrigin(plain, pipeline, {}, blobs);
  assert.deepEqual(await authoredView(spec, blobs), { authored: { text, editable: true } });
  assert.deepEqual(decodeSpec(encodeSpec(spec)), spec);
  assert.deepEqual(withoutOrigin(spec), plain);

  const again = compileTextWith(submissionStore(earlier(spec), blobs));
  const edited = await again(`${text}# More\n`, 'pipeline.yaml', {}, 'earlier');
  assert.deepEqual([edited.env, edited.modules.length], [{ A: '1' }, 2]);
  assert.equal((await authoredView(edited, blobs)).authored?.text, `${text}# More\n`);
  const other = text.replace('a.env', 'b.env');
  await failure(async () => again(other, 'pipeline.yaml', {}, 'earlier'), 'PIPELINE_INVALID');
});
