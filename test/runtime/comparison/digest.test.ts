import assert from 'node:assert/strict';
import test from 'node:test';
import { BytePatcher, PatchedBytes, type Bytes } from '../../../src/core/lib/patched-bytes.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { digestOfSections } from '../../../src/runtime/comparison/digest.ts';
import { decode, encode } from 'cborg';
import { editRun } from '../../../src/core/cell/state/mutate.ts';
import { decodeSpec, encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { SnapshotImage } from '../../../src/runtime/member/snapshot-image.ts';
import { module, spec, succeeded, TestCell } from '../../core/cell/support/cells.ts';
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

function digestWithStoredSpec(source: Uint8Array): string {
  const cell = new TestCell();
  const run = cell.submit([module('read')]);
  cell.result(run, 0, cell.claim(run, 0, cell.open('a')), succeeded());
  editRun(cell.state, cell.state.runs.get(run)!).source = source;
  return digestOf(...runToCompletion((slice) => new SnapshotImage().encode(cell.state, slice)));
}

test('a byte order mark in a stored spec counts only if decoding keeps it', () => {
  const marked = encodeSpec({ ...spec([module('read')]), params: { order: '\uFEFFA-17' } });
  // A member may have stored the submitted bytes, in which the mark is written once.
  const submitted = encode(decode(marked));
  const replayed = encodeSpec(decodeSpec(submitted));
  assert.equal(digestWithStoredSpec(submitted), digestWithStoredSpec(replayed));
  assert.notEqual(digestWithStoredSpec(marked), digestWithStoredSpec(replayed));
});

test('a stored spec that cannot be decoded is hashed as it is', () => {
  assert.notEqual(digestWithStoredSpec(encode('\uFEFFa')), digestWithStoredSpec(encode('\uFEFFb')));
});
