/** Tests that what is written is read back, and that anything else is refused by name. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decode, encode } from 'cborg';
import type { Json, Outcome, ResultItem } from '../../src/core/cell/spec/types.ts';
import type { Cid } from '../../src/core/lib/ids.ts';
import { runToCompletion } from '../../src/core/lib/slice.ts';
import { requestProblem, storableResult } from '../../src/protocol/read-back.ts';
import { decodeSpec, encodeSpec } from '../../src/protocol/spec-codec.ts';
import { decodeWork, encodeWork } from '../../src/protocol/work-codec.ts';
import { TestCell, cellName, failed, module, spec, succeeded } from '../core/cell/support/cells.ts';
import { restoreImage, SnapshotImage } from '../../src/runtime/member/snapshot-image.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';

const EMPTY_CID = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku' as Cid;
const deep = JSON.parse('['.repeat(40) + ']'.repeat(40)) as Json;

function itemOf(outcome: Outcome): ResultItem {
  return { run: 1, module: 0, generation: 1, fence: 1, inputsHash: '', outcome };
}

function sent(outcome: Outcome): Outcome {
  const items = [itemOf(outcome)];
  const message = decodeWork(encodeWork({ type: 'results', cell: cellName, id: 1, items }, LEVEL));
  assert.ok(message.type === 'results');
  return message.items[0]!.outcome;
}

test('texts and keys keep their byte order marks ', () => {
  const values = { row: { '\uFEFFid': ['\uFEFF', '\uFEFF\uFEFFa', 'b\uFEFF'] } };
  assert.deepEqual(sent(succeeded(values)).values, values);
});

test('the name of a file may be only a mark', () => {
  const named = (name: string): Outcome => ({
    ...succeeded(),
    files: { report: { kind: 'file', cid: EMPTY_CID, name, size: 0, count: 1 } },
  });
  assert.equal(sent(named('\uFEFF')).ok, true);
});

test('keys may differ only in a mark', () => {
  const outcome = succeeded({ row: { id: 1, '\uFEFFid': 2 } });
  assert.deepEqual(sent(outcome).values, outcome.values);
});

test('equal specifications have equal bytes, however their marks were written', () => {
  const withOrder = (order: string) => ({ ...spec([module('a')]), params: { order } });
  const marked = withOrder('\uFEFFA-17');
  assert.deepEqual(decodeSpec(encodeSpec(marked)).params, marked.params);
  const unmarked = encodeSpec(withOrder('A-17'));
  // A stored specification may have each mark written once, which decoding drops.
  const older = encode(decode(encodeSpec(marked)));
  assert.equal(older.length, unmarked.length + 3);
  assert.deepEqual(decode(older), decode(unmarked));
  assert.deepEqual(encodeSpec(decodeSpec(older)), unmarked);
});

test('a result that cannot be stored fails its module by name, and keeps its log', () => {
  const cases: [Partial<Outcome>, RegExp][] = [
    [{ values: { fine: 1, deep } }, /^output deep cannot be stored: .*deeper than 32/],
    [{ values: { ratio: Infinity } }, /^output ratio cannot be stored: .*not finite/],
    [{ values: { ['n'.repeat(1000)]: 1 } }, /^output n+… cannot be stored: .*at most 256/],
    [{ cpuMs: 0.5 }, /^`cpuMs` of the result cannot be stored/],
  ];
  for (const [fields, expected] of cases) {
    const given = { ...succeeded(), tail: 'printed', ...fields };
    const { ok, error, tail } = sent(storableResult(itemOf(given)).outcome);
    assert.deepEqual([ok, error!.code, tail], [false, 'MODULE_OUTPUT', 'printed']);
    assert.match(error!.message, expected);
  }
});

test('a worker passes on a result in the form that another node would decode', () => {
  const values = { row: { zone: '\uFEFFid', a: 'half \uD83D' } };
  const { outcome } = storableResult(itemOf({ ...succeeded(), values }));
  assert.equal(JSON.stringify(outcome.values), '{"row":{"zone":"\uFEFFid","a":"half \uFFFD"}}');
});

test('the failure that replaces a result also has that form', () => {
  const { outcome } = storableResult(itemOf({ ...succeeded(), values: { deep }, unread: 0 }));
  assert.deepEqual(outcome, sent(outcome));
});

test('an error that is too long to store is shortened, and keeps its code', () => {
  const error = { code: 'MODULE_THREW', message: 'x'.repeat(100_000) };
  const stored = sent(storableResult(itemOf({ ...failed(), error })).outcome).error!;
  assert.equal(stored.code, error.code);
  assert.match(stored.message, /^x+$/);
});

test('a request that the leader could not read is refused with the name of its field', () => {
  assert.equal(requestProblem({ type: 'cancel', run: 1, reason: 'why' }), '');
  assert.match(
    requestProblem({ type: 'cancel', run: 1, reason: 'x'.repeat(5000) }),
    /^`reason` of the cancel request cannot be stored: .*at most 4096/,
  );
});

test('items get the same names whether their list comes from the log or a snapshot', () => {
  const source = { type: 'list', values: [{ arch: 'x64', os: 'linux' }] } as const;
  const foreach = { source, failFast: true, parallelMax: 0 };
  const { modules } = decodeSpec(encodeSpec(spec([module('test', [], { foreach })])));
  const cell = new TestCell();
  const run = cell.submit(modules);
  const sections = runToCompletion((slice) => new SnapshotImage().encode(cell.state, slice));
  for (const state of [cell.state, restoreImage(sections)]) {
    cell.state = state;
    cell.apply({ type: 'cancel', run, reason: '' });
    assert.deepEqual(state.runs.get(run)!.spec.modules[0]!.itemNames, ['linux, x64']);
  }
});
