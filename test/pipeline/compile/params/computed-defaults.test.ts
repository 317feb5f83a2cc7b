/** Goal: a default can read other parameters, and asks only for the values that it reaches. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { NO_CHECKOUT } from '../../../../src/pipeline/git/facts.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { withoutDefaults } from '../../../../src/pipeline/params/computed-default.ts';
import type { Params } from '../../../../src/pipeline/params/spec.ts';
import { folderWith } from '../../helpers.ts';

const MODULES = 'modules: { a: { run: a } }';
const REFS = `params:
  tag: { default: "\${{ !params.branch.given && git.tag || '' }}" }
  branch: { default: "\${{ !params.tag.given && git.branch || '' }}" }
  release: { type: boolean, default: "\${{ params.tag != '' }}" }
  kind: { default: "\${{ params.release && 'release' || 'snapshot' }}" }
`;
const TAGGED = { branch: 'main', tag: 'v0', commit: 'a'.repeat(40), dirty: false };

async function valuesOf(params: string, given: Params, git = NO_CHECKOUT): Promise<unknown[]> {
  const pipeline = await loadPipeline({ text: params + MODULES, directory: null });
  return Object.values((await compileRun(pipeline, given, { git })).params);
}

test('setting a parameter changes the defaults that depend on it', async () => {
  assert.deepEqual(await valuesOf(REFS, {}, TAGGED), ['v0', 'main', true, 'release']);
  assert.deepEqual(await valuesOf(REFS, { branch: 'b' }, TAGGED), ['', 'b', false, 'snapshot']);
  assert.deepEqual(await valuesOf(REFS, { tag: 'v1' }), ['v1', '', true, 'release']);
  assert.equal((await valuesOf(REFS, { tag: 'v1', release: 'false' }))[3], 'snapshot');
  await assert.rejects(valuesOf(REFS, {}), /^SkeinError: 2 problems.*`tag`.*`branch`/s);
});

test('a parameter default can reference only earlier parameters, and unknown names are not expanded', async () => {
  const params = (name: string): string =>
    `params: { a: { default: "\${{ params.${name} }}" }, b: { default: x } }\n`;
  await assert.rejects(valuesOf(params('b'), {}), /declared before it/);
  await assert.rejects(valuesOf(params('b.givn'), {}), /params\.NAME\.given/);
  assert.deepEqual(await valuesOf(params('c'), {}), ['${{ params.c }}', 'x']);
});

test('a rerun keeps only the parameter values that differ from their computed defaults', async () => {
  const { params } = await loadPipeline({ text: REFS + MODULES, directory: null });
  const values = { tag: 'v1', branch: '', release: true, kind: 'release' };
  assert.deepEqual(withoutDefaults(params, values, TAGGED), { tag: 'v1' });
});

test('a reusable pipeline computes its defaults from the values in `with` [full]', async (t) => {
  const part = `${REFS}modules: { a: { run: "\${{ params.kind }}" } }`;
  const directory = await folderWith(t, { 'part.yaml': part });
  const text = `${REFS}modules:
  same: { uses: ./part.yaml }
  fixed: { uses: ./part.yaml, with: { branch: b } }`;
  const pipeline = await loadPipeline({ text, directory });
  assert.deepEqual((await compileRun(pipeline, { tag: 'v1' }, { git: TAGGED })).params, {
    tag: 'v1',
    branch: '',
    release: true,
    kind: 'release',
    'fixed-tag': '',
    'fixed-release': false,
    'fixed-kind': 'snapshot',
  });
});

test('warns that the repository name is unknown only if a module uses it [full]', async () => {
  const warningsOf = async (run: string): Promise<number> => {
    const text = `env: { REPO: "\${{ git.repository }}" }\nmodules: { a: { run: ${run} } }`;
    const warnings = new Set<string>();
    const options = { git: TAGGED, onDoubt: (doubt: string) => void warnings.add(doubt) };
    await compileRun(await loadPipeline({ text, directory: null }), {}, options);
    return warnings.size;
  };
  assert.deepEqual([await warningsOf('make'), await warningsOf('echo "$REPO"')], [0, 1]);
});
