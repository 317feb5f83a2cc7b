/** Goal: holding large values as text changes no hash, size or snapshot of a released level. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { stateHash } from '../../../../src/core/cell/snapshot/snapshot.ts';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import { valuesKey } from '../../../../src/core/cell/state/packs/refs.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { restoreSnapshot, SnapshotImage } from '../../../../src/runtime/member/snapshot-image.ts';
import { inSmallSlices } from '../../../support/slices.ts';
import { module, succeeded, TestCell } from '../support/cells.ts';
import { list, over } from '../support/foreach-cells.ts';
import { LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';

const TABLES = 8;

/** Returns a cell of level 6 in which one cached module has gathered some tables. */
function gathered() {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL_MIN });
  const session = cell.open('a');
  const items = Array.from({ length: TABLES }, (_, item) => item);
  const run = cell.submit([
    module('make', [], over(list(...items))),
    module('gather', [0], { cache: true }),
    module('last', [1]),
  ]);
  for (const item of items) {
    const table = Array.from({ length: 500 }, (_, id) => ({
      s: `é"${item}`,
      id,
      10: id / 7,
      9: [],
    }));
    cell.result(run, 3 + item, cell.claim(run, 3 + item, session), succeeded({ table, item }));
  }
  cell.result(run, 1, cell.claim(run, 1, session), succeeded({ text: '😀\n'.repeat(200) }));
  return { cell, run };
}

test('large values have the hashes and sizes that they had in version 0.7.0', () => {
  const { cell, run } = gathered();
  const facts = {
    state: stateHash(cell.state),
    inputs: inputsHashOf(cell.state, run, 2),
    cacheKey: cell.module(run, 1).cacheKey,
    packKey: valuesKey(cell.module(run, 3).outcome!),
    bytes: cell.state.runs.get(run)!.valuesBytes,
  };
  assert.deepEqual(facts, {
    state: '583a2d9e47a2b2570308c28b0a362f84',
    inputs: 'c707a7a0ee91e0fff913d0703933b5aa',
    cacheKey: 'k03fd088c676c653a3bdcb18f7f3185d1c/bfd78c142379',
    packKey: '7739d091b28c785f117f54c416249630',
    bytes: 205950,
  });
});

test('a snapshot with large values is restored to the same state, one value at a time', () => {
  const { state } = gathered().cell;
  const sections = runToCompletion((slice) => new SnapshotImage().encode(state, slice));
  const { result, slices } = inSmallSlices((slice) => restoreSnapshot(sections, undefined, slice));
  assert.equal(stateHash(result.state), stateHash(state));
  assert.ok(slices > 2 * TABLES, `${slices} slices to decode and to read the values`);
});
