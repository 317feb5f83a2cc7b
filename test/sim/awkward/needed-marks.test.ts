import assert from 'node:assert/strict';
import test from 'node:test';
import { needsMarks } from '../../../sim/awkward/needed-marks.ts';
import type { Outcome } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { succeeded } from '../../core/cell/support/cells.ts';

function withFile(name: string): Outcome {
  const file = { kind: 'file', cid: 'x' as Cid, name, size: 0, count: 1 } as const;
  return { ...succeeded(), files: { file } };
}

test('a result needs its marks only for a valid file name or for distinct keys', () => {
  assert.equal(needsMarks(withFile('\uFEFF')), true);
  assert.equal(needsMarks(withFile('\uFEFFa')), false);
  assert.equal(needsMarks(succeeded({ rows: [{ id: 1, '\uFEFFid': 2 }] })), true);
  assert.equal(needsMarks(succeeded({ rows: [{ '\uFEFFid': '\uFEFF' }] })), false);
});
