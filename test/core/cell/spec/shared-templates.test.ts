/** The spec check skips a template that it has just checked, without accepting anything more. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { SPEC_TEXT_LENGTH_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { specProblem } from '../../../../src/core/cell/spec/run-spec.ts';
import { module, spec } from '../support/cells.ts';

const first = module('first');

test('validates a module even if it differs from the previous one in only one field', () => {
  for (const difference of [{ timeoutMs: -1 }, { graceMs: -1 }, { secrets: [''] }]) {
    const modules = [first, { ...first, name: 'second', ...difference }];
    assert.match(specProblem(spec(modules))?.message ?? '', /of module second/);
  }
});

test('a definition shared by several modules counts towards the size limit once per module', () => {
  const length = 10_000;
  const large = { ...first, env: { TEXT: 'x'.repeat(length) } };
  const run = (count: number) =>
    spec(Array.from({ length: count }, (_, index) => ({ ...large, name: `m${index}` })));
  const limit = Math.ceil(SPEC_TEXT_LENGTH_MAX / length);
  assert.equal(specProblem(run(Math.floor(0.9 * limit))), undefined);
  assert.equal(specProblem(run(limit))?.code, 'REQUEST_TOO_LARGE');
});

test('rejects a duplicate module name', () => {
  assert.match(specProblem(spec([first, first]))?.message ?? '', /two modules are named first/);
});
