/** The warning for a module that outlasts its nodes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { shownNote, warningIn } from '../../../../../src/core/cell/spec/sentences.ts';
import { explain } from '../../../../../src/core/plan/explain/explain.ts';
import { failed, module, succeeded, TestCell } from '../../support/cells.ts';

/** Runs a module on nodes that each requeue it, with a result or silently, and then leave. */
function interrupted({ times = 2, afterMs = 59_500, code = 'NODE_STOPPING', saves = false }) {
  const cell = new TestCell();
  const run = cell.submit([module('train')]);
  if (saves) Object.assign(cell.module(run, 0), { checkpoint: { inputsHash: '' } });
  for (let at = 0; at < times; at++) {
    const session = cell.open(`job-${at}`);
    const fence = cell.claim(run, 0, session);
    cell.now += afterMs;
    if (code === '')
      cell.apply({ type: 'release', reason: 'declined', claims: [{ run, module: 0, fence }] });
    else cell.result(run, 0, fence, failed(code));
    cell.apply({ type: 'sessionExpire', session, reason: 'left' });
    cell.now += 10_000;
  }
  return { cell, run, warning: () => warningIn(shownNote(cell.module(run, 0).note)) };
}

test('a module that two nodes have interrupted has a warning until it succeeds', () => {
  for (const code of ['NODE_STOPPING', '']) {
    const { cell, run, warning } = interrupted({ code });
    assert.match(warning()!, /within 60 s; give it a `checkpoint`/);
    assert.match(explain(cell.state, run, 0), /warning: it keeps restarting/);
    const fence = cell.claim(run, 0, cell.open('next'));
    assert.match(explain(cell.state, run, 0), /^running .*warning: it keeps restarting/);
    cell.result(run, 0, fence, succeeded());
    assert.equal(warning(), undefined);
  }
});

test('one interruption, brief ones, other causes and a checkpoint draw no warning', () => {
  for (const given of [{ times: 1 }, { afterMs: 100 }, { code: 'INPUT_MISSING' }, { saves: true }])
    assert.equal(interrupted(given).warning(), undefined, JSON.stringify(given));
});

test('the note of a module that had printed nothing names a stopping node as a cause', () => {
  const { cell, run } = interrupted({ times: 1, code: '' });
  assert.match(shownNote(cell.module(run, 0).note), /^requeued because its node was stopping/);
});
