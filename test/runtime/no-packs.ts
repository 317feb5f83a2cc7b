import assert from 'node:assert/strict';
import type { PackAccess } from '../../src/runtime/packs/pack-store.ts';

/** The pack store of a test whose runs are too small to be packed. */
export const noPacks: PackAccess = {
  read: () => assert.fail('a pack was read'),
  write: () => assert.fail('a pack was written'),
};
