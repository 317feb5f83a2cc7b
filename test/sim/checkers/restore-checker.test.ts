import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RestoreChecker } from '../../../sim/checkers/merge/restores.ts';
import { runIdOf } from '../../../src/core/cell/spec/run-id.ts';
import { createCell, withoutParts, type RunRecord } from '../../../src/core/cell/state/state.ts';
import { CELL, Reports } from './fakes.ts';

/** Returns a state with the run of request `key` under this number, or without runs. */
function stateWith(number?: number, phase = 'succeeded') {
  const state = Object.assign(createCell(withoutParts), { cellId: CELL });
  if (number !== undefined)
    state.runs.set(number, { number, requestKey: 'key', phase } as RunRecord);
  return state;
}

function afterRestore(
  onSomeDisk: ReturnType<typeof stateWith>,
  atTheEnd: ReturnType<typeof stateWith>,
) {
  const reports = new Reports();
  const checker = new RestoreChecker(reports.report, new Map([['key', runIdOf(CELL, 5)]]));
  checker.restored([{ whole: onSomeDisk, marked: onSomeDisk }], false);
  checker.finish(atTheEnd);
  return reports;
}

test('S221: a run that some disk still had must be there at the end, with its success', () => {
  afterRestore(stateWith(5), stateWith(5)).none();
  afterRestore(stateWith(), stateWith()).none();
  afterRestore(stateWith(5), stateWith()).only('S221');
  afterRestore(stateWith(5), stateWith(5, 'failed')).only('S221');
});

test('S222: a run from before the restore must keep its ID', () => {
  afterRestore(stateWith(5), stateWith(6)).only('S222');
});

test('other invariants are excused only once a restore has broken one of Raft', () => {
  const checker = new RestoreChecker(new Reports().report, new Map());
  assert.equal(checker.excuses('S3'), false);
  checker.restored([], false);
  assert.deepEqual(
    ['S44', 'S3', 'S44', 'S221', 'crash'].map((invariant) => checker.excuses(invariant)),
    [false, true, true, false, false],
  );
});
