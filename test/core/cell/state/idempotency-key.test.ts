import assert from 'node:assert/strict';
import test from 'node:test';
import { idempotencyKeyOf } from '../../../../src/core/cell/state/requests/idempotency.ts';
import type { Json } from '../../../../src/core/cell/spec/types.ts';
import { heldValues } from '../../../../src/core/lib/values/output-values.ts';
import { module, spec, succeeded, TestCell } from '../support/cells.ts';

function keyFor(customer: string): string | undefined {
  const cell = new TestCell();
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

test('an item has one idempotency key, with or without a byte order mark', () => {
  assert.equal(keyFor('\uFEFFAnna'), keyFor('Anna'));
  assert.notEqual(keyFor('Ben'), keyFor('Anna'));
});

/** Returns the key of the first item over an output of a module, or of an item if `isGathered`. */
function keyOverOutput(output: Json, isGathered: boolean): string | undefined {
  const cell = new TestCell();
  const session = cell.open('a');
  const options = { failFast: true, parallelMax: 0 };
  const once = { ...options, source: { type: 'list', values: [1] } } as const;
  const foreach = { ...options, source: { type: 'value', module: 0, output: 'output' } } as const;
  const run = cell.submit([
    module('find', [], isGathered ? { foreach: once } : {}),
    module('invoice', [0], { foreach }),
  ]);
  const producer = isGathered ? 2 : 0;
  const outcome = { ...succeeded(), values: heldValues({ output }) };
  cell.result(run, producer, cell.claim(run, producer, session), outcome);
  return idempotencyKeyOf(cell.state, cell.module(run, isGathered ? 3 : 2));
}

const long = 'x'.repeat(300);
/** The digests are from version 0.4.0, which stores only the first two outputs without the mark. */
const released: readonly (readonly [what: string, Json, isGathered: boolean, digest: string])[] = [
  ['a short list', ['\uFEFFAnna'], false, 'ba5116863e8dc734f912140de135f834'],
  ['a short output of an item', '\uFEFFAnna', true, 'ba5116863e8dc734f912140de135f834'],
  ['a list in JSON text', '["\uFEFFAnna"]', false, '7c6c07e016e4554108dd9db62585a0fa'],
  ['a long list', ['\uFEFFAnna', long], false, '7c6c07e016e4554108dd9db62585a0fa'],
  ['a long output of an item', `\uFEFF${long}`, true, '73695dd78dd8812d82b995f46e058f9c'],
];

for (const [what, output, isGathered, digest] of released)
  test(`an item with a byte order mark from ${what} has its released idempotency key`, () => {
    assert.equal(keyOverOutput(output, isGathered)?.split('/')[0], digest);
  });
