import assert from 'node:assert/strict';
import test from 'node:test';
import type { BlobUsage } from '../../../src/runtime/blobs/eviction.ts';
import { longerOwner, readOwner, type Owner } from '../../../src/runtime/blobs/owners.ts';
import { crowdingRuns } from '../../../src/runtime/blobs/space-shortage.ts';

test('a blob that several unfinished runs need counts for each of them', () => {
  const owners = ['a', 'b', 'a', 'c'].map((runId): Owner => ({
    reason: 'unfinished-run',
    runId,
    name: '',
    finishedAt: 0,
  }));
  const merged = owners.reduce((one, other) => longerOwner(one, other)!);
  const owner = readOwner(JSON.parse(JSON.stringify(merged)));
  const usage = { blob: { size: 100 }, need: { live: true, owner } } as BlobUsage;
  assert.deepEqual(crowdingRuns([usage], 100), ['a', 'b', 'c']);
  assert.deepEqual(crowdingRuns([usage], 500), [], 'it fills the disk only once');
});
