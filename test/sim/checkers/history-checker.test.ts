/** Shows the history checker a segment with too few copies (S135). */
import assert from 'node:assert/strict';
import test from 'node:test';
import { HistoryChecker } from '../../../sim/checkers/files/history.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { fileOf } from '../../runtime/blobs/blob-lab.ts';
import { CELL, config, entry, FakeNode, Reports } from './fakes.ts';

const { cid, bytes } = fileOf(new TextEncoder().encode('{"runId":"r1"}\n'));

/** Records a segment in a cell of these voters. The first `copies` of them have stored it. */
function record(voters: readonly string[], copies: number, isLastLost = false): Reports {
  const reports = new Reports();
  const checker = new HistoryChecker(reports.report, () => false);
  const nodes = voters.map((name) => new FakeNode(name));
  for (const { blobs } of nodes.slice(0, copies)) blobs.put(cid, bytes);
  if (isLastLost) nodes[copies - 1]!.blobs.lose(cid);
  const command = { type: 'archive', added: [{ cid }] } as unknown as Command;
  const applied = { cell: CELL, entry: entry(2, 1), reply: { type: 'ok' }, events: [] } as const;
  for (const node of nodes) {
    node.state.level = LEVEL;
    node.raft.log = [entry(1, 1, 'config', '', config(voters))];
    checker.applied({ ...applied, node, command: undefined, first: false });
  }
  checker.applied({ ...applied, node: nodes[0]!, command, first: true });
  return reports;
}

test('S135: reports a segment that is recorded with too few copies', () => {
  record(['a', 'b', 'c'], 2).none();
  record(['a', 'b', 'c'], 1).only('S135');
  record(['a'], 1).none();
  record(['a'], 0).only('S135');
});

test('S135: excuses a copy that a fault has destroyed, but only if it was needed', () => {
  assert.deepEqual(record(['a', 'b', 'c'], 2, true).excused, ['S135/damaged-copy']);
  assert.deepEqual(record(['a', 'b', 'c'], 3, true).excused, []);
});
