/** For tests of a leader that have no blobs: no node can be asked for its inventory. */
import { wait } from '../../src/runtime/flow.ts';
import type { LeaderHooks } from '../../src/runtime/leader/leader.ts';

export const noInventory: LeaderHooks['inventory'] = {
  canAsk: () => false,
  ask: () => wait((done) => done(undefined)),
};
