/** A stub for leader tests without blobs, in which no node answers inventory requests. */
import { wait } from '../../src/runtime/flow.ts';
import type { LeaderHooks } from '../../src/runtime/leader/leader.ts';

export const noInventory: LeaderHooks['inventory'] = {
  canAsk: () => false,
  keepStripes: () => wait((done) => done(false)),
  ask: () => wait((done) => done(undefined)),
};
