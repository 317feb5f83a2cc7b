/** Goal: a node whose disk is full reads verified blobs from the others. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { SimNode } from '../../../../sim/sim-node.ts';
import { isSkeinError } from '../../../../src/errors.ts';
import { BLOB_CHUNK_BYTES } from '../../../../src/protocol/limits.ts';
import type { RemoteBlobs } from '../../../../src/runtime/blobs/transfer/remote-blobs.ts';
import { run, type Flow } from '../../../../src/runtime/flow.ts';
import { file, Lab, type File } from '../blob-lab.ts';

function fullNode(seed: string) {
  const lab = new Lab(seed, 3);
  const [a, b, full] = lab.cluster.nodes as [SimNode, SimNode, SimNode];
  full.blobs.bytesMax = 0;
  /** Starts a flow, and returns a function that waits for its result. */
  const start = <T>(flow: (remote: RemoteBlobs) => Flow<T>): (() => T) => {
    const results: T[] = [];
    full.incarnation!.process.run(() =>
      run(flow(full.runtime!.blobs.remote), { done: (result) => results.push(result) }),
    );
    return () => {
      lab.until('the result', () => results.length > 0, 60_000, 5);
      return results[0]!;
    };
  };
  return { lab, a, b, full, start };
}

function assertBytes(read: Uint8Array | Error, expected: Uint8Array): void {
  if (read instanceof Error) throw read;
  assert.ok(Buffer.from(read).equals(expected));
}

test('reads whole blobs and ranges across chunks, and stores nothing', () => {
  const { lab, a, full, start } = fullNode('remote');
  const large = file(BLOB_CHUNK_BYTES + 1000);
  for (const one of [file(0), file(1000), large]) {
    lab.put(a, one);
    assertBytes(start((remote) => remote.readWhole(one.cid))(), one.bytes);
  }
  const layout = start((remote) => remote.layoutOf(large.cid))();
  assert.ok(!(layout instanceof Error));
  const sent = lab.sent(a);
  const from = BLOB_CHUNK_BYTES - 500;
  assertBytes(start((remote) => remote.read(layout, from, 9999))(), large.bytes.subarray(from));
  assert.equal(lab.sent(a), sent, 'recent chunks are not requested again');
  assert.equal(full.blobs.bytes, 0);
});

test('never returns a corrupt copy, and reads an intact one when it appears', () => {
  const { lab, a, b, start } = fullNode('remote-corrupt');
  const corrupted = (one: File): File => ({ ...one, bytes: one.bytes.map((byte) => byte ^ 1) });
  const [lost, kept] = [file(1000), file(2000)];
  for (const one of [lost, kept]) lab.put(a, corrupted(one));
  assert.ok(isSkeinError(start((remote) => remote.readWhole(lost.cid))(), 'BLOB_NOT_FOUND'));
  const read = start((remote) => remote.readWhole(kept.cid));
  lab.until('the corrupt copy is deleted', () => !a.blobs.whole.has(kept.cid), 5000, 5);
  lab.put(b, kept);
  assertBytes(read(), kept.bytes);
});

test('continues from another node if the last holder has become silent', () => {
  const { lab, a, b, full, start } = fullNode('remote-silent');
  const one = file(BLOB_CHUNK_BYTES + 1000);
  lab.put(a, one);
  start((remote) => remote.layoutOf(one.cid))();
  lab.put(b, one);
  lab.cut(a, full);
  assertBytes(start((remote) => remote.readWhole(one.cid))(), one.bytes);
});

test('a fetch of the same blob that fails does not interrupt a read', () => {
  const { lab, a, full, start } = fullNode('remote-fetch');
  full.blobs.bytesReported = 1000;
  const one = file(2 * BLOB_CHUNK_BYTES);
  lab.put(a, one);
  const read = start((remote) => remote.readWhole(one.cid));
  const fetch = lab.fetch(full, one.cid);
  assertBytes(read(), one.bytes);
  assert.ok(isSkeinError(fetch.error, 'BLOB_DISK_FULL'));
});
