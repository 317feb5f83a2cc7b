import assert from 'node:assert/strict';
import test from 'node:test';
import { PreparationLines } from '../../../src/cli/output/preparation-lines.ts';

test('prints the preparation of modules when it changes, at most every five seconds', () => {
  const lines = new PreparationLines();
  const next = (now: number, message: string, isPreparing = true): string | undefined => {
    const progress = {
      fraction: null,
      etaMs: null,
      message,
      isPreparing,
      filesAt: null,
      beganAt: null,
    };
    const modules = ['a', 'b'].map((module) => ({ module, ...progress }));
    return lines.next({ runId: '', etaMs: null, modules }, now);
  };
  assert.equal(next(0, 'epoch 1', false), undefined);
  assert.equal(next(0, 'resolving'), 'preparing a and 1 more: resolving');
  assert.equal(next(2000, 'installing'), undefined);
  assert.equal(next(6000, 'installing'), 'preparing a and 1 more: installing');
  assert.equal(next(60_000, 'installing'), undefined);
});
