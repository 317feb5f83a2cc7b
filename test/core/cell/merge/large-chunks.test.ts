/** Goal: from level 5 on a merge chunk may be larger than any submit, and the parts of such chunks stay bounded. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { runChunk, senderOf } from '../../../../src/core/cell/merge/chunks.ts';
import { originsOf } from '../../../../src/core/cell/state/lineage/lineage.ts';
import {
  MERGE_CHUNK_BYTES_MAX,
  PART_BYTES_MAX,
  PARTS_PER_MERGE_CHUNK_MAX,
} from '../../../../src/core/cell/spec/limits.ts';
import { sectionOf } from '../../../../src/core/cell/snapshot/snapshot.ts';
import { encodeSnapshotValue } from '../../../../src/protocol/snapshot-value-codec.ts';
import { cellName, module, TestCell } from '../support/cells.ts';
import { goOn, isWhole, successor } from '../support/halves.ts';

function add(cell: TestCell, key: string, part: number, parts: number, bytes: Uint8Array): string {
  const reply = cell.apply({ type: 'adopt', cell: successor, key, part, parts, bytes });
  return reply.type === 'error' ? reply.code : reply.type;
}

test('a merge accepts a run that exceeds the multipart submission limit', () => {
  const source = new TestCell();
  goOn(source, []);
  const run = source.submit([module('one', [], { env: { BALLAST: 'x'.repeat(200) } })]);
  const { state } = source;
  const plain = sectionOf(state.runs.get(run)!).encode();
  const bytes = encodeSnapshotValue(
    runChunk(senderOf(state, state.now), originsOf(state, run), plain),
  );
  const cell = new TestCell();
  for (const [part, byte] of bytes.entries()) {
    assert.equal(add(cell, 'run', part, bytes.length, Uint8Array.of(byte)), 'ok');
    if (part === 170) isWhole(cell);
  }
  assert.deepEqual([cell.state.runs.size, cell.state.unfinishedBytes], [1, 0]);
});

test('a cell buffers one large merge message at a time, up to a size limit, without blocking submissions', () => {
  const cell = new TestCell();
  const bytes = new Uint8Array(PART_BYTES_MAX);
  const parts = PARTS_PER_MERGE_CHUNK_MAX;
  add(cell, 'abandoned', 0, parts, bytes);
  const fitting = MERGE_CHUNK_BYTES_MAX / PART_BYTES_MAX;
  for (let part = 0; part < fitting; part += 1)
    assert.equal(add(cell, 'run', part, parts, bytes), 'ok');
  assert.equal(cell.state.unfinishedBytes, MERGE_CHUNK_BYTES_MAX);
  const submit = { type: 'submitPart', requestKey: cellName, part: 0, bytes } as const;
  assert.equal(cell.apply({ ...submit, parts: 2 }).type, 'ok');
  assert.equal(cell.apply({ ...submit, parts }).type, 'error');
  assert.equal(add(cell, 'run', fitting, parts, bytes), 'REQUEST_TOO_LARGE');
  assert.equal(cell.state.unfinishedBytes, PART_BYTES_MAX);
});
