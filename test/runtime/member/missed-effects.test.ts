/** Tests the replay of a log whose leader hashed a value differently. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { SUCCESS } from '../../../src/core/cell/state/conditions.ts';
import { advanceEvents, fenceAt } from '../../../src/core/cell/state/lineage/lineage.ts';
import {
  MISSED_EFFECTS_REASON,
  MissedEffects,
} from '../../../src/runtime/member/missed-effects.ts';
import { module, succeeded, TestCell } from '../../core/cell/support/cells.ts';

const OTHER_HASH = '0'.repeat(32);

class Replay {
  readonly cell = new TestCell();
  readonly missed = new MissedEffects();
  readonly session = this.cell.open('a');
  readonly run = this.cell.submit([
    module('read'),
    module('invoice', [0], {
      effectful: true,
      condition: { text: 'some', under: SUCCESS, open: true },
    }),
  ]);

  constructor() {
    const { cell, run } = this;
    cell.apply({ type: 'level', level: 7 });
    cell.result(run, 0, cell.claim(run, 0, this.session), succeeded({ order: 'A-17' }));
  }

  apply(command: Command): void {
    this.missed.applied(this.cell.state, command, this.cell.apply(command));
  }

  get runsToPause(): readonly number[] {
    return this.missed.runsToPause(this.cell.state);
  }

  sendInvoice(): void {
    const { now, state } = this.cell;
    const place = { run: this.run, module: 1, inputsHash: OTHER_HASH };
    const decision = { ...place, under: SUCCESS, items: new Uint8Array(0), problem: '' };
    this.apply({ type: 'decide', now, items: [decision] });
    this.apply({ type: 'claimBatch', now, claims: [{ ...place, session: this.session }] });
    assert.deepEqual(this.runsToPause, [], 'a refused claim alone proves nothing');
    const fence = fenceAt(state, state.appliedIndex, 0);
    const result = { ...place, generation: 1, fence, outcome: succeeded() };
    this.apply({ type: 'results', now, jitter: 0, items: [result] });
  }
}

test('a decision counts if the inputs of its module cannot have changed', () => {
  const replay = new Replay();
  replay.sendInvoice();
  assert.equal(replay.cell.phase(replay.run), 'succeeded');
  assert.deepEqual(replay.runsToPause, []);
});

test('after a merge or a rebuild, the decision is discarded and the run is paused once', () => {
  for (const cause of ['merge', 'rebuild']) {
    const replay = new Replay();
    const { cell, run } = replay;
    if (cause === 'merge') advanceEvents(cell.state, 0);
    else Object.assign(cell.state.runs.get(run)!, { remade: 1 });
    replay.sendInvoice();
    assert.equal(cell.module(run, 1).phase, 'waiting');
    assert.deepEqual(replay.runsToPause, [run]);
    replay.apply({ type: 'runPause', now: cell.now, run, on: true, reason: MISSED_EFFECTS_REASON });
    assert.deepEqual(replay.runsToPause, []);
  }
});

test('a run is paused if an older snapshot has left its condition undecided for long', () => {
  const replay = new Replay();
  replay.missed.restored(replay.cell.state);
  assert.deepEqual(replay.runsToPause, []);
  replay.cell.index += 1000;
  replay.cell.open('b');
  assert.deepEqual(replay.runsToPause, [replay.run]);
});
