/** Transfers share a host's uplink by urgency, and measure it. Times are simulated. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { SimNode } from '../../../../sim/sim-node.ts';
import {
  BACKGROUND_YIELD_MS_MAX,
  FETCHES_MAX,
  HAND_OVER_NOW_MS,
  RESPONSE_STARVED_MS,
} from '../../../../src/runtime/blobs/limits.ts';
import type { Urgency } from '../../../../src/runtime/blobs/transfer/urgency.ts';
import { file, Lab, MIB, type File } from '../blob-lab.ts';

/** A sender with an uplink of 1 MiB/s, and two receivers. */
class LinkLab extends Lab {
  readonly sender = this.cluster.nodes[0]!;
  readonly one = this.cluster.nodes[1]!;
  readonly other = this.cluster.nodes[2]!;
  #files = 0;

  constructor(oneMibPerSecond = Infinity) {
    super('uplink', 3);
    const { network } = this.cluster;
    network.host(this.sender.id).uplink.bytesPerMs = MIB / 1000;
    network.host(this.one.id).downlink.bytesPerMs = (oneMibPerSecond * MIB) / 1000;
    for (const node of [this.one, this.other]) this.secondsUntil(node, this.request(node, 1));
  }

  override form(): ReturnType<Lab['form']> {
    for (const node of this.cluster.nodes) node.compresses = false;
    return super.form();
  }

  request(node: SimNode, mib: number, urgency: Urgency = 'waited'): File {
    const made = file(mib * MIB - ++this.#files);
    this.put(this.sender, made);
    this.fetch(node, made.cid, { urgency });
    return made;
  }

  secondsUntil(node: SimNode, { cid }: File): number {
    const { kernel } = this.cluster;
    const since = kernel.now;
    this.until('the file', () => node.blobs.whole.has(cid), 120_000, 20);
    return (kernel.now - since) / 1000;
  }
}

function assertBetween(value: number, min: number, max: number): void {
  assert.ok(value >= min && value <= max, `${value} is not between ${min} and ${max}`);
}

test('both ends measure a transfer, and other nodes learn the results [full]', () => {
  const lab = new LinkLab();
  lab.run(40_000);
  const beaconOf = ({ id }: SimNode) => lab.other.runtime!.beacons.node(id)!.beacon;
  assertBetween(beaconOf(lab.sender).link!.sendBytesPerSecond / MIB, 0.85, 1.1);
  assertBetween(beaconOf(lab.one).receiveBytesPerSecond / MIB, 0.85, 1.1);
  assertBetween(beaconOf(lab.one).link!.roundTripMs, 0.1, 50);
});

for (const receiver of ['one', 'other'] as const)
  test(`a copy for ${receiver === 'one' ? 'the same' : 'another'} node yields to an input`, () => {
    const lab = new LinkLab();
    const copy = lab.request(lab[receiver], 4, 'background');
    assertBetween(lab.secondsUntil(lab.one, lab.request(lab.one, 4)), 4, 6);
    lab.secondsUntil(lab[receiver], copy);
  });

test('a copy goes first once somebody waits for it [full]', () => {
  const lab = new LinkLab();
  lab.request(lab.one, 4, 'ahead');
  const copy = lab.request(lab.other, 3, 'background');
  lab.run(200);
  lab.fetch(lab.other, copy.cid);
  assertBetween(lab.secondsUntil(lab.other, copy), 2.5, 5);
});

test('a slow receiver does not hold up a copy for a fast one [full]', () => {
  const lab = new LinkLab(0.15);
  lab.request(lab.one, 4);
  assertBetween(lab.secondsUntil(lab.other, lab.request(lab.other, 3, 'background')), 3, 4);
});

test('a copy yields for a bounded time, and is sent only once [full]', () => {
  const lab = new LinkLab();
  const input = lab.request(lab.one, 60);
  const boundSeconds = BACKGROUND_YIELD_MS_MAX / 1000;
  assertBetween(
    lab.secondsUntil(lab.other, lab.request(lab.other, 10, 'background')),
    boundSeconds,
    boundSeconds + 20,
  );
  lab.secondsUntil(lab.one, input);
  assertBetween(lab.sent(lab.sender) / MIB, 71.9, 72.1);
});

test('inputs that are fetched ahead leave room for one that is waited for [full]', () => {
  const lab = new LinkLab();
  lab.request(lab.one, 12);
  lab.run(500);
  for (let i = 0; i < FETCHES_MAX + 8; i++) lab.request(lab.one, 1 / 16, 'ahead');
  lab.run(2000);
  assertBetween(lab.secondsUntil(lab.one, lab.request(lab.one, 1 / 16)), 0, 4);
});

test('a backlog of copies on a slow link does not hold up an input [full]', () => {
  const lab = new LinkLab(0.15);
  for (let i = 0; i < 24; i++) lab.request(lab.one, 1 / 2, 'background');
  lab.run(RESPONSE_STARVED_MS + 2000);
  assertBetween(lab.secondsUntil(lab.one, lab.request(lab.one, 1 / 16)), 0, 10);
});

test('the copies of a leaving node do not yield [full]', () => {
  const lab = new LinkLab();
  lab.request(lab.one, 12);
  lab.run(500);
  const checkpoint = lab.request(lab.one, 1, 'background');
  lab.run(200);
  lab.sender.runtime!.blobs.stopYielding();
  assertBetween(lab.secondsUntil(lab.one, checkpoint), 1, HAND_OVER_NOW_MS / 1000);
});
