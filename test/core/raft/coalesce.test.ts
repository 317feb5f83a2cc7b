/**
 * Tests the removal of redundant messages from a frame. The stress test applies it to every frame.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { coalesce } from '../../../src/core/raft/coalesce.ts';
import { APPEND_BYTES_MAX, APPEND_ENTRIES_MAX } from '../../../src/core/raft/limits.ts';
import type { RaftMessage } from '../../../src/core/raft/types.ts';

function append(round: number, entries: number, term = 2): RaftMessage {
  const list = Array.from({ length: entries }, (_, i) => ({
    index: 10 + i,
    term,
    kind: 'command' as const,
    data: new Uint8Array(0),
  }));
  return {
    type: 'append',
    term,
    prevIndex: 9,
    prevTerm: 1,
    entries: list,
    commit: 9,
    sentAt: round,
    round,
  };
}

function reply(round: number, index: number, ok = true): RaftMessage {
  return { type: 'appendReply', term: 2, ok, index, hintTerm: 0, sentAt: round, round };
}

function kept(...messages: RaftMessage[]): number[] {
  return coalesce(messages).map((message) => messages.indexOf(message));
}

test('Raft message batching drops an empty append request if another follows in the same term', () => {
  assert.deepEqual(kept(append(1, 0), append(2, 0), append(3, 1)), [2]);
  assert.deepEqual(kept(append(1, 1), append(2, 0)), [0, 1]);
  assert.deepEqual(kept(append(1, 0, 1), append(2, 0, 2)), [0, 1]);
});

test('Raft message batching drops a superseded acknowledgement but keeps a rejection', () => {
  assert.deepEqual(kept(reply(1, 5), reply(2, 6)), [1]);
  assert.deepEqual(kept(reply(1, 7), reply(2, 6)), [0, 1]);
  assert.deepEqual(kept(reply(1, 5, false), reply(2, 6)), [0, 1]);
  assert.deepEqual(kept(reply(1, 5), reply(2, 6, false)), [0, 1]);
});

/** An Append of `count` entries behind `prevIndex`, which is also its commit and names its round. */
function behind(prevIndex: number, count: number, dataBytes = 0, term = 2): RaftMessage {
  const entries = Array.from({ length: count }, (_, i) => ({
    index: prevIndex + 1 + i,
    term,
    kind: 'command' as const,
    data: new Uint8Array(dataBytes),
  }));
  const [commit, sentAt, round] = [prevIndex, prevIndex, prevIndex];
  const prevTerm = prevIndex === 9 ? 1 : term;
  return { type: 'append', term, prevIndex, prevTerm, entries, commit, sentAt, round };
}

test('consecutive Raft append requests are combined into one', () => {
  assert.deepEqual(coalesce([behind(9, 2), behind(11, 1), behind(12, 0)]), [
    { ...behind(9, 3), commit: 12, sentAt: 12, round: 12 },
  ]);
});

test('Raft append requests are combined only if contiguous, in one term and within the size limit', () => {
  assert.deepEqual(kept(behind(9, 1), behind(11, 1)), [0, 1]);
  assert.deepEqual(kept(behind(9, 2), behind(10, 2)), [0, 1]);
  assert.deepEqual(kept(behind(9, 1), behind(10, 1, 0, 3)), [0, 1]);
  assert.deepEqual(kept(behind(9, 1), reply(1, 5), behind(10, 1)), [0, 1, 2]);
  assert.deepEqual(kept(behind(9, 1), behind(10, APPEND_ENTRIES_MAX)), [0, 1]);
  const thirds = [9, 10, 11].map((prevIndex) =>
    behind(prevIndex, 1, Math.ceil(APPEND_BYTES_MAX / 3)),
  );
  assert.deepEqual(kept(...thirds), [-1, 2]);
});

test('Raft message batching preserves the order of messages that it cannot combine', () => {
  const vote: RaftMessage = { type: 'timeoutNow', term: 2, lastIndex: 1, lastTerm: 1 };
  assert.deepEqual(kept(vote, append(1, 0), vote), [0, 1, 0]);
  assert.deepEqual(kept(), []);
});
