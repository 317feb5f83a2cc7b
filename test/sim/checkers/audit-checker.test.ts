import test from 'node:test';
import { AuditChecker, auditedWriteId } from '../../../sim/checkers/audit.ts';
import { ok, rejected, type Reply } from '../../../src/core/cell/spec/reply.ts';
import { CELL, entry, FakeNode, Reports } from './fakes.ts';

const write = auditedWriteId(1);
const { reply: refused } = rejected('REQUEST_INVALID', 'no');

/** Checks one replica for each pair of a remembered reply and a number of audit entries. */
function check(...replicas: [Reply | undefined, number][]): Reports {
  const reports = new Reports();
  const checker = new AuditChecker(reports.report);
  const command = { type: 'insist', now: 0, write } as const;
  const by = { name: 'ada', address: '', node: '' };
  for (const [reply, entries] of replicas) {
    const node = new FakeNode('a');
    if (reply !== undefined) node.state.writes.set(write, reply);
    for (let at = 0; at < entries; at++) {
      const id = String(at);
      node.state.audit.admin.set(id, { id, at, by, action: '', target: write, isAdmin: true });
    }
    checker.applied({
      node,
      cell: CELL,
      entry: entry(1, 1),
      command,
      reply,
      events: [],
      first: true,
    });
  }
  return reports;
}

test('S180 requires exactly one audit entry for an accepted write', () => {
  check([ok, 1]).none();
  check([ok, 0]).only('S180');
  check([ok, 2]).only('S180');
});

test('S180 allows an entry for a refused write only if another cell accepted it', () => {
  check([refused, 0]).none();
  check([refused, 1]).only('S180');
  check([ok, 1], [refused, 1]).none();
});

test('S180 reports an entry that reaches a replica without its write', () => {
  check([ok, 1], [undefined, 1]).only('S180');
});
