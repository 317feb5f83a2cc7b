/** A fetch searches for holders only while another one could help. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  FETCH_BYTES_MAX,
  FIND_AGAIN_MS,
  RESPONSE_STALL_MS,
} from '../../../../src/runtime/blobs/limits.ts';
import type { Urgency } from '../../../../src/runtime/blobs/transfer/urgency.ts';
import { file, Lab, MIB, type File } from '../blob-lab.ts';

class SearchLab extends Lab {
  readonly holder = this.cluster.nodes[0]!;
  readonly other = this.cluster.nodes[1]!;
  readonly fetcher = this.cluster.nodes[2]!;
  /** The blob of each `find` message that `fetcher` sent. */
  readonly searches: string[] = [];
  /** The blobs that `holder` advertises but never sends. */
  readonly withheld = new Set<string>();

  constructor() {
    super('search', 3);
    const { context } = this.fetcher.runtime!;
    const send = context.sendBlob.bind(context);
    context.sendBlob = (to, message) => {
      if (message.type === 'find') this.searches.push(message.cid);
      const isDropped =
        message.type === 'want' && to === this.holder.id && this.withheld.has(message.cid);
      return isDropped || send(to, message);
    };
  }

  request(one: File, urgency: Urgency): void {
    this.put(this.holder, one);
    this.fetch(this.fetcher, one.cid, { urgency, holders: [this.holder.id] });
    this.run(10);
  }

  stall(one: File, urgency: Urgency): void {
    this.withheld.add(one.cid);
    this.request(one, urgency);
  }

  /** Requests a background blob, which has to wait behind two others. */
  holdBack(one: File): void {
    this.stall(file(1), 'waited');
    this.stall(file(2), 'background');
    this.request(one, 'background');
  }

  untilStored({ cid }: File, withinMs: number): void {
    this.until('the blob', () => this.fetcher.blobs.whole.has(cid), withinMs, 1);
  }
}

const wanted = file(1000);

test('fetches that are in flight or wait in the background send one query each', () => {
  const lab = new SearchLab();
  lab.holdBack(wanted);
  lab.run(2 * FIND_AGAIN_MS);
  assert.equal(lab.arrived(lab.fetcher, wanted.cid), 0);
  assert.equal(lab.searches.length, 3);
});

test('a waiting background fetch continues as soon as it becomes urgent', () => {
  const lab = new SearchLab();
  lab.holdBack(wanted);
  lab.request(wanted, 'waited');
  lab.untilStored(wanted, 50);
});

for (const urgency of ['waited', 'background'] as const)
  test(`a ${urgency} fetch finds another holder after one stalled request [full]`, () => {
    const lab = new SearchLab();
    lab.put(lab.other, wanted);
    lab.stall(wanted, urgency);
    lab.untilStored(wanted, RESPONSE_STALL_MS + 1000);
  });

test('an urgent fetch that waits for memory looks for other holders [full]', () => {
  const lab = new SearchLab();
  for (let i = 0; i < FETCH_BYTES_MAX / (4 * MIB); i++) lab.stall(file(4 * MIB - i), 'waited');
  lab.request(wanted, 'waited');
  lab.run(1000);
  assert.equal(lab.searches.filter((cid) => cid === wanted.cid).length, 2);
});
