import assert from 'node:assert/strict';
import test from 'node:test';
import { BytePatcher, PatchedBytes, type Bytes } from '../../../src/core/lib/patched-bytes.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { digestOfSections } from '../../../src/runtime/comparison/digest.ts';
import { inSmallSlices } from '../../support/slices.ts';

const digestOf = (...sections: Bytes[]): string =>
  runToCompletion((slice) => digestOfSections(sections, slice));

test('a large section is hashed in slices, and each part of it counts', () => {
  const section = new Uint8Array(2 ** 20 + 1);
  const { result, slices } = inSmallSlices((slice) => digestOfSections([section], slice));
  assert.ok(slices >= 64, `${slices} slices`);
  assert.equal(result, digestOf(section));
  for (const at of [0, 2 ** 14 - 1, 2 ** 14, 2 ** 20])
    assert.notEqual(digestOf(section.with(at, 1)), result);
});

test('a section has the same digest when it is held as a patch', () => {
  const base = Uint8Array.from({ length: 1000 }, (_, at) => at % 251);
  const section = base.with(500, 0);
  const patcher = new BytePatcher();
  patcher.compact('pipeline', base);
  const patched = patcher.compact('pipeline', section);
  assert.ok(patched instanceof PatchedBytes);
  assert.equal(digestOf(base, patched), digestOf(base, section));
});
