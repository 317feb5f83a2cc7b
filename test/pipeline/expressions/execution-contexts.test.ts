/** Goal: the exact functions, the contexts of an execution, `home` and `secrets` compile correctly. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { hasNewerFields } from '../../../src/upgrade/state/cache/scope.ts';
import { cacheScope } from '../../../src/core/cell/cache/scope.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';

const compiled = async (text: string): Promise<RunSpec> =>
  compileRun(await loadPipeline({ text, directory: null }));

const valueOf = (text: string, params = {}): string =>
  evaluateEnv({ A: `\${{ ${text} }}` }, { params, needs: {} })['A']!;

test('`equals` and `matches` compare strictly, and their running time is bounded', () => {
  for (const [text, expected] of [
    ["equals('a', 'A')", false],
    ["equals('1.0', 1)", false],
    ["equals('1', 1)", true],
    ["equals(null, '')", false],
    ['equals(null, null)', true],
    [String.raw`matches('xv12', 'v\d+$')`, true],
    ["matches('V1', '^v')", false],
    ["equals(extract('a-12-3', '-([0-9]+)'), '12')", true],
    ["equals(extract('a-12', '[0-9]+'), '12') && equals(extract('a', '(b)?'), '')", true],
    ["matches('V1', '(?i)^v')", true],
    [`matches('${'a'.repeat(60)}!', '^(a+)+$')`, false],
  ] as const)
    assert.equal(valueOf(text), String(expected), text);
  const long = { text: 'a'.repeat(100_000) };
  assert.throws(() => valueOf("matches(params.text, 'a{900}b')", long), /limit of [\d,]+ steps/);
});

test('rejects misplaced or invalid expressions and settings at compile time', async () => {
  for (const [module, message] of [
    [`if: "matches('a', '(?=a)')"`, /not an RE2 pattern/],
    [`if: "node.os == 'linux'"`, /`node` is not available in `if`/],
    ['env: { A: "${{ paths.home }}" }', /unknown paths property/],
    ['cache: { paths: x, key: "${{ paths.work }}" }', /`paths` is not available here/],
    ['cache: true, env: { A: "${{ node.name }}" }', /can read `node.name`/],
    ['home: /tmp', /not a kind of home directory/],
    ['secrets: [SKEIN_KEY]', /not a valid name/],
    ['secrets: [A], env: { A: b }', /also set in `env`/],
  ] as const)
    await assert.rejects(compiled(`modules: { a: { run: a, ${module} } }`), message);
});

test('expression features such as `module.name` do not affect cache keys unless they are used', async () => {
  const old = await compiled(`
params: { node: { default: "\${{ paths.work }}" } }
modules:
  module:
    cache: true
    env: { A: "node.os \${{ params.node }} \${{ 'x }} module.name' }}" }
    run: node paths.js`);
  assert.equal(hasNewerFields(old, 0), false);
  assert.equal(cacheScope(old, 0).namesModule, false);
  const named = await compiled(
    'env: { A: "${{ module.name }}" }\nmodules: { a: { run: a, cache: true } }',
  );
  assert.equal(hasNewerFields(named, 0), true);
  assert.equal(cacheScope(named, 0).namesModule, true);
});

test('a secret used in an expression does not fall back to an environment variable', async () => {
  const { modules } = await compiled(
    'modules: { a: { secrets: [A, B], env: { C: "${{ secrets.B }}" }, run: a } }',
  );
  const { secrets, variableSecrets, env } = modules[0]!;
  assert.deepEqual([secrets, variableSecrets, env['B']], [['A', 'B'], ['A'], '${{ secrets.B }}']);
});
