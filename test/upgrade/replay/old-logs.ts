/** Builds the disks of a node of an old release, with today's encoder for the commands. */
import type { Command } from '../../../src/core/cell/spec/types.ts';
import type { Entry } from '../../../src/core/raft/types.ts';
import { encodeCommand } from '../../../src/protocol/command-codec.ts';
import type { NodeContext } from '../../../src/runtime/context.ts';
import { memberId, nodeId } from '../../../src/core/lib/ids.ts';
import assert from 'node:assert/strict';
import { DiskNode, type Image } from '../../runtime/storage/accepted-runs.ts';

/** Returns the disk of a node that has just founded a cell of this level, and was then stopped. */
export function foundedAt(level: number): Image {
  const founder = new DiskNode().start();
  Object.defineProperty(founder.fake.context, 'level' satisfies keyof NodeContext, {
    value: level,
  });
  const { host, fake } = founder;
  // The cell must not get a leader, which would raise its level.
  host.upgradeGate.elected = () => undefined;
  host.found();
  fake.pass(5000);
  return founder.image;
}

/** Lets a follower commit its log and these commands, which `other` sends as its leader. */
export function follow({ host, fake }: DiskNode, ...commands: Command[]): void {
  const replica = host.replica!;
  const { lastIndex, term: lastTerm } = replica.raft;
  const term = lastTerm + 1;
  const entries = commands.map((command, at): Entry => ({
    index: lastIndex + 1 + at,
    term,
    kind: 'command',
    data: encodeCommand(command),
  }));
  const commit = lastIndex + commands.length;
  replica.receive(memberId(nodeId('other'), '1'), {
    type: 'append',
    term,
    prevIndex: lastIndex,
    prevTerm: replica.raft.termAt(lastIndex)!,
    entries,
    commit,
    sentAt: 0,
    round: 0,
  });
  fake.pass(500);
  assert.equal(replica.appliedIndex, commit);
}
