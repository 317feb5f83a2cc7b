/** Goal: a run that was cancelled as the twin of another one stays cancelled, also where nobody has it any more. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { findRun } from '../../../src/core/cell/accessors.ts';
import { LEVEL } from '../../../src/core/cell/level.ts';
import { REQUEST_KEY_LENGTH_MAX } from '../../../src/core/cell/limits.ts';
import { cellId } from '../../../src/core/lib/ids.ts';
import { module, TestCell } from './cells.ts';
import { copyOf, goOn, handOver, isWhole } from './halves.ts';

const key = 'k'.repeat(REQUEST_KEY_LENGTH_MAX);
const mail = [module('mail', [], { effectful: true })];

/** `late` still has the run that `merged` has cancelled and removed. */
function threeParts(level = LEVEL): { late: TestCell; merged: TestCell; twinId: string } {
  const first = new TestCell();
  first.apply({ type: 'level', level });
  const merged = copyOf(first);
  goOn(merged, ['a']);
  merged.submit(mail, key);
  const twinId = first.state.runs.get(first.submit(mail, key))!.runId;
  const late = copyOf(first);
  goOn(late, ['a'], { name: cellId('1234567890abcdef1234567890abcdef'), agreed: late.index });
  handOver(first.state, merged);
  const twin = findRun(merged.state, twinId)!;
  assert.equal(twin.phase, 'cancelled');
  merged.apply({ type: 'remove', run: twin.number });
  isWhole(merged);
  return { late, merged, twinId };
}

test('a part that still has the twin ends it when it hears that it is gone', () => {
  const { late, merged, twinId } = threeParts();
  handOver(merged.state, late);
  assert.equal(findRun(late.state, twinId)?.phase, 'cancelled');
  isWhole(late);
});

test('that word is passed on by a cell that never had the twin', () => {
  const { late, merged, twinId } = threeParts();
  const between = new TestCell();
  between.apply({ type: 'level', level: LEVEL });
  goOn(between, [], { name: cellId('abcdefabcdefabcdefabcdefabcdefab') });
  handOver(merged.state, between);
  isWhole(between);
  handOver(between.state, late);
  assert.equal(findRun(late.state, twinId)?.phase, 'cancelled');
});

test('a twin that was removed does not come back', () => {
  const { late, merged, twinId } = threeParts();
  handOver(late.state, merged);
  assert.equal(findRun(merged.state, twinId), undefined);
  isWhole(merged);
});

test('a cell with members of level 3 keeps the keys that those keep', () => {
  assert.deepEqual([...threeParts(3).merged.state.requests.keys()], [key]);
});
