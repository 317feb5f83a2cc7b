/** Segments are stored data, so version 1 must stay readable. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import type { StoredSummary } from '../../../../src/runtime/api/history.ts';
import {
  decodeSegment,
  encodeSegment,
  rowOf,
} from '../../../../src/features/history/runtime/format.ts';

const stored = readFileSync(new URL('./segment-v1.txt', import.meta.url));

test('a segment of version 1 is decoded, and made again from its summaries', () => {
  const rows = decodeSegment(stored)!.map((row) =>
    rowOf(JSON.parse(row.summary) as StoredSummary, row.keys, row),
  );
  assert.equal(rows.length, 2);
  assert.equal(Buffer.from(encodeSegment('example', rows).bytes).toString(), stored.toString());
});

test('a segment of a later version is refused', () => {
  const later = Buffer.from(stored.toString().replace('"version":1', '"version":2'));
  assert.equal(decodeSegment(later), undefined);
});
