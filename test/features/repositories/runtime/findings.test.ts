import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { finding, findingAt } from '../../../../src/features/repositories/runtime/findings.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';

const found = (more: Partial<RunSpec> = {}) => ({
  ...finding({ ref: 'refs/heads/main', commit: 'a' }, 'run'),
  spec: encodeStoredRun({ ...spec([module('test')]), ...more }),
});

test('the run of a commit keeps the fields that the previous release knows', () => {
  const warned = found({ tableWarnings: ['skipped a title'] });
  assert.deepEqual(findingAt(LEVEL_MIN, warned), warned);
});
