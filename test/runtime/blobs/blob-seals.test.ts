/** Tests that modified or corrupt files in the store are verified before they are used. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { SimNode } from '../../../sim/sim-node.ts';
import { file, Lab, MIB } from './blob-lab.ts';

for (const harm of ['written to', 'taken out of the store'] as const) {
  test(`refetches a file before use if it was ${harm}`, () => {
    const lab = new Lab(harm, 2);
    const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
    const one = file(5 * MIB);
    lab.put(a, one);
    lab.put(b, one);
    if (harm === 'written to') b.blobs.write(one.cid, 4 * MIB);
    else b.blobs.lose(one.cid);
    const fetch = lab.fetch(b, one.cid);
    lab.until('the blob', () => fetch.ended, 5000, 1);
    assert.equal(fetch.error, undefined);
    lab.assertWhole(b, one);
  });
}

test('refetches a decayed file once its last hash is old, however often it was used', () => {
  const lab = new Lab('decay', 2, { storage: { blobVerifiedMs: 1000 } });
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(1000);
  for (const node of [a, b]) lab.put(node, one);
  b.blobs.flip(one.cid, 0);
  for (let use = 0; use < 3; use++) {
    lab.fetch(b, one.cid);
    lab.run(400);
  }
  assert.equal(b.runtime!.blobs.verifiedBytes, 0);
  const fetch = lab.fetch(b, one.cid);
  lab.until('the blob', () => fetch.ended, 5000, 1);
  lab.assertWhole(b, one);
});

test('a file that has just been fetched is not hashed again', () => {
  const lab = new Lab('fetched', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(MIB);
  lab.put(a, one);
  for (let use = 0; use < 2; use++) {
    const fetch = lab.fetch(b, one.cid);
    lab.until('the blob', () => fetch.ended, 5000, 1);
  }
  lab.assertWhole(b, one);
  assert.equal(b.runtime!.blobs.verifiedBytes, 0);
});

test('a damaged pinned file is refetched and stays pinned', () => {
  const lab = new Lab('pinned', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(5 * MIB);
  lab.put(a, one);
  lab.put(b, one);
  b.incarnation?.process.run(() => b.runtime?.blobs.pin(one.cid, true, () => undefined));
  lab.run(10);
  b.blobs.flip(one.cid, 4 * MIB);
  b.incarnation?.process.run(() => b.runtime?.blobs.verify(one.cid, () => undefined));
  lab.until('that it is gone', () => !b.blobs.whole.has(one.cid));
  lab.until('that it is pinned again', () => b.blobs.pins.has(one.cid));
  lab.assertWhole(b, one);
  assert.equal(b.runtime?.blobs.get(one.cid)?.pinned, true);
});

test('a file is not reported as intact if its verification is unfinished or was interrupted [full]', () => {
  for (const gapMs of [0, 0.2, 0.4, 1, 3, 6, 9, 20]) {
    for (const kill of [false, true]) {
      const lab = new Lab(`compared ${gapMs} ${kill}`, 2);
      const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
      const one = file(6 * MIB);
      lab.put(a, one);
      lab.put(b, one);
      b.blobs.write(one.cid, 5 * MIB);
      const first = lab.fetch(b, one.cid);
      lab.run(gapMs);
      if (kill) {
        lab.crash(b);
        lab.boot(b);
        lab.run(3000);
      }
      const second = lab.fetch(b, one.cid);
      lab.until('the second answer', () => second.ended, 5000, 0.1);
      lab.assertWhole(b, one);
      if (!kill) lab.until('the first answer', () => first.ended, 5000, 0.1);
      assert.equal(second.error ?? first.error, undefined);
    }
  }
});

test('never serves data that was overwritten during verification [full]', () => {
  const lab = new Lab('behind', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(6 * MIB);
  lab.put(a, one);
  for (const writeMs of [0.5, 6, 8]) {
    for (const gapMs of [0.2, 3]) {
      lab.put(b, one);
      // Modify the file twice, which restores its content.
      b.blobs.write(one.cid, 5 * MIB);
      b.blobs.write(one.cid, 5 * MIB);
      const first = lab.fetch(b, one.cid);
      lab.run(writeMs);
      b.blobs.write(one.cid, 0);
      lab.run(gapMs);
      const second = lab.fetch(b, one.cid);
      for (const fetch of [first, second]) {
        lab.until('an answer', () => fetch.ended, 5000, 2);
        assert.equal(fetch.error, undefined);
        lab.assertWhole(b, one);
      }
    }
  }
});

test('a file that keeps changing is reported as unavailable instead of blocking readers [full]', () => {
  const lab = new Lab('again and again', 1);
  const [a] = lab.cluster.nodes as [SimNode];
  const one = file(6 * MIB);
  lab.put(a, one);
  a.blobs.write(one.cid, 0);
  a.blobs.write(one.cid, 0);
  const fetch = lab.fetch(a, one.cid);
  lab.until(
    'an answer',
    () => {
      if (fetch.ended) return true;
      a.blobs.write(one.cid, 0);
      a.blobs.write(one.cid, 0);
      return false;
    },
    5000,
    1,
  );
  assert.match(fetch.error?.message ?? '', /keeps changing during verification/);
});

test('reading a whole blob never returns corrupt data, even if its file changes during the read', () => {
  const lab = new Lab('list', 1);
  const [a] = lab.cluster.nodes as [SimNode];
  const one = file(6 * MIB);
  for (let gapMs = 0; gapMs < 20; gapMs += 2) {
    lab.put(a, one);
    let read: Uint8Array | undefined;
    let ended = false;
    a.incarnation?.process.run(() =>
      a.runtime?.blobs.readWhole(one.cid, (_error, bytes) => ([read, ended] = [bytes, true])),
    );
    lab.run(gapMs);
    a.blobs.flip(one.cid, 100);
    lab.until('the list', () => ended, 5000, 2);
    if (read !== undefined)
      assert.ok(Buffer.from(one.bytes).equals(read), `it was damaged ${gapMs} ms later`);
  }
});

test('keeps a blob that is stored again while its old file is being verified [full]', () => {
  for (const gapMs of [0, 3, 6, 8, 9, 10, 11, 12, 13, 14, 15, 16, 20]) {
    const lab = new Lab(`once more ${gapMs}`, 1);
    const [a] = lab.cluster.nodes as [SimNode];
    const one = file(6 * MIB);
    lab.put(a, one);
    a.blobs.flip(one.cid, 5 * MIB);
    let heard = false;
    a.incarnation?.process.run(() => a.runtime?.blobs.verify(one.cid, () => (heard = true)));
    lab.run(gapMs);
    lab.put(a, one);
    lab.until('the verdict', () => heard, 5000, 0.1);
    lab.run(10);
    assert.ok(a.runtime?.blobs.get(one.cid) !== undefined, `${gapMs} ms after it was begun`);
    lab.assertWhole(a, one);
  }
});
