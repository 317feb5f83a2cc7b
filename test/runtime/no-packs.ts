import assert from 'node:assert/strict';
import type { StateBlobAccess } from '../../src/runtime/blobs/state-blobs.ts';
import type { PackAccess } from '../../src/runtime/packs/pack-store.ts';

/** The pack store of a test whose runs are too small to be packed. */
export const noPacks: PackAccess = {
  read: () => assert.fail('a pack was read'),
  write: () => assert.fail('a pack was written'),
};

/** The blobs of a test in which no run expires. */
export const noStateBlobs: StateBlobAccess = {
  read: () => assert.fail('a segment was read'),
  readRange: () => assert.fail('a segment was read'),
  write: () => assert.fail('a segment was written'),
};
