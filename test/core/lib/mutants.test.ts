import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { build } from 'esbuild';
import {
  cellMutants,
  policyMutants,
  reducerMutants,
  triggerMutants,
} from '../../../sim/mutants/flags/cell.ts';
import { raftMutants } from '../../../sim/mutants/flags/raft.ts';
import { runtimeMutants } from '../../../sim/mutants/flags/runtime.ts';

const names = [
  ...cellMutants,
  ...policyMutants,
  ...reducerMutants,
  ...triggerMutants,
  ...raftMutants,
  ...runtimeMutants,
].map(({ name }) => name);

test('every injectable bug in the source is described exactly once in the simulator', () => {
  const declared = globSync('src/**/mutants.ts').flatMap(
    (file) => readFileSync(file, 'utf8').match(/(?<=\| ')[^']+/g) ?? [],
  );
  assert.deepEqual(names.toSorted(), declared.toSorted());
});

test('every injectable reducer bug is referenced by a test', () => {
  const tests = globSync('test/{core/cell,features/*/core}/**/*.test.ts')
    .map((file) => readFileSync(file, 'utf8'))
    .join();
  assert.deepEqual(
    reducerMutants.filter(({ name }) => !tests.includes(`'${name}'`)),
    [],
  );
});

/** What a node is made of, without packages. */
async function bundled(define: Record<string, string>, minifySyntax: boolean): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: ['src/node.ts'],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    legalComments: 'none',
    write: false,
    define,
    minifySyntax,
  });
  return outputFiles[0]!.text;
}

test('the production build contains no mutation testing switches [full]', async () => {
  const program = readFileSync('scripts/main.mjs', 'utf8');
  assert.match(program, /define: \{ SKEIN_BUILT: 'true' \}/);
  assert.match(program, /minifySyntax: true/);
  const built = await bundled({ SKEIN_BUILT: 'true' }, true);
  assert.deepEqual(
    names.filter((name) => built.includes(`"${name}"`)),
    [],
  );
  const tested = await bundled({}, false);
  assert.ok(tested.includes('"no-prevote"'), 'the names are there without the constant');
});
