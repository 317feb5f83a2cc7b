/**
 * Goal: a merge chunk of any valid size is appended at the pace of commits, and a blocked merge
 * logs its reason once.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { MERGE_CHUNK_BYTES_MAX } from '../../../src/core/cell/spec/limits.ts';
import type { Command, Reply } from '../../../src/core/cell/spec/types.ts';
import { cellId, nodeId } from '../../../src/core/lib/ids.ts';
import { RUN_BYTES_MAX } from '../../../src/protocol/limits.ts';
import type { CellSighting, ClientRequest } from '../../../src/protocol/messages.ts';
import { PartQueue } from '../../../src/runtime/client/part-queue.ts';
import { RequestIntake } from '../../../src/runtime/client/request-intake.ts';
import { MergeAttempts } from '../../../src/runtime/cluster/merge-attempts.ts';
import { SLICE_BYTES } from '../../../src/runtime/paced-sender.ts';
import { cellName } from '../../core/cell/support/cells.ts';
import { FakeContext } from '../fake-context.ts';

const source = cellId('ffeeddccbbaa99887766554433221100');
const sender = nodeId('sender');
const adopt: ClientRequest = { type: 'adopt', cell: source, key: '7' };
const target: CellSighting = {
  id: cellName,
  createdAt: 0,
  established: true,
  term: 1,
  leader: sender,
  leaderAddresses: [],
};

test('merge data is appended to the log in batches, with the final part in its own batch', () => {
  const pending: { name: string; done: (reply: Reply | undefined) => void }[] = [];
  const leader = {
    command: ([command]: readonly Command[], done: (reply: Reply | undefined) => void): void => {
      assert.equal(command?.type, 'adopt');
      pending.push({ name: `${command.key}${command.part}`, done });
    },
  };
  const queue = new PartQueue();
  const replies: unknown[] = [];
  for (const key of ['a', 'b']) {
    const parts = Array.from({ length: 10 }, (_, part): Command => ({
      type: 'adopt',
      now: 0,
      cell: source,
      key,
      part,
      parts: 10,
      bytes: Uint8Array.of(1),
    }));
    queue.append(leader, parts, (reply) => replies.push(reply));
  }
  const commit = (reply: Reply | undefined): string => {
    const round = pending.splice(0);
    for (const { done } of round) done(reply);
    return round.map(({ name }) => name).join(' ');
  };
  const ok: Reply = { type: 'ok' };
  assert.deepEqual(
    [commit(ok), commit(ok), commit(ok), commit(undefined), commit(ok)],
    ['a0 a1 a2 a3 a4 a5 a6 a7', 'a8', 'a9', 'b0 b1 b2 b3 b4 b5 b6 b7', ''],
  );
  assert.deepEqual(replies, [ok, undefined]);
});

test('rejects an invalid multipart merge request as soon as its first part arrives', () => {
  const { context } = new FakeContext();
  const intake = new RequestIntake(context);
  const first = (request: ClientRequest, size: number, isLeader = true): unknown => {
    const parts = Math.ceil(size / SLICE_BYTES);
    const bytes = new Uint8Array(SLICE_BYTES);
    const taken = intake.add(
      sender,
      { type: 'forward', id: 1, cell: cellName, request, part: 0, parts, bytes },
      isLeader,
    );
    return taken instanceof Uint8Array || taken?.type !== 'error' ? taken : taken.code;
  };
  assert.equal(first(adopt, MERGE_CHUNK_BYTES_MAX), undefined);
  assert.equal(first(adopt, 2 * MERGE_CHUNK_BYTES_MAX), 'REQUEST_TOO_LARGE');
  assert.equal(first(adopt, RUN_BYTES_MAX, false), null, 'this node does not lead');
  assert.deepEqual(context.merges.list(), []);
});

test('an incomplete multipart request expires after two minutes', () => {
  const fake = new FakeContext();
  const intake = new RequestIntake(fake.context);
  const add = (part: number): unknown =>
    intake.add(
      sender,
      {
        type: 'forward',
        id: 1,
        cell: cellName,
        request: adopt,
        part,
        parts: 2,
        bytes: Uint8Array.of(part),
      },
      true,
    );
  add(0);
  fake.pass(60_000);
  assert.deepEqual(add(1), Uint8Array.of(0, 1));
  add(0);
  fake.pass(120_000);
  assert.equal(add(1), null);
});

test('retries a rejected merge with backoff, and logs the rejection only once', () => {
  const fake = new FakeContext();
  const attempts = new MergeAttempts(fake.context);
  const tried: number[] = [];
  for (let second = 0; second < 100; second += 1) {
    if (attempts.isDue(source, target)) {
      tried.push(second);
      attempts.failed('run 1234', 10, { type: 'error', code: 'LIMIT_EXCEEDED', message: 'full' });
    }
    fake.pass(1000);
    assert.equal(
      fake.context.merges.list()[0]?.detail,
      'run 1234 is refused (LIMIT_EXCEEDED): full',
    );
  }
  assert.deepEqual(tried, [0, 5, 15, 35, 75]);
  assert.deepEqual(
    fake.notes.map(({ event }) => event),
    ['merge-blocked'],
  );
  const elected = { ...target, term: 2 };
  attempts.isDue(source, elected);
  fake.pass(5000);
  assert.ok(attempts.isDue(source, elected), 'a new leader may answer differently');
  fake.pass(15_000);
  assert.deepEqual(fake.context.merges.list(), [], 'the merge target is out of sight');
});

test('a merge is reported as stalled until it makes progress', () => {
  const fake = new FakeContext();
  const attempts = new MergeAttempts(fake.context);
  attempts.isDue(source, target);
  const obstacles = [900, 800, 800, 800, 700].map((bytesLeft) => {
    fake.pass(6000);
    attempts.watch(bytesLeft);
    return fake.context.merges.list()[0]?.obstacle;
  });
  assert.deepEqual(obstacles, ['', '', '', 'waiting', '']);
});
