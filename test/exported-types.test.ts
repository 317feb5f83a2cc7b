/** Goal: a program that uses the library's types of any release still compiles and runs. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import test from 'node:test';
import { API } from 'typescript/sync';
import { compileRun, expandPipeline } from '../src/pipeline/library.ts';
import { releasedSource } from './e2e/support/released.ts';
import { load } from './pipeline/helpers.ts';
import { RELEASES } from './protocol/releases.ts';
import { breakingChanges } from './support/type-changes.ts';

const root = resolve(import.meta.dirname, '..');

/**
 * The remaining differences from each release. For each of them, two releases declare opposite
 * things, so no declaration suits both. Do not add to these lists: make a new member optional.
 */
const conflicts: Readonly<Record<string, Partial<Record<'creates' | 'receives', string[]>>>> = {
  '64ead81': { receives: [] },
  '97e97275': {
    creates: [
      'Pipeline.settle(0).left is now optional',
      'RunningNode.blobs.locate is now required',
    ],
    receives: [
      'ModuleDefinition.services[].run is now optional',
      'compileRun(0).settle(0).left is now optional',
    ],
  },
  e8a103da: {
    creates: [
      'Pipeline.settle(0).fromOutputs is now optional',
      'expandPipeline()[].modules[].affinity is now optional',
    ],
    receives: [
      'PipelineModule.affinity is now optional',
      'compileRun(0).settle(0).fromOutputs is now optional',
    ],
  },
};

/** Every release from level 4 on is compared. Of the earlier ones, only the first is. */
const compared = RELEASES.filter(({ level }) => level === 0 || level >= 4);

for (const { commit } of compared)
  test(`no exported member has been removed or made required since commit ${commit} [full]`, (t) => {
    const { folder, skip } = releasedSource(commit, 'src', 'package.json');
    if (skip !== undefined) return t.skip(skip);
    const files = [join(folder, 'src/index.ts'), join(root, 'src/index.ts')] as const;
    const config = join(folder, 'tsconfig.json');
    writeFileSync(
      config,
      JSON.stringify({ extends: join(root, 'tsconfig.json'), include: [], files }),
    );
    const api = new API({ cwd: folder });
    t.after(() => api.close());
    const [project] = api.createSnapshot({ openProjects: [config] }).getProjects();
    const expected = conflicts[commit] ?? { creates: [], receives: [] };
    const uses = (['creates', 'receives'] as const).filter((use) => use in expected);
    const found = uses.map((use) => [use, breakingChanges(project!, ...files, use)]);
    assert.deepEqual(Object.fromEntries(found), expected);
  });

function pick<T, K extends keyof T>(from: T, ...keys: readonly K[]): Pick<T, K> {
  return Object.fromEntries(keys.map((key) => [key, from[key]])) as Pick<T, K>;
}

test('a pipeline that uses only fields from the first release compiles to the same run', async () => {
  const loaded = await load('modules: { a: { run: x, foreach: [1] }, b: { run: y, needs: [a] } }');
  const built = {
    ...pick(loaded, 'name', 'params', 'env', 'policy'),
    origin: pick(loaded.origin, 'file', 'directory', 'text', 'actionSpans'),
    modules: loaded.modules.map((module) => ({
      ...pick(module, 'name', 'needs', 'action', 'env', 'requires', 'timeoutMs', 'retry'),
      ...pick(module, 'effectful', 'cache', 'checkpoint', 'durationMs', 'files', 'policy'),
      foreach: module.foreach && pick(module.foreach, 'source', 'failFast', 'parallelMax'),
    })),
  };
  const generated = { ...built, modules: [], generate: () => Promise.resolve(built) };
  for (const pipeline of [built, generated, await expandPipeline(generated, {})])
    assert.deepEqual(await compileRun(pipeline), await compileRun(loaded));
  assert.equal(await expandPipeline(loaded, {}), loaded);
});
