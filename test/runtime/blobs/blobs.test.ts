/**
 * Tests blob transfers between simulated nodes, with several sources, partitions, crashes,
 * corruption and full disks.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { isSkeinError } from '../../../src/errors.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { BLOB_CHUNK_BYTES } from '../../../src/protocol/limits.ts';
import { RESPONSE_STALL_MS, FIND_TIMEOUT_MS } from '../../../src/runtime/blobs/limits.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { file, Lab, MIB, sha256 } from './blob-lab.ts';

for (const size of [0, 1, BLOB_CHUNK_BYTES - 1, BLOB_CHUNK_BYTES, BLOB_CHUNK_BYTES + 1, 9 * MIB]) {
  test(`fetches a file of ${size} bytes intact from another node`, () => {
    const lab = new Lab(`size ${size}`, 3);
    const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
    const one = file(size);
    lab.put(a, one);
    const fetch = lab.fetch(b, one.cid);
    lab.until('the blob', () => fetch.ended, 10_000, 1);
    assert.equal(fetch.error, undefined);
    lab.assertWhole(b, one);
  });
}

test('four nodes fetching one file share chunks, so the source uploads less than twice its size [full]', () => {
  const lab = new Lab('swarm', 5);
  const [origin, ...others] = lab.cluster.nodes as [SimNode, ...SimNode[]];
  const one = file(64 * MIB);
  lab.put(origin, one);
  const fetches = others.map((node) => lab.fetch(node, one.cid));
  lab.until('all have it', () => fetches.every(({ ended }) => ended), 60_000, 5);
  for (const node of others) lab.assertWhole(node, one);
  assert.ok(
    lab.sent(origin) <= 1.75 * one.bytes.byteLength,
    `${lab.sent(origin) / one.bytes.byteLength} times the file`,
  );
});

test('a restarted receiver fetches only the missing chunks [full]', () => {
  const lab = new Lab('receiver', 3);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(40 * MIB);
  lab.put(a, one);
  lab.fetch(b, one.cid);
  lab.until('half of it', () => lab.arrived(b, one.cid) >= 20 * MIB, 20_000, 1);
  lab.crash(b, 'process');
  lab.run(100);
  lab.boot(b);
  lab.run(3000);
  const before = lab.sent(a);
  const fetch = lab.fetch(b, one.cid);
  lab.until('the rest', () => fetch.ended, 20_000, 1);
  lab.assertWhole(b, one);
  assert.ok(
    lab.sent(a) - before <= 24 * MIB,
    `${(lab.sent(a) - before) / MIB} MiB were sent again`,
  );
});

test('a blob download switches to another node when its source dies', () => {
  const lab = new Lab('holder', 3);
  const [a, b, c] = lab.cluster.nodes as [SimNode, SimNode, SimNode];
  const one = file(32 * MIB);
  lab.put(a, one);
  lab.put(b, one);
  const fetch = lab.fetch(c, one.cid);
  lab.until('some of it', () => lab.arrived(c, one.cid) >= 8 * MIB, 20_000, 1);
  lab.crash(a, 'power');
  lab.until('the rest', () => fetch.ended, 20_000, 1);
  assert.equal(fetch.error, undefined);
  lab.assertWhole(c, one);
});

test('a blob download resumes after a partition heals', () => {
  const lab = new Lab('cut', 3);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(32 * MIB);
  lab.put(a, one);
  const fetch = lab.fetch(b, one.cid);
  lab.until('some of it', () => lab.arrived(b, one.cid) >= 8 * MIB, 20_000, 1);
  lab.cut(b, a);
  lab.run(RESPONSE_STALL_MS / 2);
  lab.heal(b, a);
  lab.until('the rest', () => fetch.ended, 40_000, 5);
  assert.equal(fetch.error, undefined);
  lab.assertWhole(b, one);
  assert.ok(
    lab.sent(a) <= 1.6 * one.bytes.byteLength,
    `${lab.sent(a) / one.bytes.byteLength} times the file`,
  );
});

test('a corrupt chunk is refetched from another node, and the first node discards its copy', () => {
  const lab = new Lab('rot', 3);
  const [a, b, c] = lab.cluster.nodes as [SimNode, SimNode, SimNode];
  const one = file(12 * MIB);
  lab.put(a, one);
  lab.put(b, one);
  for (const offset of [5, 5 * MIB, 9 * MIB]) a.blobs.flip(one.cid, offset);
  const fetch = lab.fetch(c, one.cid);
  lab.until('the blob', () => fetch.ended, 20_000, 1);
  assert.equal(fetch.error, undefined);
  lab.assertWhole(c, one);
  lab.run(1000);
  assert.equal(a.blobs.whole.has(one.cid), false, 'the rotten copy is gone');
  assert.ok(b.blobs.whole.has(one.cid));
});

test('a blob download fails and reports its progress if no node has an intact copy', () => {
  const lab = new Lab('only rot', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(12 * MIB);
  lab.put(a, one);
  a.blobs.flip(one.cid, 5 * MIB);
  const fetch = lab.fetch(b, one.cid);
  lab.until('the end', () => fetch.ended, 2 * FIND_TIMEOUT_MS, 5);
  assert.ok(isSkeinError(fetch.error, 'BLOB_NOT_FOUND'), String(fetch.error));
  assert.match(fetch.error.message, /of 3 chunks were downloaded/);
  assert.equal(b.blobs.whole.size, 0);
});

test('a fetch fails if no node has the blob', () => {
  const lab = new Lab('nobody', 3);
  const fetch = lab.fetch(lab.leader, file(7).cid);
  lab.run(FIND_TIMEOUT_MS - 500);
  assert.equal(fetch.ended, false, 'somebody may still come');
  lab.until('the end', () => fetch.ended, 2000, 5);
  assert.ok(isSkeinError(fetch.error, 'BLOB_NOT_FOUND'), String(fetch.error));
});

test('a fetch to a full disk fails with BLOB_DISK_FULL and leaves no partial data', () => {
  const lab = new Lab('full', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(12 * MIB);
  lab.put(a, one);
  b.blobs.bytesMax = 6 * MIB;
  const fetch = lab.fetch(b, one.cid);
  lab.until('the end', () => fetch.ended, 20_000, 1);
  assert.ok(isSkeinError(fetch.error, 'BLOB_DISK_FULL'), String(fetch.error));
  lab.run(100);
  assert.equal(b.blobs.bytes, 0);
  b.blobs.bytesMax = Infinity;
  const again = lab.fetch(b, one.cid);
  lab.until('the blob', () => again.ended, 20_000, 1);
  lab.assertWhole(b, one);
});

test('fetched content is correct under random faults [full]', () => {
  for (let seed = 0; seed < 12; seed++) {
    const lab = new Lab(`broken ${seed}`, 4);
    const random = lab.cluster.random.fork('trouble');
    const [a, b, c, d] = lab.cluster.nodes as [SimNode, SimNode, SimNode, SimNode];
    const one = file(random.int(1, 30) * MIB + random.int(0, 5000));
    lab.put(a, one);
    lab.put(b, one);
    let fetch = lab.fetch(d, one.cid);
    lab.fetch(c, one.cid);
    for (let step = 0; step < 6; step++) {
      lab.run(random.int(1, 60));
      const victim = random.pick([b, c, d]);
      const trouble = random.int(0, 3);
      if (trouble === 0)
        random.pick([b, c]).blobs.flip(one.cid, random.int(0, one.bytes.byteLength));
      else if (trouble === 1) lab.cut(d, victim === d ? a : victim);
      else {
        lab.crash(victim, trouble === 2 ? 'process' : 'power');
        lab.boot(victim);
        if (victim === d) fetch = lab.fetch(d, one.cid);
      }
    }
    for (const other of [a, b, c]) lab.heal(d, other);
    lab.run(8000);
    if (!fetch.ended || fetch.error !== undefined) fetch = lab.fetch(d, one.cid);
    lab.until('the blob', () => fetch.ended, 60_000, 10);
    assert.equal(fetch.error, undefined, `seed ${seed}`);
    lab.assertWhole(d, one);
  }
});

test('a node that reports the wrong blob size does not prevent downloads from other nodes', () => {
  const lab = new Lab('wrong size', 3);
  const [a, b, c] = lab.cluster.nodes as [SimNode, SimNode, SimNode];
  const one = file(5000);
  lab.put(a, one);
  a.blobs.put(one.cid, one.bytes.subarray(0, 4000));
  a.incarnation?.process.run(() => a.runtime?.blobs.added(one.cid, 4000));
  const fetch = lab.fetch(c, one.cid);
  lab.run(1000);
  lab.put(b, one);
  lab.until('the blob', () => fetch.ended, 20_000, 1);
  assert.equal(fetch.error, undefined);
  lab.assertWhole(c, one);
});

test('a fetch does not hang on a node that advertises blobs but never sends them', () => {
  const lab = new Lab('liar', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(9 * MIB);
  lab.put(a, one);
  const { context } = a.runtime!;
  const send = context.sendBlob.bind(context);
  context.sendBlob = (to, message) => message.type === 'piece' || send(to, message);
  const fetch = lab.fetch(b, one.cid);
  lab.until('the end', () => fetch.ended, 90_000, 5);
  assert.ok(isSkeinError(fetch.error, 'BLOB_NOT_FOUND'), String(fetch.error));
});

test('a replication request for an invalid file list is harmless', () => {
  const lab = new Lab('no list', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(5000);
  lab.put(a, one);
  lab.put(b, one);
  const { incarnation } = b;
  lab.say(a, b, {
    type: 'keep',
    cid: one.cid,
    tree: true,
    check: false,
    urgent: true,
    holders: [],
  });
  lab.run(1000);
  assert.equal(b.incarnation, incarnation, 'it lives on');
  assert.ok(b.runtime !== undefined);
});

test('refuses to read a huge blob into memory', () => {
  const lab = new Lab('large list', 1);
  const [a] = lab.cluster.nodes as [SimNode];
  const cid = cidOf('manifest', sha256(new Uint8Array(1)));
  let error: Error | undefined;
  a.incarnation?.process.run(() => {
    a.runtime?.blobs.added(cid, 400_000 * MIB);
    a.runtime?.blobs.readWhole(cid, (problem) => {
      error = problem;
    });
  });
  assert.ok(isSkeinError(error, 'BLOB_INVALID'), String(error));
});

test('a new blob download does not reuse data that is being removed', () => {
  const lab = new Lab('removed', 3);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(12 * MIB);
  lab.put(a, one);
  lab.put(b, one);
  b.incarnation?.process.run(() => b.runtime?.blobs.remove(one.cid, () => undefined));
  // The removal is slow, so the file is still on disk when the fetch starts.
  const whole = b.blobs.whole.get(one.cid)!;
  lab.run(1);
  b.blobs.whole.set(one.cid, whole);
  const fetch = lab.fetch(b, one.cid);
  lab.until('it looks at what is here', () => lab.arrived(b, one.cid) > 0 || fetch.ended, 1000, 1);
  b.blobs.whole.delete(one.cid);
  lab.until('the blob', () => fetch.ended, 20_000, 1);
  assert.equal(fetch.error, undefined);
  lab.assertWhole(b, one);
});

test('a node stops sending a blob when the requester abandons the download', () => {
  const lab = new Lab('stop', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(4 * MIB);
  lab.put(a, one);
  lab.say(b, a, { type: 'want', id: 1, cid: one.cid, chunk: 0, zstd: false });
  lab.until('the first piece', () => lab.sent(a) > 0, 1000, 0.1);
  lab.say(b, a, { type: 'stop', id: 1 });
  lab.run(1000);
  assert.ok(lab.sent(a) < 3 * MIB, `${lab.sent(a)} bytes were sent`);
});

test('a background download gives way to an urgent download, then resumes [full]', () => {
  const lab = new Lab('urgent', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  // Use different sizes, or the files would be the same blob.
  const kept = Array.from({ length: 8 }, (_, i) => file(40 * MIB + i));
  for (const one of kept) lab.put(a, one);
  const urgent = file(16 * MIB);
  lab.put(a, urgent);
  for (const one of kept)
    lab.say(a, b, {
      type: 'keep',
      cid: one.cid,
      tree: false,
      check: false,
      urgent: false,
      holders: [],
    });
  lab.until('copies are under way', () => kept.some((one) => lab.arrived(b, one.cid) > 0), 5000, 1);
  const before = lab.sent(a);
  const fetch = lab.fetch(b, urgent.cid);
  lab.until('the one that is waited for', () => fetch.ended, 20_000, 1);
  // Up to 64 MiB of the background blobs may already have been requested.
  assert.ok(
    lab.sent(a) - before <= 64 * MIB + 2 * urgent.bytes.byteLength,
    `${(lab.sent(a) - before) / MIB} MiB were sent until then`,
  );
  assert.ok(kept.some((one) => !b.blobs.whole.has(one.cid)));
  lab.until('the copies', () => kept.every((one) => b.blobs.whole.has(one.cid)), 60_000, 10);
});

test('an urgent download does not wait behind hundreds of background downloads', () => {
  const lab = new Lab('queue', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  // No node has these blobs, so each occupies a fetch slot until it times out.
  for (let i = 0; i < 200; i++)
    lab.say(a, b, {
      type: 'keep',
      cid: cidOf('raw', sha256(Buffer.from(`nowhere ${i}`))),
      tree: false,
      check: false,
      urgent: false,
      holders: [],
    });
  lab.run(100);
  const one = file(5000);
  lab.put(a, one);
  const fetch = lab.fetch(b, one.cid);
  lab.until('the blob', () => fetch.ended, 1000, 1);
  assert.equal(fetch.error, undefined);
});

test('a small blob survives a power failure if it was synced, and is refetched otherwise', () => {
  for (const durable of [false, true]) {
    const lab = new Lab(`power ${durable}`, 2);
    const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
    const one = file(5000);
    lab.put(a, one);
    let arrived = false;
    b.incarnation?.process.run(() =>
      b.runtime?.blobs.fetch(
        one.cid,
        (error) => {
          assert.equal(error, undefined);
          arrived = true;
        },
        { durable },
      ),
    );
    lab.until('the blob', () => arrived, 5000, 0.1);
    const alarms: string[] = [];
    lab.cluster.onNote = (_node, { level, event }) =>
      void (level === 'error' && alarms.push(event));
    lab.crash(b, 'power');
    lab.boot(b);
    lab.run(3000);
    const damaged = b.blobs.whole.get(one.cid)?.bytes.every((byte) => byte === 0) === true;
    assert.equal(damaged, !durable);
    const again = lab.fetch(b, one.cid);
    lab.until('it again', () => again.ended, 5000, 1);
    assert.equal(again.error, undefined);
    lab.assertWhole(b, one);
    assert.deepEqual(alarms, [], 'a power cut is not reported as disk damage');
  }
});

test('two nodes that lost the same small file do not wait for each other forever [full]', () => {
  for (const gapMs of [1, 2, 3, 5, 10, 50, 200]) {
    const lab = new Lab(`hope ${gapMs}`, 3);
    const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
    const one = file(5000);
    for (const node of [a, b]) lab.put(node, one);
    for (const node of [a, b]) node.blobs.lose(one.cid);
    // Each node checks its copy on request and then refetches it. The first gets the size from the
    // second.
    const ends: (Error | undefined)[] = [];
    const look = (node: SimNode): void =>
      node.incarnation?.process.run(() =>
        node.runtime?.blobs.verify(one.cid, () =>
          node.runtime?.blobs.fetch(one.cid, (error) => ends.push(error)),
        ),
      );
    look(a);
    lab.run(gapMs);
    look(b);
    lab.until(`both ends, ${gapMs} ms apart`, () => ends.length === 2, 3 * FIND_TIMEOUT_MS);
    for (const error of ends) assert.ok(isSkeinError(error, 'BLOB_NOT_FOUND'), String(error));
  }
});
