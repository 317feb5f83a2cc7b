import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import {
  RECENT_KEYS_KEPT,
  REQUEST_KEYS_KEPT,
  REQUEST_KEYS_MAX,
} from '../../../../src/core/cell/spec/limits.ts';
import { rememberForeignKeys } from '../../../../src/core/cell/state/requests/requests.ts';
import { childJobKey } from '../../../../src/core/lib/child-job-key.ts';
import { uuidV7 } from '../../../../src/core/lib/uuid-v7.ts';
import { Schedules } from '../../../features/triggers/runtime/schedules.ts';
import { cellName, module, spec, start, TestCell } from '../support/cells.ts';
import { copyOf } from '../support/halves.ts';

const generated = (at: number): string => uuidV7(at, new Uint8Array(10));
const own = (at: number): string => `order-${at}`;

function newCell(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

/** Adds the keys of removed runs, one for each millisecond, as a merge does. */
function addKeys(cell: TestCell, count: number, keyAt: (at: number) => string): string[] {
  const times = Array.from({ length: count }, () => ++cell.now);
  const requests = times.map((at) => ({
    cell: cellName,
    number: 1,
    isKept: false,
    at,
    key: keyAt(at),
  }));
  rememberForeignKeys(cell.state, requests, 0);
  return requests.map(({ key }) => key);
}

test("users' keys and those of live runs outlast any number of generated keys", () => {
  const cell = newCell();
  cell.submit([module('a')], generated(start));
  const kept = [generated(start), ...addKeys(cell, 8000, own)];
  const [oldest] = addKeys(cell, REQUEST_KEYS_MAX, generated);
  assert.equal(cell.state.requests.size, REQUEST_KEYS_KEPT);
  assert.ok(kept.every((key) => cell.state.requests.has(key)));
  assert.equal(
    cell.refusal({ type: 'submit', requestKey: oldest!, spec: spec([module('a')]) }),
    'KEY_EXPIRED',
  );
});

test("recent generated keys stay, however many users' keys there are", () => {
  const cell = newCell();
  const [oldest] = addKeys(cell, REQUEST_KEYS_MAX, own);
  const recent = addKeys(cell, RECENT_KEYS_KEPT, generated);
  assert.ok(recent.every((key) => cell.state.requests.has(key)));
  assert.deepEqual([cell.state.requests.has(oldest!), cell.state.requestHorizon], [false, 0]);
});

test("a trigger's generated keys go first too, also on a restored member", () => {
  const clock = new Schedules('2026-05-01T00:00', newCell());
  clock.put({});
  const keys = [own(1), generated(clock.wall), childJobKey('a'.repeat(64), 0)].map((key) => {
    const reply = clock.fire(key, { kind: 'manual' });
    assert.ok(reply.type === 'run');
    clock.cell.apply({ type: 'cancel', run: reply.run, reason: '' });
    return clock.cell.state.runs.get(reply.run)!.requestKey;
  });
  for (const cell of [clock.cell, copyOf(clock.cell)]) {
    cell.now = cell.state.now;
    addKeys(cell, REQUEST_KEYS_MAX, generated);
    assert.deepEqual(
      keys.map((key) => cell.state.requests.has(key)),
      [true, false, false],
    );
  }
});
