/** Tests that what is written is read back, and that anything else is refused by name. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decode } from 'cborg';
import type { Json, Outcome, ResultItem } from '../../src/core/cell/spec/types.ts';
import type { Cid } from '../../src/core/lib/ids.ts';
import { runToCompletion } from '../../src/core/lib/slice.ts';
import { commandAtLevel } from '../../src/protocol/downgrade.ts';
import { requestProblem, storableResult } from '../../src/protocol/read-back.ts';
import { decodeSpec, encodeSpec, encodeStoredSpec } from '../../src/protocol/spec-codec.ts';
import { decodeOlderWork, decodeWork, encodeWork } from '../../src/protocol/work-codec.ts';
import { specBytesAt } from '../../src/runtime/client/spec-bytes.ts';
import { TestCell, cellName, failed, module, spec, succeeded } from '../core/cell/support/cells.ts';
import { restoreImage, SnapshotImage } from '../../src/runtime/member/snapshot-image.ts';

const EMPTY_CID = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku' as Cid;
const deep = JSON.parse('['.repeat(40) + ']'.repeat(40)) as Json;

function itemOf(outcome: Outcome): ResultItem {
  return { run: 1, module: 0, generation: 1, fence: 1, inputsHash: '', outcome };
}

function sent(outcome: Outcome, level: number, read = decodeWork): Outcome {
  const items = [itemOf(outcome)];
  const message = read(encodeWork({ type: 'results', cell: cellName, id: 1, items }, level));
  assert.ok(message.type === 'results');
  return message.items[0]!.outcome;
}

test('texts and keys keep their byte order marks from level 8, and lose them all below', () => {
  const values = { row: { '\uFEFFid': ['\uFEFF', '\uFEFF\uFEFFa', 'b\uFEFF'] } };
  assert.deepEqual(sent(succeeded(values), 8).values, values);
  assert.deepEqual(sent(succeeded(values), 7).values, { row: { id: ['', 'a', 'b\uFEFF'] } });
  const pause = { type: 'queuePause', now: 1, on: true, reason: '\uFEFFwhy' } as const;
  assert.deepEqual(commandAtLevel(pause, 7), { ...pause, reason: 'why' });
});

test('a file whose name is only a mark fails its module below level 8', () => {
  const named = (name: string): Outcome => ({
    ...succeeded(),
    files: { report: { kind: 'file', cid: EMPTY_CID, name, size: 0, count: 1 } },
  });
  assert.equal(sent(named('\uFEFF'), 8).ok, true);
  assert.equal(sent(named('\uFEFFa'), 7).ok, true);
  assert.match(sent(named('\uFEFF'), 7).error!.message, /^the file name of output report/);
});

test('keys that differ only in a mark fail their module below level 8', () => {
  const outcome = succeeded({ row: { id: 1, '\uFEFFid': 2 } });
  assert.deepEqual(sent(outcome, 8).values, outcome.values);
  assert.match(sent(outcome, 7).error!.message, /^output row has two keys/);
});

test('equal specifications have equal bytes, however their marks were written', () => {
  const withOrder = (order: string) => ({ ...spec([module('a')]), params: { order } });
  const marked = withOrder('\uFEFFA-17');
  assert.deepEqual(decodeSpec(encodeStoredSpec(marked, 8)).params, marked.params);
  const unmarked = encodeSpec(withOrder('A-17'));
  const older = encodeStoredSpec(marked, 7);
  assert.equal(older.length, unmarked.length + 3);
  assert.deepEqual(decode(older), decode(unmarked));
  assert.deepEqual(encodeSpec(decodeSpec(older)), unmarked);
  assert.deepEqual(
    runToCompletion((slice) => specBytesAt(7, encodeSpec(marked), false, slice)),
    unmarked,
  );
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
    const fromThisVersion = sent(storableResult(itemOf(given)).outcome, 8);
    for (const { ok, error, tail } of [fromThisVersion, sent(given, 7, decodeOlderWork)]) {
      assert.deepEqual([ok, error!.code, tail], [false, 'MODULE_OUTPUT', 'printed']);
      assert.match(error!.message, expected);
    }
  }
});

test('a worker passes on a result in the form that another node would decode', () => {
  const values = { row: { zone: '\uFEFFid', a: 'half \uD83D' } };
  const { outcome } = storableResult(itemOf({ ...succeeded(), values }));
  assert.equal(JSON.stringify(outcome.values), '{"row":{"zone":"\uFEFFid","a":"half \uFFFD"}}');
});

test('an error that is too long to store is shortened, and keeps its code', () => {
  const error = { code: 'MODULE_THREW', message: 'x'.repeat(100_000) };
  const stored = sent(storableResult(itemOf({ ...failed(), error })).outcome, 8).error!;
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
  cell.apply({ type: 'level', level: 8 });
  const run = cell.submit(modules);
  const sections = runToCompletion((slice) => new SnapshotImage().encode(cell.state, slice));
  for (const state of [cell.state, restoreImage(sections)]) {
    cell.state = state;
    cell.apply({ type: 'cancel', run, reason: '' });
    assert.deepEqual(state.runs.get(run)!.spec.modules[0]!.itemNames, ['linux, x64']);
  }
});
