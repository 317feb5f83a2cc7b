import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { succeed } from '../../../src/core/cell/successor.ts';
import { cellId } from '../../../src/core/lib/ids.ts';
import { hasLostImport } from '../../../src/runtime/forks/lost-import.ts';
import { TestCell } from '../../core/cell/support/cells.ts';

test("does not take a node's own successor for a merge target that has lost the import", () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const { state, index: agreed } = cell;
  const source = cellId(state.cellId);
  const [successor, other] = [cellId('1'.repeat(32)), cellId('2'.repeat(32))];
  const fork = { cell: source, common: 0 };
  succeed(state, { cellId: successor, agreed, absent: [], yields: true, level: LEVEL, fork });
  const previous = { cell: source, agreed, targetNodes: [], imported: agreed };
  assert.equal(hasLostImport(state, { ...previous, target: other }), false);
  assert.equal(hasLostImport(state, { ...previous, target: successor }), true);
});
