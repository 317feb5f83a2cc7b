import assert from 'node:assert/strict';
import test from 'node:test';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { withheldWarnings } from '../../../../src/pipeline/compile/cache/strict-cache.ts';
import type { Bundle } from '../../../../src/pipeline/files/bundles/bundler-output.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';

function warningsOf(source: string, more: Partial<ModuleSpec> = {}): string {
  const action = { type: 'bundle', bundle: 'f'.repeat(64), export: 'f', sourceName: 'f' } as const;
  const train = module('train', [], { cache: true, strictCache: true, action, ...more });
  const bundles = new Map([['f', { source } as Bundle]]);
  return withheldWarnings({ ...spec([train]), params: { rate: 2 } }, bundles).join('\n');
}

test('warns when a function may read parameters that strict caching hides from it', () => {
  for (const code of ['{**defaults, **ctx.params}', '{ ...params }', 'ctx.params.items()']) {
    assert.match(warningsOf(code), /`train` may read all parameters, .* withholds rate;/);
    assert.equal(warningsOf(code, { env: { RATE: '${{ params.rate }}' } }), '');
  }
});

test('strict caching does not warn when a function reads a single parameter', () => {
  for (const code of ['ctx.params["rate"]', 'ctx.params.get("rate")', 'ctx.params?.rate'])
    assert.equal(warningsOf(code), '');
});

test('strict caching warns when a function enumerates or copies `params` from its context', () => {
  for (const code of [
    'Object.entries(params)',
    'Object.assign({}, defaults, params)',
    'JSON.stringify(params, null, 2)',
  ])
    assert.match(warningsOf(code), /may read all parameters/);
  for (const code of ['Object.keys(params.grid)', 'JSON.stringify(hyperparams)'])
    assert.equal(warningsOf(code), '');
});
