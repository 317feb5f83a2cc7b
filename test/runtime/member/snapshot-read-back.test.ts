/** Tests that reading a snapshot back does not hold up the event loop. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { headerInSlices } from '../../../src/core/cell/snapshot/restore.ts';
import { toSections } from '../../../src/core/cell/snapshot/snapshot.ts';
import { createRow } from '../../../src/core/cell/tables/table.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { hooks, TestCell } from '../../core/cell/support/cells.ts';
import { inSmallSlices } from '../../support/slices.ts';

test("the rows in a snapshot's header are checked in slices", () => {
  const { state } = new TestCell();
  state.sharedRevision = 1;
  for (let epoch = 1; epoch <= 1000; epoch++)
    createRow(
      state.tables.epochs,
      `work ${epoch}`,
      `write ${epoch}`,
      encodeValue('epochs', { epoch }),
      1,
    );
  const { header } = toSections(state);
  const { result, slices } = inSmallSlices((slice) => headerInSlices(header, hooks, slice));
  assert.ok(slices >= 20, `${slices} slices`);
  assert.deepEqual(result.tables, state.tables);
});
