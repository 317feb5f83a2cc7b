import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { finding, findingAt } from '../../../../src/features/repositories/runtime/findings.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';

const found = (more: Partial<RunSpec> = {}) => ({
  ...finding({ ref: 'refs/heads/main', commit: 'a' }, 'run'),
  spec: encodeStoredRun({ ...spec([module('test')]), ...more }),
});

test('the run of a commit loses the optional fields that older members cannot read', () => {
  const warned = found({ tableWarnings: ['skipped a title'] });
  assert.deepEqual(findingAt(7, warned), warned);
  assert.deepEqual(findingAt(6, warned), found());
});

test('a commit that needs a higher level is reported as a problem', () => {
  const result = findingAt(6, found({ retention: { cacheAgeMs: 86_400_000 } }));
  assert.deepEqual([result.outcome, result.spec], ['problem', '']);
  assert.match(result.detail, /needs all nodes to be upgraded/);
});
