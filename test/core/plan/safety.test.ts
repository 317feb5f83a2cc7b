/** Tests how fault tolerance is reported to users. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { safetyOf, type ClusterCounts } from '../../../src/core/plan/explain/safety.ts';

function said(seats: Partial<ClusterCounts>): string {
  const { voters = 1, machines = voters } = seats;
  const whole = { voters, alive: voters, standbys: 0, machines, oneCopy: undefined, quorum: true };
  const { losses, safer } = safetyOf({ ...whole, takeoverMs: 15_000, ...seats });
  return `${losses} | ${safer}`;
}

test('reports fault tolerance for clusters of one and two nodes', () => {
  assert.match(said({}), /^single node: if it fails, all work waits .* \| add a second node/);
  const two = { machines: 2, standbys: 1 };
  for (const oneCopy of [false, undefined])
    assert.match(said({ ...two, oneCopy }), /^either node can fail: the other continues alone/);
  assert.match(said({ ...two, oneCopy: true }), /still copying the log/);
  assert.match(said(two), /\| add a third node for immediate failover.* \(`--slots 0` /);
  assert.match(said({ machines: 2, hasNonVoter: true }), /--no-vote/);
});

test('the fault tolerance report shows the takeover delay only if takeover is enabled', () => {
  const two = { machines: 2, standbys: 1 };
  assert.match(said({ ...two, takeoverMs: 30_000 }), /continues alone after 30 s/);
  assert.match(said({ ...two, takeoverMs: undefined }), /^automatic takeover is off/);
  assert.match(said({ quorum: false, takeoverMs: 30_000 }), /if that lasts 30 s/);
  assert.match(said({ quorum: false, takeoverMs: undefined }), /waits for the other nodes/);
});

test('reports fault tolerance for three-node and five-node clusters with offline nodes', () => {
  assert.equal(said({ voters: 3 }), 'any one node can fail | with five nodes, any two can fail');
  assert.equal(said({ voters: 5, standbys: 2 }), 'any two nodes can fail | ');
  assert.match(said({ voters: 3, alive: 2 }), /^1 of 3 voters is offline: no other voter/);
  assert.match(said({ voters: 5, alive: 4 }), /^1 of 5 voters is offline: only one more/);
  assert.match(said({ voters: 5, alive: 3 }), /^2 of 5 voters are offline: no other/);
});

test('a node without a quorum or voter information reports no fault tolerance', () => {
  assert.match(said({ voters: 5, quorum: false }), /^this node cannot reach a quorum.* \| $/);
  assert.match(said({ voters: 0 }), /^this node does not store the log/);
});

test('does not report a node loss as safe while files may have a single replica', () => {
  const safe = { singleCopyFiles: 0, singleCopyBytes: 0, checking: false, outOfSpace: false };
  const single = { ...safe, singleCopyFiles: 1, singleCopyBytes: 2048 };
  const advice = (voters: number, alive: number, files: typeof safe): string => {
    const standbys = voters === 1 ? 1 : 0;
    const machines = alive + standbys;
    return safetyOf({
      voters,
      alive,
      standbys,
      machines,
      oneCopy: false,
      quorum: true,
      takeoverMs: 15_000,
      files,
    }).losses;
  };
  for (const [voters, alive] of [
    [1, 1],
    [3, 3],
    [5, 4],
    [5, 5],
  ] as const) {
    assert.match(advice(voters, alive, safe), /can fail/);
    assert.match(advice(voters, alive, single), /lose data: 1 file \(2 KiB\) has only one copy$/);
    assert.match(advice(voters, alive, { ...safe, checking: true }), /could lose data/);
  }
  assert.match(advice(3, 2, single), /no other voter can fail.*only one copy$/);
  assert.match(advice(5, 5, safe), /artifacts and logs survive one failure at a time/);
});

test('advice for single-replica files depends on whether replication is possible', () => {
  const files = { singleCopyFiles: 1, singleCopyBytes: 2048, checking: false, outOfSpace: false };
  assert.match(said({ voters: 3, files }), /\| Skein copies such files in the background/);
  assert.match(said({ voters: 3, files: { ...files, outOfSpace: true } }), /\| free disk space/);
  assert.doesNotMatch(said({ files }), /Skein copies/);
});
