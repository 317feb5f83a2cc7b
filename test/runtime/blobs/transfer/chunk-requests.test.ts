/**
 * Goal: a request times out when its holder is silent, but not while it waits behind the holder's
 * other responses.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId, type Cid } from '../../../../src/core/lib/ids.ts';
import { BLOB_CHUNK_BYTES } from '../../../../src/protocol/limits.ts';
import { ChunkRequests } from '../../../../src/runtime/blobs/transfer/chunk-requests.ts';
import { RESPONSE_STALL_MS, RESPONSE_WAIT_MS_MAX } from '../../../../src/runtime/blobs/limits.ts';
import { FakeContext } from '../../fake-context.ts';

const holder = nodeId('holder');
const cid = 'x' as Cid;

class Fixture {
  readonly fake = new FakeContext();
  readonly ids: number[] = [];
  readonly ends: string[] = [];
  /** Each function completes a hash that is running on another thread. */
  readonly hashes: (() => void)[] = [];
  readonly asks = new ChunkRequests(
    this.fake.context,
    {
      hasher: () => ({ update: () => undefined, digest: () => new Uint8Array(32) }),
      digest: (_bytes, done) => this.hashes.push(() => done(new Uint8Array(32))),
    },
    (_to, message) => {
      if (message.type === 'want') this.ids.push(message.id);
      return true;
    },
  );

  ask(name: string, bytesMax = 100): void {
    this.asks.ask({
      cid,
      node: holder,
      chunk: 0,
      bytesMax,
      done: (answer) => this.ends.push(`${name} ${typeof answer === 'string' ? answer : 'came'}`),
    });
  }

  piece(index: number, offset: number, length: number, total = 100): void {
    this.asks.piece(holder, {
      type: 'piece',
      id: this.ids[index]!,
      offset,
      total,
      bytes: new Uint8Array(length),
      rawBytes: null,
    });
  }

  pass(ms: number): void {
    this.fake.pass(ms);
    this.asks.tick();
  }
}

test('a chunk request does not time out while it is queued behind another response', () => {
  const one = new Fixture();
  one.ask('first');
  one.ask('second');
  for (let at = 0; at < 4; at++) {
    one.piece(0, at, 1);
    one.pass(RESPONSE_STALL_MS - 1);
  }
  assert.deepEqual(one.ends, []);
  one.pass(1);
  assert.deepEqual(one.ends, ['first stalled', 'second stalled']);
});

test('a lost chunk request times out even while the source node is sending other chunks', () => {
  const one = new Fixture();
  one.ask('first');
  one.ask('lost');
  for (let at = 0; at * 1000 <= RESPONSE_WAIT_MS_MAX; at++) {
    one.piece(0, at, 1);
    one.pass(1000);
  }
  assert.deepEqual(one.ends, ['lost stalled']);
});

test('rejects a chunk response that is too long or makes no progress', () => {
  const one = new Fixture();
  one.ask('long');
  one.piece(0, 0, 50, 101);
  one.ask('empty');
  one.piece(1, 0, 0);
  one.ask('right', 0);
  one.piece(2, 0, 0, 0);
  assert.deepEqual(one.ends, ['long invalid', 'empty invalid', 'right came']);
});

test('fetching a large file does not change the preferred source for small files', () => {
  const one = new Fixture();
  one.ask('small');
  one.piece(0, 0, 100);
  assert.equal(one.asks.giver, holder);
  const other = nodeId('other');
  one.asks.ask({
    cid,
    node: other,
    chunk: 0,
    bytesMax: BLOB_CHUNK_BYTES,
    done: () => one.ends.push('large'),
  });
  one.asks.piece(other, {
    type: 'piece',
    id: one.ids[1]!,
    offset: 0,
    total: 1,
    bytes: new Uint8Array(1),
    rawBytes: null,
  });
  assert.deepEqual(one.ends, ['small came', 'large']);
  assert.equal(one.asks.giver, holder);
});

test('large responses are hashed two at a time, and each request ends only once', () => {
  const one = new Fixture();
  for (const [index, name] of ['first', 'second', 'third'].entries()) {
    one.ask(name, BLOB_CHUNK_BYTES);
    one.piece(index, 0, BLOB_CHUNK_BYTES, BLOB_CHUNK_BYTES);
  }
  assert.deepEqual([one.hashes.length, one.ends.length], [2, 0]);
  one.hashes.shift()!();
  assert.equal(one.hashes.length, 2);
  one.asks.peerDown(holder);
  for (const complete of one.hashes) complete();
  assert.deepEqual(one.ends, ['first came', 'second down', 'third down']);
});

test('a complete response does not time out while its hash waits for a thread', () => {
  const one = new Fixture();
  one.ask('large', BLOB_CHUNK_BYTES);
  one.piece(0, 0, BLOB_CHUNK_BYTES, BLOB_CHUNK_BYTES);
  one.pass(RESPONSE_WAIT_MS_MAX);
  one.hashes.shift()!();
  assert.deepEqual(one.ends, ['large came']);
});
