/** Rules read the codes of notes, which are stored from level 6 on and derived for older notes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  fromSections,
  stateHash,
  toSections,
} from '../../../../../src/core/cell/snapshot/snapshot.ts';
import { setNote } from '../../../../../src/core/cell/state/mutate.ts';
import { failed, module, spec, TestCell } from '../../support/cells.ts';
import { end } from '../../support/foreach-cells.ts';
import { OlderCell } from '../../../../upgrade/state/older-cell.ts';

for (const hasCodes of [false, true])
  test(`a rerun is rejected if a resumed run could not reuse an effectful result, by its ${hasCodes ? 'codes' : 'old note'}`, () => {
    const cell = hasCodes ? new TestCell() : new OlderCell(5);
    const session = cell.open('a');
    const modules = [module('pay', [], { effectful: true }), module('other')];
    const resumes = { run: 'gone-cell', modules: [{ module: 0, earlier: 0, forced: false }] };
    const reply = cell.apply({
      type: 'submit',
      requestKey: 'resume',
      spec: { ...spec(modules), resumes },
    });
    assert.ok(reply.type === 'run');
    const { run } = reply;
    cell.claim(run, 0, session);
    end(cell, run, 1, session, failed());
    const pay = cell.module(run, 0);
    if (cell instanceof OlderCell) cell.upgrade();
    else setNote(cell.state, pay, { note: 'other words', noteCodes: pay.noteCodes });

    const { header, runs } = toSections(cell.state);
    const restored = fromSections(
      header,
      runs.map(({ encode }) => encode()),
      cell.state.hooks,
    );
    assert.equal(stateHash(restored), stateHash(cell.state));
    for (const state of [cell.state, restored]) {
      cell.state = state;
      const rerun = cell.apply({
        type: 'rerun',
        run,
        requestKey: 'rerun',
        failedOnly: true,
        modules: [],
      });
      assert.match(JSON.stringify(rerun), /does not have that result/);
    }
  });
