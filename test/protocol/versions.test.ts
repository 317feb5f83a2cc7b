/** Goal: every protocol addition has a higher level, so that older nodes never receive it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { SNAPSHOT_FORMAT, SNAPSHOT_FORMAT_MIN } from '../../src/core/cell/spec/limits.ts';
import { toSections } from '../../src/core/cell/snapshot/snapshot.ts';
import { WIRE_VERSION } from '../../src/io/libp2p/limits.ts';
import { TestCell } from '../core/cell/support/cells.ts';
import { commands, workMessages } from './samples.ts';

const kindsOf = (list: readonly { readonly type: string }[]): number =>
  new Set(list.map(({ type }) => type)).size;

test('adding a log command or message requires a new level, but not a new wire protocol version', () => {
  // When this fails: say in level.ts what is new, raise LEVEL if its version was released, then write here what there is.
  assert.deepEqual([LEVEL, kindsOf(commands), kindsOf(workMessages)], [6, 65, 32]);
  assert.equal(WIRE_VERSION, 6);
});

test("a cell's level is persisted, and a level 0 cell keeps the original storage format", () => {
  const cell = new TestCell();
  const header = (): readonly unknown[] => toSections(cell.state).header as readonly unknown[];
  assert.deepEqual([header()[0], header().length], [9, 20]);
  assert.equal(SNAPSHOT_FORMAT_MIN, 9);
  cell.apply({ type: 'level', level: 1 });
  assert.deepEqual([header()[0], header().length, header()[20]], [SNAPSHOT_FORMAT, 21, 1]);
  assert.equal(SNAPSHOT_FORMAT, 10);
});
