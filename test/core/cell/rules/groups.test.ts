/** Tests what a group gets from the rows and groups of its dependencies. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { gathersRows, matchingIndexes } from '../../../../src/core/cell/spec/lists/groups.ts';
import { rowEnd } from '../../../../src/core/cell/state/lists/same-row.ts';
import { failed, module, succeeded } from '../support/cells.ts';
import { Files, left, makes, takes } from '../support/files-cells.ts';
import { list, over, phases } from '../support/foreach-cells.ts';

test('matches the items that have a row in common', () => {
  const samples = { groups: { by: ['sample'], ofRows: [0, 1, 2, 0] } };
  const patients = { groups: { by: ['patient'], ofRows: [0, 1, 0, 0] } };
  const both = { groups: { ...samples.groups, by: ['patient', 'sample'] } };
  for (const [reader, index, need, indexes, isGathered] of [
    [samples, 0, {}, [0, 3], true],
    [samples, 1, {}, [1], true],
    [samples, 2, samples, [2], false],
    [{}, 3, samples, [0], false],
    [patients, 0, samples, [0, 2], true],
    [both, 2, patients, [0], false],
  ] as const) {
    assert.deepEqual(matchingIndexes(reader, index, need), indexes);
    assert.equal(gathersRows(reader, need), isGathered);
  }
});

test('skips a group if one of its rows has failed two stages earlier', () => {
  const rows = { rows: { param: 't' }, ...over(list({ s: 'a' }, { s: 'b' }, { s: 'a' })) };
  const groups = { by: ['s'], ofRows: [0, 1, 0] };
  const samples = { ...rows, ...over(list({ s: 'a' }, { s: 'b' })), groups };
  const cell = new Files('a');
  cell.apply({ type: 'level', level: LEVEL });
  const run = cell.submit([
    module('trim', [], {
      ...rows,
      ...makes([], 'o'),
      continueOnError: true,
      retry: { attempts: 1 },
    }),
    module('align', [0], { ...rows, ...makes([takes(0)], 'o') }),
    module('merge', [1], { ...samples, ...makes([takes(1)]) }),
  ]);
  const [trim, align, merge] = [3, 6, 9];
  cell.done(run, trim + 2, 'a', failed());
  for (const index of [trim, trim + 1, align, align + 1]) cell.done(run, index, 'a', left('o'));
  assert.deepEqual(phases(cell, run).slice(merge), ['merge[0] skipped', 'merge[1] ready']);
  assert.match(cell.restored().module(run, merge).note, /align\[2\]/);
  assert.equal(rowEnd(cell.module(run, merge), 1).outcome, 'skipped');
  cell.done(run, merge + 1, 'a', succeeded());
  assert.deepEqual(cell.restored().module(run, merge).run.spec.modules[2]!.groups, groups);
});
