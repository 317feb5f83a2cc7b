/** S37 fires when the last log with an accepted run is given up, and not while another disk has it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { cellId, type RunId } from '../../../src/core/lib/ids.ts';
import { LogRetentionChecker } from '../../../sim/checkers/consensus/log-retention.ts';
import { CELL, entry, FakeNode, FakeWorld, Reports } from './fakes.ts';

function accepted(): { reports: Reports; checker: LogRetentionChecker; a: FakeNode; b: FakeNode } {
  const reports = new Reports();
  const checker = new LogRetentionChecker(reports.report, new FakeWorld());
  const [a, b] = [new FakeNode('a'), new FakeNode('b')];
  const submit = entry(1, 1);
  for (const node of [a, b]) {
    node.disk.entries = [submit];
    checker.applied({
      node,
      cell: CELL,
      entry: submit,
      command: undefined,
      reply: undefined,
      events: [{ type: 'runSubmitted', run: 1, runId: 'r' as RunId, at: 1 }],
      first: node === a,
    });
  }
  return { reports, checker, a, b };
}

test('S37: reports deleting the last copy of an accepted run', () => {
  const { reports, checker, a, b } = accepted();
  checker.dropping(a);
  reports.none();
  checker.dropping(b);
  reports.only('S37');
});

test('S37: a disk without the newest run does not count as a copy of the log', () => {
  const { reports, checker, a, b } = accepted();
  b.disk.entries = [];
  checker.dropping(a);
  reports.only('S37');
});

test("S37: a cloned disk counts as a copy of the original's log, and an empty disk does not", () => {
  const { reports, checker, a, b } = accepted();
  const stranger = new FakeNode('c');
  const other = cellId('d'.repeat(32));
  checker.applied({
    node: stranger,
    cell: other,
    entry: entry(9, 1),
    command: undefined,
    reply: undefined,
    events: [{ type: 'runSubmitted', run: 1, runId: 's' as RunId, at: 1 }],
    first: true,
  });
  checker.diskReplaced(a, undefined);
  checker.dropping(a);
  checker.diskReplaced(stranger, b);
  assert.deepEqual([checker.keeps(stranger, CELL), checker.keeps(stranger, other)], [true, false]);
  checker.dropping(stranger);
  reports.none();
  checker.dropping(b);
  reports.only('S37');
});

test('S37: a worker keeps its previous log for one minute, measured on its local clock', () => {
  for (const [rate, keptMs, isEarly] of [
    [1, 59_000, true],
    [1, 60_000, false],
    [1.25, 47_000, true],
    [1.25, 48_000, false],
  ] as const) {
    const [reports, world, node] = [new Reports(), new FakeWorld(), new FakeNode('a')];
    const checker = new LogRetentionChecker(reports.report, world);
    world.clocks.rateChanged(node.id, rate, world.now());
    checker.settingAside(node);
    world.at += keptMs;
    checker.releasing(node);
    if (isEarly) reports.only('S37');
    else reports.none();
  }
});
