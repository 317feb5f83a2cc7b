/** Rules read the codes of notes, which are stored from level 6 on and derived for older notes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  fromSections,
  stateHash,
  toSections,
} from '../../../../../src/core/cell/snapshot/snapshot.ts';
import { setNote } from '../../../../../src/core/cell/state/mutate.ts';
import { failed, hooks, module, spec, TestCell } from '../../support/cells.ts';
import { end } from '../../support/foreach-cells.ts';

for (const level of [5, 6])
  test(`at level ${level}, a rerun is rejected if a resumed run could not reuse an effectful result`, () => {
    const cell = new TestCell();
    cell.apply({ type: 'level', level });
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
    if (level === 6) setNote(cell.state, pay, { note: 'other words', noteCodes: pay.noteCodes });
    cell.apply({ type: 'level', level: 6 });

    const { header, runs } = toSections(cell.state);
    const restored = fromSections(
      header,
      runs.map(({ encode }) => encode()),
      hooks,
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
