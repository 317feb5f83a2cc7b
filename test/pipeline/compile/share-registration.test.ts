/** What `trigger add` stores for a pipeline with files on a share, and what it refuses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { specProblem } from '../../../src/core/cell/spec/run-spec.ts';
import { usesShares } from '../../../src/core/cell/spec/shares/uses-shares.ts';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRegistration } from '../../../src/pipeline/compile/registration.ts';
import type { ShareAccess } from '../../../src/pipeline/files/params/param-files.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';

const emptyShare: ShareAccess = {
  read: () => assert.fail('nothing can be read'),
  list: async (queries) => queries.map(() => ({ problem: 'does not exist', isMissing: true })),
};

async function register(module: object, top: object = {}, isData = true) {
  const text = JSON.stringify({ modules: { m: { run: 'x', ...module } }, ...top });
  const loaded = await loadPipeline({ text, directory: null });
  const pipeline = isData
    ? loaded
    : {
        ...loaded,
        origin: { ...loaded.origin, text: '' },
        generate: () => Promise.resolve(loaded),
      };
  const place = Object.assign(new DryRunUploads(), { shares: emptyShare });
  const doubts: string[] = [];
  const onDoubt = (doubt: string): void => void doubts.push(doubt);
  const { spec } = await compileRegistration(pipeline, {}, { place, directory: null, onDoubt });
  return { spec, doubts };
}

const webhook = {
  params: { v: {} },
  on: { webhook: { provider: 'github', secret: 'S', params: { v: 'body.v' } } },
};

for (const path of ['share:a', 'share:a/in', 'share:a/\\[1\\]*', 'share:a/${{ params.v }}/*'])
  for (const module of [{ inputs: { F: path } }, { foreach: path }])
    test(`a trigger stores a valid stand-in for ${JSON.stringify(module)}`, async () => {
      const { spec } = await register(module, path.includes('params') ? webhook : {});
      assert.equal(specProblem(spec), undefined);
      assert.ok(usesShares(spec));
    });

test('a trigger is refused if a single file on its share is missing', async () => {
  const params = { f: { type: 'file', default: 'share:a/f' } };
  await assert.rejects(register({}, { params }), /share:a\/f.*does not exist/);
});

test('a trigger with a share is refused if nodes cannot compile its pipeline', async () => {
  await assert.rejects(register({ foreach: 'share:a/*' }, {}, false), /cannot list its shares/);
});

test('a trigger that publishes where it watches gets a warning', async () => {
  const warns = async (publish: string, ...glob: string[]): Promise<boolean> => {
    const top = { params: { f: { type: 'file' } }, on: { files: { path: 'share:a/in', glob } } };
    const { doubts } = await register({ outputs: { o: '*.fq' }, publish }, top);
    return doubts.join().includes('starts another run');
  };
  assert.ok(await warns('share:a/in/', '*.fq'));
  assert.ok(await warns('share:a/in/done', '**/*.fq'));
  assert.ok(!(await warns('share:a/in/done', '*.fq')));
  assert.ok(!(await warns('share:a/in/done', '**/*.fq', '!done/**')));
  assert.ok(!(await warns('share:a/index', '**')));
});
