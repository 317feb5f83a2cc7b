/** The advice on reservations in the view of an item. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { ModuleView } from '../../../../src/runtime/api.ts';
import { answerQuery } from '../../../../src/runtime/client/queries.ts';
import { module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { list, over } from '../../../core/cell/support/foreach-cells.ts';

test('an item has the advice for its whole foreach, unless the reader skips it', () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a');
  const number = cell.submit([module('each', [], over(list('first', 'second')))]);
  const usage = { cpuMs: 8 * 60_000, milliCpuAsked: 1000 };
  cell.result(number, 1, cell.claim(number, 1, session), { ...succeeded({}, 60_000), ...usage });
  const names = { run: cell.state.runs.get(number)!.runId, module: 'each[1]' };
  const read = (argument: typeof names & { skipsAdvice?: true }): ModuleView =>
    answerQuery(cell.state, () => ({}), 'module', argument) as unknown as ModuleView;
  const { requiresAdvice, ...rest } = read(names);
  assert.match(requiresAdvice?.join() ?? '', /raise `requires.cpu` to 8/);
  assert.deepEqual(read({ ...names, skipsAdvice: true }), rest);
});
