/** Tests when results that wait for replication are sent, and what they contain. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { HOLDERS_MAX, UNABLE_MAX } from '../../../src/core/cell/spec/limits.ts';
import { nodeId, type NodeId } from '../../../src/core/lib/ids.ts';
import type { ResultItem } from '../../../src/core/cell/spec/types.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { decodeWork, encodeWork } from '../../../src/protocol/work-codec.ts';
import { AwaitingCopies } from '../../../src/runtime/worker/awaiting-copies.ts';
import type { CopyOutcome, CopyRequest } from '../../../src/runtime/blobs/copy-requests.ts';
import {
  COMMIT_AGAIN_MS,
  COPY_REPORT_MS,
  COPY_WAIT_MS,
  EMPTY_COPY_TRUSTED_MS,
  READER_COPIES_MAX,
} from '../../../src/runtime/blobs/limits.ts';
import { OutputReaders } from '../../../src/runtime/blobs/output-readers.ts';
import { cellName, succeeded } from '../../core/cell/support/cells.ts';
import { FakeContext } from '../fake-context.ts';

const ORIGIN = 'zip in run r1';

const item: ResultItem = {
  run: 1,
  module: 0,
  generation: 1,
  fence: 7,
  inputsHash: '00112233445566778899aabbccddeeff',
  outcome: {
    ...succeeded(),
    files: {
      o: { kind: 'file', cid: cidOf('raw', new Uint8Array(32)), name: 'o', size: 1, count: 1 },
    },
  },
};

class Bench {
  readonly fake = new FakeContext();
  readonly asked: NodeId[] = [];
  readonly sent: ResultItem[] = [];
  /** How often the `waits` hook was called. */
  waits = 0;
  readonly readers = new OutputReaders();
  /** Answers a request to sync the local files. */
  sync = (done: CopyRequest['done']): void => done('whole');
  readonly awaitingCopies: AwaitingCopies;

  constructor(nodes: number, end: (request: CopyRequest) => CopyOutcome) {
    const others = Array.from({ length: nodes }, (_, at) => nodeId(`n${at}`));
    this.awaitingCopies = new AwaitingCopies(this.fake.context, {
      others: () => others,
      requests: {
        readers: this.readers,
        ask: (request) => {
          const isOwnSync = request.node === 'self' && !request.check;
          if (!isOwnSync) this.asked.push(request.node);
          this.fake.context.defer(() =>
            isOwnSync ? this.sync(request.done) : request.done(end(request)),
          );
          return () => undefined;
        },
      },
      send: (result) => void this.sent.push(result),
      waits: () => void this.waits++,
    });
  }

  /** Returns the last result as the leader would decode it. */
  heard(): ResultItem {
    const message = decodeWork(
      encodeWork({ type: 'results', cell: cellName, id: 1, items: [this.sent.at(-1)!] }, LEVEL),
    );
    assert.ok(message.type === 'results');
    return message.items[0]!;
  }
}

test('a result lists a limited number of nodes with full disks, so that it can still be decoded', () => {
  const bench = new Bench(UNABLE_MAX + 40, () => 'full');
  bench.awaitingCopies.add(item, 2, ORIGIN);
  bench.fake.pass(1000);
  assert.equal(bench.sent.length, 1);
  assert.deepEqual([bench.heard().unable?.length, bench.heard().holders], [UNABLE_MAX, ['self']]);
  assert.equal(bench.asked.length, UNABLE_MAX);
});

test('a resent result always lists the local node and the latest replication target as holders', () => {
  const bench = new Bench(20, () => 'whole');
  bench.awaitingCopies.add(item, 2, ORIGIN);
  for (let round = 0; round < 12; round++) {
    bench.fake.pass(1000);
    assert.equal(bench.sent.length, round + 1);
    const { holders = [] } = bench.heard();
    assert.equal(holders[0], 'self');
    assert.ok(holders.length <= HOLDERS_MAX && holders.at(-1) === bench.asked.at(-1));
    bench.awaitingCopies.again(item.fence, []);
  }
});

