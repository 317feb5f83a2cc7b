/**
 * Tests storing copies for other nodes, when a second request for the same blob is more urgent or
 * needs verification.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import test from 'node:test';
import { nodeId, type Cid } from '../../../src/core/lib/ids.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { decodeBlob } from '../../../src/protocol/blobs/blob-codec.ts';
import type { FetchDone } from '../../../src/runtime/blobs/transfer/fetch-queue.ts';
import type { FetchOptions } from '../../../src/runtime/blobs/local-blobs.ts';
import { encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import { CopyReceiver } from '../../../src/runtime/blobs/copy-receiver.ts';
import {
  COPY_REPLY_HOLD_MS,
  RECENT_MS,
  FETCHES_QUEUED_AT_ONCE,
} from '../../../src/runtime/blobs/limits.ts';
import { FakeContext } from '../fake-context.ts';

const cid = cidOf('raw', new Uint8Array(32));
const [leader, worker] = [nodeId('leader'), nodeId('worker')];

class Bench {
  readonly fake = new FakeContext();
  readonly fetched: {
    readonly cid: Cid;
    readonly done: FetchDone;
    readonly options: FetchOptions;
  }[] = [];
  readonly verified: Cid[] = [];
  isHere = false;
  list: Cid[] = [];
  /** The number of cancelled fetches. */
  taken = 0;
  readonly keeper: CopyReceiver;

  constructor() {
    for (const node of [leader, worker]) this.fake.connected.add(node);
    this.keeper = new CopyReceiver(this.fake.context, {
      verifiedBytes: 0,
      receivedBytes: 0,
      fetch: (of, done, options) => (
        this.fetched.push({ cid: of, done, options: options! }),
        () => void this.taken++
      ),
      get: (of) => (this.isHere ? { cid: of, size: 1, usedAt: 0, pinned: false } : undefined),
      progress: () => undefined,
      readWhole: (_of, done) =>
        done(
          undefined,
          encodeTree(
            this.list.map((of, i) => ({ path: String(i), cid: of, size: 1, executable: false })),
          ),
        ),
      verify: (of, done) => {
        this.verified.push(of);
        done(true);
      },
    });
  }

  answers(): string[] {
    return this.fake.sent.splice(0).map(({ to, bytes }) => {
      const message = decodeBlob(bytes);
      return message.type === 'kept'
        ? `${to} ${message.state}${message.tree ? ', list' : ''}${message.check ? ', read' : ''}`
        : message.type;
    });
  }
}

const keep = { type: 'keep', cid, tree: false, check: false, urgent: false, holders: [] } as const;

test('background replication of a file is prioritised once a caller waits for it', () => {
  const bench = new Bench();
  bench.keeper.receive(leader, keep);
  bench.keeper.receive(worker, { ...keep, urgent: true, holders: [worker] });
  assert.deepEqual(bench.answers(), [`${worker} coming`]);
  assert.deepEqual(
    bench.fetched.map(({ options }) => [options.urgency, options.holders]),
    [
      ['background', []],
      ['waited', [worker]],
    ],
  );
  bench.keeper.receive(worker, { ...keep, urgent: true, holders: [worker] });
  assert.equal(bench.fetched.length, 2);
  for (const { done } of bench.fetched) done(undefined, 1);
  assert.deepEqual(bench.answers(), [`${worker} coming`, `${leader} whole`, `${worker} whole`]);
});

test('a replication request waits for verification only if verification was requested', () => {
  const bench = new Bench();
  bench.isHere = true;
  bench.keeper.receive(leader, keep);
  bench.keeper.receive(leader, { ...keep, check: true });
  const [plain, read] = bench.fetched.splice(0);
  assert.deepEqual([bench.answers(), bench.verified], [[], [cid]]);
  plain!.done(undefined, 1);
  assert.deepEqual(bench.answers(), [`${leader} whole`]);
  read!.done(undefined, 1);
  assert.deepEqual(bench.answers(), [`${leader} whole, read`]);
});

test('replication of a file list is confirmed only after all its files arrive', () => {
  const bench = new Bench();
  const file = cidOf('raw', new Uint8Array(32).fill(1));
  bench.list = [file];
  bench.keeper.receive(leader, keep);
  bench.keeper.receive(worker, { ...keep, tree: true });
  for (const { done } of bench.fetched.splice(0)) done(undefined, 1);
  assert.deepEqual(bench.answers(), [`${leader} whole`]);
  assert.deepEqual(
    bench.fetched.map((one) => [one.cid, one.options.durable]),
    [
      [cid, true],
      [file, true],
    ],
  );
  bench.fetched[0]!.done(undefined, 1);
  assert.deepEqual(bench.answers(), []);
  bench.fetched[1]!.done(undefined, 1);
  assert.deepEqual(bench.answers(), [`${worker} whole, list`]);
});

