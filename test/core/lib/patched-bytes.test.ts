import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import {
  BytePatcher,
  PatchedBytes,
  wholeBytes,
  wholeBytesReader,
} from '../../../src/core/lib/patched-bytes.ts';

/** Returns bytes that share nothing with those of another seed. */
function noise(length: number, seed: number): Uint8Array {
  let value = seed;
  return Uint8Array.from(
    { length },
    () => (value = Math.imul(value, 1_103_515_245) + 12_345) >>> 24,
  );
}

test('compacted bytes read back unchanged after any insertions and deletions', () => {
  const edit = fc.tuple(fc.nat(700), fc.nat(100), fc.uint8Array({ maxLength: 40 }));
  const base = fc.uint8Array({ minLength: 300, maxLength: 700, max: 7 });
  let patches = 0;
  fc.assert(
    fc.property(base, fc.array(fc.array(edit, { maxLength: 4 })), (first, versions) => {
      const all = versions.map((edits) =>
        Uint8Array.from(
          edits.reduce((bytes, [at, cut, added]) => bytes.toSpliced(at, cut, ...added), [...first]),
        ),
      );
      const patcher = new BytePatcher();
      const compacted = all.map((bytes) => patcher.compact('key', bytes));
      patches += compacted.filter((bytes) => bytes instanceof PatchedBytes).length;
      assert.deepEqual(compacted.map(wholeBytes), all);
      const read = wholeBytesReader();
      for (const [at, bytes] of compacted.entries()) assert.deepEqual(read(bytes), all[at]);
    }),
  );
  assert.ok(patches > 50, `only ${patches} patches were tested`);
});

test('each key keeps its own base, and a new key tries the latest', () => {
  const patcher = new BytePatcher();
  const isPatched = (key: string, seed: number): boolean =>
    patcher.compact(key, noise(1000, seed)) instanceof PatchedBytes;
  assert.deepEqual(
    [isPatched('a', 1), isPatched('b', 2), isPatched('a', 1), isPatched('b', 2), isPatched('c', 2)],
    [false, false, true, true, true],
  );
});

test('bytes are patched up to the length that 16 bits can address', () => {
  for (const length of [0xffff, 0x1_0000]) {
    const patcher = new BytePatcher();
    const bytes = noise(length, 1);
    patcher.compact('key', bytes);
    for (const similar of [bytes.slice(), bytes.with(100, bytes[100]! ^ 1)]) {
      const compacted = patcher.compact('key', similar);
      assert.equal(compacted instanceof PatchedBytes, length === 0xffff);
      assert.deepEqual(wholeBytes(compacted), similar);
    }
  }
});
