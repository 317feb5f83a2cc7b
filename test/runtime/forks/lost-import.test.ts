import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { succeed } from '../../../src/core/cell/successor.ts';
import { cellId } from '../../../src/core/lib/ids.ts';
import { hasLostImport } from '../../../src/runtime/forks/lost-import.ts';
import { TestCell } from '../../core/cell/support/cells.ts';

const first = cellId('1'.repeat(32));
const second = cellId('2'.repeat(32));
const other = cellId('3'.repeat(32));

for (const [title, target, missingEntries, isLost] of [
  ['a cell that continued from the previous log has not lost the import', other, 0, false],
  ['an evicted member that restored its log has not lost the import', undefined, 0, false],
  ['a cell that took over before the last imported entry has lost the import', other, 1, true],
  ['a merge target that descends from the source has lost the import', second, 0, true],
  ['a successor of such a merge target has lost the import', first, 0, true],
] as const)
  test(`without the source's terms, ${title}`, () => {
    const cell = new TestCell();
    cell.apply({ type: 'level', level: LEVEL });
    const { state, index: agreed } = cell;
    const source = cellId(state.cellId);
    const succession = { agreed, absent: [], yields: true, level: LEVEL };
    succeed(state, { ...succession, cellId: first });
    succeed(state, { ...succession, cellId: second, fork: { cell: source, common: 0 } });
    const imported = agreed + missingEntries;
    const previous = { cell: source, agreed, target: target ?? source, targetNodes: [], imported };
    assert.equal(hasLostImport(state, previous), isLost);
  });
