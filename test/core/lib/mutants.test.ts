import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { build } from 'esbuild';
import { cellMutants, policyMutants, reducerMutants } from '../../../src/core/cell/spec/mutants.ts';
import { raftMutants } from '../../../src/core/raft/mutants.ts';
import { runtimeMutants } from '../../../src/runtime/mutants.ts';

const names = [
  ...cellMutants,
  ...policyMutants,
  ...reducerMutants,
  ...raftMutants,
  ...runtimeMutants,
].map(({ name }) => name);

test('every reducer mutant is named by a test', () => {
  const tests = globSync('test/core/cell/**/*.test.ts')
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

test('a built program knows no rule that could be switched off', async () => {
  const program = readFileSync('.build/main.mjs', 'utf8');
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