test('a worker promptly resends a result to the leader if the replication target is offline', () => {
  const bench = new Bench(0, () => 'silent');
  const gone = nodeId('gone');
  bench.awaitingCopies.add(item, 2, ORIGIN);
  bench.fake.pass(100);
  assert.equal(bench.sent.length, 1, 'nobody else is known here');
  for (const round of [1, 2, 3]) {
    bench.awaitingCopies.again(item.fence, [gone]);
    bench.fake.pass(2 * COMMIT_AGAIN_MS);
    assert.equal(bench.asked.length, round, 'and it is asked anew each time: it may be back');
    assert.equal(bench.sent.length, round + 1);
    assert.equal(bench.heard().unable, undefined, 'it may come back yet');
  }
});

test('a worker eventually reports that an unresponsive node could not store a replica', () => {
  const bench = new Bench(1, () => 'silent');
  bench.awaitingCopies.add(item, 2, ORIGIN);
  for (
    let ms = 0;
    ms <= COPY_WAIT_MS && bench.sent.at(-1)?.unable === undefined;
    ms += COMMIT_AGAIN_MS
  ) {
    const { length } = bench.sent;
    bench.fake.pass(COMMIT_AGAIN_MS);
    if (bench.sent.length > length && bench.sent.at(-1)!.unable === undefined)
      bench.awaitingCopies.again(item.fence, [nodeId('n0')]);
  }
  assert.deepEqual(bench.heard().unable, ['n0']);
  assert.match(
    bench.fake.notes.find(({ event }) => event === 'copy-not-made')!.message,
    /^n0 could not store a copy of the artifacts of zip in run r1;/,
  );
  assert.ok(bench.sent.length <= COPY_WAIT_MS / COMMIT_AGAIN_MS + 1);
});

test('a worker reports only slow artifact transfers to the leader, in a single message', () => {
  const quick = new Bench(1, () => 'whole');
  quick.awaitingCopies.add(item, 2, ORIGIN);
  quick.fake.pass(2 * COPY_REPORT_MS);
  assert.deepEqual([quick.sent.length, quick.waits], [1, 0]);
  const slow = new Bench(1, () => 'whole');
  // No node responds.
  slow.fake.context.defer = () => undefined;
  for (const fence of [7, 8]) slow.awaitingCopies.add({ ...item, fence }, 2, ORIGIN);
  slow.fake.pass(COPY_REPORT_MS - 1);
  assert.equal(slow.waits, 0);
  slow.fake.pass(2 * COPY_REPORT_MS);
  assert.equal(slow.waits, 1);
});

test('an empty directory artifact is not replicated again if a replica was recently confirmed', () => {
  const o = { ...item.outcome.files!['o']!, kind: 'tree', size: 0, count: 0 } as const;
  const empty = { ...item, outcome: { ...item.outcome, files: { o } } };
  const bench = new Bench(1, () => 'whole');
  let fence = 0;
  const requestsFor = (result: ResultItem): number => {
    const before = bench.asked.length;
    bench.awaitingCopies.add({ ...result, fence: ++fence }, 2, ORIGIN);
    bench.fake.pass(1);
    assert.deepEqual([bench.heard().fence, bench.heard().holders], [fence, ['self', 'n0']]);
    return bench.asked.length - before;
  };
  assert.deepEqual([item, empty, empty, item].map(requestsFor), [1, 1, 0, 1]);
  bench.fake.pass(EMPTY_COPY_TRUSTED_MS);
  assert.deepEqual([empty, empty].map(requestsFor), [1, 0]);
});

