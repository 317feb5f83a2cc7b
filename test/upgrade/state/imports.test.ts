/** Goal: a merge keeps what happened in a source cell below level 10. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { inputsHashOf } from '../../../src/core/cell/state/inputs.ts';
import { idempotencyKeyOf } from '../../../src/core/cell/state/requests/idempotency.ts';
import { repairOf } from '../../../src/core/cell/state/requests/repairs.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { failed, module, succeeded, TestCell, spec } from '../../core/cell/support/cells.ts';
import { copyOf, goOn, isWhole, handOver } from '../../core/cell/support/halves.ts';
import { OlderCell } from './older-cell.ts';
import { SUMMARY_VALUES_BYTES_MAX } from '../../../src/core/cell/spec/limits.ts';

const pay = [module('pay', [], { effectful: true })];

/** Returns the other side of a partition that begins now, which has been upgraded. */
function upgradedSide(source: OlderCell): TestCell {
  const side = copyOf(source);
  goOn(side, ['a'], { agreed: source.index });
  return side;
}

function merge(source: OlderCell, target: TestCell): RunRecord[] {
  source.mergeInto(target);
  isWhole(target);
  return [...target.state.runs.values()];
}

function setFlags(cell: TestCell, run: number, on: boolean): void {
  cell.now += 1000;
  cell.apply({ type: 'runPause', run, on, reason: '' });
  cell.apply({ type: 'queuePause', on, reason: '' });
  cell.apply({ type: 'nodeDrain', node: nodeId('a'), on });
}

function flagsOf({ state }: TestCell, run: number): boolean[] {
  return [state.runs.get(run)!.paused !== null, state.queuePaused !== null, state.drained.size > 0];
}

for (const level of [4, 5]) {
  test(`a pause or drain arrives from level ${level}`, () => {
    const source = new OlderCell(level);
    const run = source.submit(pay);
    const target = upgradedSide(source);
    setFlags(source, run, true);
    merge(source, target);
    assert.deepEqual(flagsOf(target, run), [true, true, true]);
  });

  test(`a pause or drain of level ${level} stays cleared after a merge`, () => {
    const source = new OlderCell(level);
    const run = source.submit(pay);
    setFlags(source, run, true);
    const target = upgradedSide(source);
    assert.deepEqual(flagsOf(target, run), [true, true, true]);
    setFlags(target, run, false);
    merge(source, target);
    assert.deepEqual(flagsOf(target, run), [false, false, false]);
  });

  test(`a cancel at level ${level} ends a duplicate run`, () => {
    const source = new OlderCell(level);
    const target = upgradedSide(source);
    target.submit(pay, 'k');
    source.apply({ type: 'cancel', run: source.submit(pay, 'k'), reason: 'unwanted' });
    const [own] = merge(source, target);
    assert.equal(own!.reason, 'its duplicate was cancelled: unwanted');
  });

  test(`a run that was finished and removed at level ${level} does not repeat its effect`, () => {
    const source = new OlderCell(level);
    const run = source.submit(pay);
    const target = upgradedSide(source);
    source.result(run, 0, source.claim(run, 0, source.open('a')), succeeded());
    source.apply({ type: 'retire', runs: [run] });
    assert.deepEqual(
      merge(source, target).map(({ phase }) => phase),
      ['cancelled'],
    );
  });
}

test('idempotency keys of level 4 survive an upgrade, a run ID change and a merge', () => {
  const source = new OlderCell(4);
  const stranger = upgradedSide(source);
  const run = source.submit(pay);
  const key = `${source.state.runs.get(run)!.runId}/pay/${inputsHashOf(source.state, run, 0)}`;
  const renamed = copyOf(source);
  goOn(renamed, [], { agreed: 0 });
  merge(source, stranger);
  for (const { state } of [source, renamed, stranger].map(copyOf)) {
    const [only] = state.runs.values();
    assert.equal(idempotencyKeyOf(state, only!.modules[0]!), key);
  }
});

test('a resume at level 9 counts as a repair', () => {
  const source = new OlderCell(9);
  const target = upgradedSide(source);
  const session = source.open('a');
  const run = source.submit([module('mail')]);
  source.result(run, 0, source.claim(run, 0, session), failed());
  const resumes = { run: source.state.runs.get(run)!.runId, modules: [] };
  const again = { ...spec([module('mail')]), resumes };
  const reply = source.apply({ type: 'submit', requestKey: 'again', spec: again });
  assert.ok(reply.type === 'run');
  source.result(reply.run, 0, source.claim(reply.run, 0, session), succeeded());
  const [first] = merge(source, target);
  assert.equal(repairOf(target.state, first!)?.hasSucceeded, true);
});

test('a key that was used twice at level 5 gives two runs, and not two duplicates', () => {
  const source = new TestCell();
  const target = copyOf(source);
  goOn(target, ['a'], { agreed: source.index });
  source.apply({ type: 'cancel', run: source.submit(pay, 'k'), reason: '' });
  // A real cell forgets a key only after thousands of runs, so this one imitates level 5.
  source.state.requests.delete('k');
  Object.assign(source.state.runs.get(source.submit(pay, 'k'))!, { earlierRuns: [] });
  handOver({ ...source.state, level: 5 }, target);
  assert.deepEqual(
    Array.from(target.state.runs.values(), ({ phase }) => phase),
    ['cancelled', 'queued'],
  );
});

test('a merged run fails if level 5 has discarded output values that it needs [full]', () => {
  const value = 'x'.repeat(4000);
  const count = Math.ceil(SUMMARY_VALUES_BYTES_MAX / value.length) + 1;
  const uploads = Array.from({ length: count }, (_, at) =>
    module(`upload${at}`, [], { effectful: true }),
  );
  const source = new OlderCell(5);
  const session = source.open('a');
  const run = source.submit([...uploads, module('check'), module('report', [count - 1, count])]);
  const target = upgradedSide(source);
  for (const at of uploads.keys())
    source.result(run, at, source.claim(run, at, session), succeeded({ value }));
  // The failure ends the run in the source, and is overruled by the success in the target.
  source.result(run, count, source.claim(run, count, session), failed());
  target.result(run, count, target.claim(run, count, session), succeeded());
  const [{ phase, reason }] = merge(source, target) as [RunRecord];
  assert.equal(phase, 'failed');
  assert.match(reason, /^OUTPUT_LOST: report depends on upload\d+, /);
});
