import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  fenceOf,
  sessionOfEntry,
  type Fence,
  type LogIndex,
  type RunNumber,
  type SessionId,
  type Term,
} from '../../../src/core/lib/ids.ts';

test('the compiler rejects mixing different ID types', () => {
  const index: LogIndex = 7;
  // @ts-expect-error an index is no term
  const term: Term = index;
  // @ts-expect-error an index is no run
  const run: RunNumber = index;
  // @ts-expect-error a run is no session
  const session: SessionId = run;
  // @ts-expect-error a session is no fence
  const fence: Fence = sessionOfEntry(index);
  assert.deepEqual([term, run, session, fence], [7, 7, 7, 7]);
});

test('fencing tokens increase within and across log entries', () => {
  const index: LogIndex = 7;
  const rising = [fenceOf(index, 0), fenceOf(index, 4095), fenceOf(index + 1, 0)];
  assert.deepEqual(rising, [28672, 32767, 32768]);
});
