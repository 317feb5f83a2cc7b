/** The failures of tasks that are not retried. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { TASK_EXPORT } from '../../../../src/core/cell/spec/task-modules.ts';
import type { Outcome, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { failed, module, spec, succeeded, TestCell } from '../support/cells.ts';
import { copyOf } from '../support/halves.ts';

function calling(name: string): RunSpec {
  const action = { type: 'bundle', bundle: 'b', export: name, sourceName: 'f.ts' } as const;
  return {
    ...spec([module('f', [], { action, retry: { attempts: 3 } })]),
    bundles: { b: '' },
  };
}

test('neither a final failure nor the refused result of a task is retried', () => {
  const final: Outcome = { ...failed(), isFinal: true };
  const huge = succeeded({ value: 'x'.repeat(2 ** 23) });
  for (const [name, outcome, phase] of [
    [TASK_EXPORT, final, 'failed'],
    [TASK_EXPORT, huge, 'failed'],
    [TASK_EXPORT, failed(), 'ready'],
    ['plain', huge, 'ready'],
  ] as const) {
    const cell = new TestCell();
    const reply = cell.apply({ type: 'submit', requestKey: 'key', spec: calling(name) });
    assert.ok(reply.type === 'run');
    cell.result(reply.run, 0, cell.claim(reply.run, 0, cell.open('a')), outcome);
    const restored = copyOf(cell).module(reply.run, 0);
    assert.equal(restored.phase, phase);
    assert.equal(restored.outcome?.isFinal === true, phase === 'failed');
  }
});
