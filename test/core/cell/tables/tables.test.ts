/** Goal: replicated tables converge whatever the order of merges, and keep every deletion and every edit. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { TOMBSTONES_MAX, WRITES_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { mergeTable } from '../../../../src/core/cell/tables/merge.ts';
import { putRow } from '../../../../src/core/cell/rules/table-rows.ts';
import { readTable, encodeTable } from '../../../../src/core/cell/tables/snapshot.ts';
import { deleteRows, emptyTable, type Table } from '../../../../src/core/cell/tables/table.ts';
import { cellId, nodeId } from '../../../../src/core/lib/ids.ts';
import type { EncodedValue } from '../../../../src/core/lib/encoded-value.ts';
import { tables } from '../../../../src/records/tables.ts';
import { module, TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../support/halves.ts';

const objects = { ...tables.pauses, kind: 'object', keysMax: 2 } as const;

function set(table: Table, write: string, row = '', key = 'k') {
  return putRow(table, objects, { key, row, write, value: JSON.stringify([write]) }, 0);
}

const copy = (table: Table): Table => readTable('pauses', encodeTable(table) as EncodedValue[]);
const values = (table: Table): string[][] =>
  (table.rows.get('k') ?? []).map(({ versions }) =>
    versions.map(({ value }) => JSON.parse(value)[0]),
  );

test('four table replicas converge without losing deletions or silently dropping edits', () => {
  const action = fc.tuple(fc.constantFrom('set', 'set', 'delete', 'merge'), fc.nat(3), fc.nat(3));
  fc.assert(
    fc.property(fc.array(action, { maxLength: 30, size: 'max' }), (actions) => {
      const copies = Array.from({ length: 4 }, emptyTable);
      const deleted = new Set<string>();
      /** By write: its row. A write that a later one has seen is dropped. */
      const latest = new Map<string, string>();
      for (const [at, [what, a, b]] of actions.entries()) {
        const table = copies[a]!;
        const rows = table.rows.get('k') ?? [];
        if (what === 'merge') mergeTable(table, copy(copies[b]!));
        if (what === 'delete') for (const { id } of rows) deleted.add(id);
        if (what === 'delete') deleteRows(table, 'k');
        if (what !== 'set') continue;
        const place = b % Math.max(1, rows.length);
        for (const seen of values(table)[place] ?? []) latest.delete(seen);
        assert.equal(set(table, `w${at}`, rows[place]?.id).type, 'ok');
        latest.set(`w${at}`, table.rows.get('k')![place]!.id);
      }
      const [forwards, backwards] = [copies, copies.toReversed()].map((order) => {
        const merged = emptyTable();
        for (const one of [...order, ...order]) mergeTable(merged, one);
        return merged;
      });
      assert.deepEqual(forwards!.rows, backwards!.rows);
      const expected = [...latest].filter(([, row]) => !deleted.has(row)).map(([write]) => write);
      assert.deepEqual(values(forwards!).flat().sort(), expected.sort());
    }),
    { numRuns: 2000 },
  );
});

test('a row conflict favours the replica with more writes, and the next write resolves it', () => {
  const here = emptyTable();
  set(here, 'first');
  const there = copy(here);
  set(here, 'here');
  for (const write of ['there', 'there again']) set(there, write);
  const stale = copy(here);
  mergeTable(here, there);
  assert.deepEqual(values(here), [['there again', 'here']]);
  set(here, 'resolved');
  mergeTable(here, stale);
  assert.deepEqual(values(here), [['resolved']]);
});

test('a merge keeps both conflicting rows, and a later write must choose between them', () => {
  const [here, there] = [emptyTable(), emptyTable()];
  set(here, 'here');
  set(there, 'there');
  mergeTable(here, there);
  const refusal = set(here, 'which?');
  assert.ok(refusal.type === 'error');
  for (const { id } of here.rows.get('k')!) assert.ok(refusal.message.includes(id));
  assert.equal(set(here, 'second key', '', 'b').type, 'ok');
  assert.partialDeepStrictEqual(set(here, 'third key', '', 'c'), { code: 'LIMIT_EXCEEDED' });
});

const a = nodeId('a');