test('prioritising a long file list does not increase the number of concurrent downloads', () => {
  const bench = new Bench();
  bench.list = Array.from({ length: 3 * FETCHES_QUEUED_AT_ONCE }, (_, i) =>
    cidOf('raw', createHash('sha256').update(String(i)).digest()),
  );
  bench.keeper.receive(leader, { ...keep, tree: true });
  bench.fetched.shift()!.done(undefined, 1);
  bench.fake.pass(10);
  bench.fetched.shift()!.done(undefined, 1);
  const slow = bench.fetched.splice(0);
  bench.keeper.receive(worker, { ...keep, tree: true, urgent: true, holders: [worker] });
  assert.equal(bench.taken, slow.length);
  let hurried = 0;
  for (let some = bench.fetched.splice(0); some.length > 0; some = bench.fetched.splice(0)) {
    assert.ok(some.length <= FETCHES_QUEUED_AT_ONCE);
    for (const { done, options } of some) {
      assert.deepEqual([options.urgency, options.holders], ['waited', [worker]]);
      done(undefined, 1);
      hurried++;
    }
  }
  assert.equal(hurried, bench.list.length);
  assert.deepEqual(bench.answers().slice(-2), [`${leader} whole, list`, `${worker} whole, list`]);
});

test('a new replica is protected from eviction until it can be recorded in the log', () => {
  const bench = new Bench();
  const unrecorded = (): readonly unknown[] => [...bench.keeper.unrecorded()];
  bench.keeper.receive(leader, keep);
  assert.deepEqual(unrecorded(), [{ cid, tree: false }]);
  bench.fake.pass(2 * RECENT_MS);
  assert.deepEqual(unrecorded(), [{ cid, tree: false }]);
  bench.fetched.shift()!.done(undefined, 1);
  bench.fake.pass(RECENT_MS / 2);
  assert.deepEqual(unrecorded(), [{ cid, tree: false, copyAgeMs: RECENT_MS / 2 }]);
  bench.fake.pass(RECENT_MS);
  assert.deepEqual(unrecorded(), []);
  bench.keeper.receive(leader, keep);
  bench.fetched.shift()!.done(new Error('nobody has it'), 0);
  assert.deepEqual(unrecorded(), []);
});

test('a shortage of file descriptors is not reported as a missing file', () => {
  const bench = new Bench();
  bench.keeper.receive(worker, keep);
  bench.fetched[0]!.done(Object.assign(new Error('too many open files'), { code: 'EMFILE' }), 0);
  assert.deepEqual(bench.answers(), [`${worker} full`]);
});

test("a result's blobs are synced together, and a slow one delays the others' replies only briefly", () => {
  const bench = new Bench();
  const file = cidOf('raw', new Uint8Array(32).fill(1));
  const details = cidOf('raw', new Uint8Array(32).fill(2));
  const syncing = (): Cid[] =>
    bench.fetched.filter(({ options }) => options.durable).map((one) => one.cid);
  bench.list = [file];
  bench.keeper.receiveResult(
    worker,
    [
      { cid: details, tree: false },
      { cid, tree: true },
    ],
    [],
  );
  assert.deepEqual(syncing(), []);
  bench.fetched.shift()!.done(undefined, 1);
  assert.deepEqual(syncing(), [cid, file, details]);
  bench.fetched.pop()!.done(undefined, 1);
  assert.deepEqual(bench.answers(), []);
  bench.fake.pass(COPY_REPLY_HOLD_MS);
  assert.deepEqual(bench.answers(), [`${worker} whole`]);
  for (const { done } of bench.fetched) done(undefined, 1);
  assert.deepEqual(bench.answers(), [`${worker} whole, list`]);
});

test('results that share a file list are all confirmed', () => {
  const bench = new Bench();
  const details = cidOf('raw', new Uint8Array(32).fill(2));
  const list = { cid, tree: true };
  bench.keeper.receiveResult(worker, [list], []);
  bench.keeper.receiveResult(worker, [list, { cid: details, tree: false }], []);
  for (const { done } of bench.fetched) done(undefined, 1);
  const listReply = `${worker} whole, list`;
  assert.deepEqual(bench.answers(), [listReply, `${worker} whole`, listReply]);
});