test('an empty directory artifact is not synced again if its sync was recently confirmed', () => {
  const o = { ...item.outcome.files!['o']!, kind: 'tree', size: 0, count: 0 } as const;
  const empty = { ...item, outcome: { ...item.outcome, files: { o } } };
  const bench = new Bench(1, () => 'whole');
  let fence = 0;
  const syncsFor = (result: ResultItem, end: CopyOutcome = 'whole'): number => {
    let syncs = 0;
    bench.sync = (done) => {
      syncs++;
      done(end);
    };
    bench.awaitingCopies.add({ ...result, fence: ++fence }, 2, ORIGIN);
    bench.fake.pass(1);
    assert.equal(bench.heard().fence, fence);
    return syncs;
  };
  assert.deepEqual([syncsFor(item), syncsFor(empty, 'full'), syncsFor(empty)], [1, 1, 1]);
  assert.deepEqual([syncsFor(empty), syncsFor(item)], [0, 1]);
  bench.fake.pass(EMPTY_COPY_TRUSTED_MS);
  assert.deepEqual([syncsFor(empty), syncsFor(empty)], [1, 0]);
});

test('a result is copied while its local files are synced, and is sent after both', () => {
  const bench = new Bench(1, () => 'whole');
  const syncs: CopyRequest['done'][] = [];
  bench.sync = (done) => void syncs.push(done);
  bench.awaitingCopies.add(item, 2, ORIGIN);
  for (const end of ['silent', 'whole'] as const) {
    bench.fake.pass(100);
    assert.deepEqual([bench.asked, bench.sent], [['n0'], []]);
    syncs.shift()!(end);
  }
  assert.deepEqual(bench.heard().holders, ['self', 'n0']);
});

test('a result fails if its local files cannot be synced or are gone', () => {
  for (const [end, code] of [
    ['full', 'NODE_EXHAUSTED'],
    ['missing', 'OUTPUT_LOST'],
  ] as const) {
    const bench = new Bench(1, () => 'whole');
    bench.sync = (done) => done(end);
    bench.awaitingCopies.add(item, 2, ORIGIN);
    bench.fake.pass(1000);
    assert.deepEqual(
      bench.sent.map(({ outcome }) => [outcome.ok, outcome.error?.code, outcome.files]),
      [[false, code, undefined]],
    );
  }
});

test("for a while, copies go to the node that has requested a run's artifacts", () => {
  const bench = new Bench(5, () => 'whole');
  const copy = (fence: number, run = item.run): NodeId => {
    bench.awaitingCopies.add({ ...item, fence, run }, 2, ORIGIN);
    return bench.asked.at(-1)!;
  };
  const [ofOtherRun, ranked] = [copy(1, 2), copy(2)];
  const reader = ['n0', 'n1', 'n2'].map(nodeId).find((n) => n !== ranked && n !== ofOtherRun)!;
  for (const node of [reader, ranked]) bench.readers.requested(node, item.outcome.files!['o']!.cid);
  assert.equal(copy(3, 2), ofOtherRun);
  for (let i = 0; i < READER_COPIES_MAX; i++) assert.equal(copy(10 + i), reader);
  assert.equal(copy(4), ranked);
});

test('every copy goes to the reader that the run names, from the first one on', () => {
  const bench = new Bench(5, () => 'whole');
  for (let module = 0; module < 2 * READER_COPIES_MAX; module++)
    bench.awaitingCopies.add({ ...item, module, fence: module + 1 }, 2, ORIGIN, 'n3');
  assert.deepEqual(new Set(bench.asked), new Set(['n3']));
});

test('another node gets the copy if the named reader is full, silent, gone or the worker', () => {
  const ends: Readonly<Record<string, CopyOutcome>> = { n0: 'full', n1: 'silent' };
  for (const reader of ['n0', 'n1', 'gone', 'self']) {
    const bench = new Bench(3, ({ node }) => ends[node] ?? 'whole');
    bench.awaitingCopies.add(item, 2, ORIGIN, reader);
    bench.fake.pass(1000);
    assert.deepEqual(bench.heard().holders, ['self', 'n2'], reader);
  }
});
