import assert from 'node:assert/strict';
import test from 'node:test';
import { idempotencyKeyOf } from '../../../../src/core/cell/state/requests/idempotency.ts';
import { module, spec, TestCell } from '../support/cells.ts';

function keyAt(level: number, customer: string): string | undefined {
  const cell = new TestCell();
  cell.apply({ type: 'level', level });
  const source = { type: 'list', values: [customer] } as const;
  const foreach = { source, failFast: true, parallelMax: 0 };
  const request = { ...spec([module('invoice', [], { foreach })]), params: { customer } };
  cell.apply({ type: 'submit', requestKey: 'k', spec: request });
  const [run] = cell.state.runs.values();
  return idempotencyKeyOf(
    cell.state,
    run!.modules.find(({ item }) => item === 0)!,
  );
}

test('an item has one idempotency key, whether or not its cell keeps byte order marks', () => {
  assert.equal(keyAt(8, '\uFEFFAnna'), keyAt(7, 'Anna'));
  assert.notEqual(keyAt(8, 'Ben'), keyAt(7, 'Anna'));
});
