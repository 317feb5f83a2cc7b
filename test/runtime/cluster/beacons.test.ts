/** Tests the rate of beacons, which limits the size of a cluster. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId, type CellId } from '../../../src/core/lib/ids.ts';
import { decodeBeacon, encodeBeacon } from '../../../src/protocol/bulk-codec.ts';
import type { CellSighting } from '../../../src/protocol/messages.ts';
import { Beacons } from '../../../src/runtime/cluster/beacons.ts';
import { FakeContext } from '../fake-context.ts';

const cell: CellSighting = {
  id: 'cell' as CellId,
  createdAt: 1,
  established: true,
  term: 0,
  leader: '',
  leaderAddresses: [],
};

class Fixture {
  readonly fake = new FakeContext();
  cell: CellSighting | null = null;
  stopping = false;
  readonly beacons = new Beacons(this.fake.context, {
    self: () => ({
      cell: this.cell,
      stopping: this.stopping,
      seeking: this.cell === null,
      load: 0,
      receiveBytesPerSecond: 0,
      slotsUsed: 0,
      room: undefined,
      troubles: [],
    }),
    confirmed: () => undefined,
    beaconReceived: () => undefined,
  });

  /** @param others The number of nodes that are already known. */
  constructor(others: number) {
    this.beacons.publish();
    const own = decodeBeacon(this.fake.published.pop()!);
    for (let at = 0; at < others; at += 1) {
      const node = nodeId(`node-${at}`);
      this.beacons.receive(node, encodeBeacon({ ...own, node }), 'gossip');
    }
  }

  /** Advances time, and returns the number of beacons published. */
  said(ms: number): number {
    this.fake.pass(ms);
    return this.fake.published.splice(0).length;
  }
}

test('a node announces its cell immediately in a small cluster, and after a delay in a large one', () => {
  const few = new Fixture(100);
  few.cell = cell;
  few.beacons.publishIfChanged();
  assert.equal(few.said(0), 1);

  const many = new Fixture(1000);
  many.cell = cell;
  many.beacons.publishIfChanged();
  many.beacons.publishIfChanged();
  assert.equal(many.said(500), 0);
  assert.equal(many.said(4000), 1);
});

test('leader changes and node departures are announced immediately in a cluster of any size', () => {
  const many = new Fixture(1000);
  many.cell = { ...cell, leader: nodeId('self') };
  many.beacons.publishIfChanged();
  assert.equal(many.said(0), 1);
  many.stopping = true;
  many.beacons.publishIfChanged();
  assert.equal(many.said(0), 1);
});

test('nodes send discovery beacons less often in a 1,000-node cluster', () => {
  const [few, many] = [new Fixture(10), new Fixture(1000)];
  for (const { beacons } of [few, many]) beacons.start();
  assert.equal(few.said(10_000), 1 + 20);
  assert.equal(many.said(10_000), 1 + 2);
});

test('peers that connect at the same time receive the same beacon, and later peers receive a new beacon', () => {
  const { fake, beacons } = new Fixture(0);
  const peers = ['one', 'two', 'three'].map(nodeId);
  for (const peer of peers) fake.connected.add(peer);
  for (const peer of peers.slice(0, 2)) beacons.sendTo(peer);
  fake.pass(1000);
  beacons.sendTo(peers[2]!);
  const sequences = fake
    .takeWork()
    .map(({ message }) =>
      message.type === 'beacon' ? decodeBeacon(message.beacon).sequence : undefined,
    );
  assert.equal(sequences[0], sequences[1]);
  assert.equal(sequences[2], sequences[0]! + 1);
});