function founded(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

function setAll(cell: TestCell, on: boolean, reason = ''): void {
  cell.now += 1000;
  cell.apply({ type: 'queuePause', on, reason });
  cell.apply({ type: 'nodeDrain', node: a, on });
  cell.apply({ type: 'runPause', run: [...cell.state.runs.keys()][0]!, on, reason });
}

function flags({ state }: TestCell): boolean[] {
  const [run] = state.runs.values();
  return [state.queuePaused !== null, state.drained.has(a), run!.phase === 'paused'];
}

/** The original cell and its successor, which parted while everything was paused. */
function pausedSides(): [TestCell, TestCell] {
  const first = founded();
  first.submit([module('x')]);
  setAll(first, true, 'before');
  const second = copyOf(first);
  goOn(second, ['a'], { agreed: first.index });
  return [first, copyOf(second)];
}

test('a resumed queue stays resumed after a merge unless the other cell was paused again', () => {
  for (const isReversed of [false, true])
    for (const isPausedAgain of [false, true]) {
      const [resumed, other] = pausedSides();
      setAll(resumed, false);
      if (isPausedAgain) setAll(other, true, 'again');
      const [source, target] = isReversed ? [other, resumed] : [resumed, other];
      handOver(source.state, target);
      assert.deepEqual(flags(target), [isPausedAgain, isPausedAgain, isPausedAgain]);
      assert.equal(target.state.queuePaused?.reason, isPausedAgain ? 'before' : undefined);
      isWhole(target);
    }
});

test('a merge source closes and rejects writes only after its table rows reach the target', () => {
  const senior = cellId('ffff');
  const cell = founded();
  cell.apply({ type: 'nodeDrain', node: a, on: true });
  assert.equal(cell.refusal({ type: 'close', senior }), 'REQUEST_INVALID');
  cell.apply({ type: 'move', senior });
  const upTo = cell.index;
  cell.apply({ type: 'nodeDrain', node: a, on: false });
  assert.equal(cell.refusal({ type: 'close', senior, upTo }), 'REQUEST_INVALID');
  assert.equal(cell.refusal({ type: 'close', senior, upTo: cell.index }), '');

  const empty = founded();
  assert.equal(empty.refusal({ type: 'close', senior }), '');
  assert.equal(empty.refusal({ type: 'queuePause', on: true, reason: '' }), 'CELL_CLOSED');
});

test('rejects writes with an unknown table, an invalid key or an invalid value', () => {
  const cell = founded();
  const good = { type: 'put', table: 'pauses', key: 'queue', row: '', value: '["why"]' } as const;
  const long = JSON.stringify(['x'.repeat(241)]);
  const values = ['{', '[]', '[1]', '["a","b"]', long].map((value) => ({ value }));
  for (const change of [{ table: 'constructor' }, { key: 'other' }, { row: 'none' }, ...values])
    assert.equal(cell.refusal({ ...good, ...change }), 'REQUEST_INVALID', JSON.stringify(change));
  assert.equal(cell.state.established, false);
  assert.equal(cell.refusal(good), '');
  assert.equal(cell.state.queuePaused?.reason, 'why');
});

test('a duplicate pause request is ignored after resuming, even after a merge', () => {
  const [first, second] = pausedSides();
  const pause = { type: 'queuePause', on: true, reason: '', write: 'w' } as const;
  first.apply(pause);
  first.apply({ type: 'queuePause', on: false, reason: '' });
  handOver(first.state, second);
  for (const cell of [first, copyOf(first), second]) {
    assert.deepEqual(cell.apply(pause), { type: 'ok' });
    assert.equal(cell.state.queuePaused, null);
  }
});

test('the number of stored write IDs and tombstones is bounded', () => {
  const cell = founded();
  const { tombstones } = cell.state.tables.drains;
  for (let at = 0; at < TOMBSTONES_MAX - 10; at++) tombstones.add(String(at));
  for (let at = 0; at < WRITES_MAX + 10; at++)
    cell.apply({ type: 'nodeDrain', node: a, on: at % 2 === 0, write: `w${at}` });
  assert.deepEqual([cell.state.writes.size, tombstones.size], [WRITES_MAX, TOMBSTONES_MAX]);
});
