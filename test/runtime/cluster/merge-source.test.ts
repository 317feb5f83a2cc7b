/** A leader that inherits a merge from its predecessor must not leave the cell unable to start work. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { MERGE_RETRY_MS } from '../../../src/runtime/cluster/merge-attempts.ts';
import { MergeSource } from '../../../src/runtime/cluster/merge-source.ts';
import { TestCell } from '../../core/cell/support/cells.ts';

const nothing = () => undefined;

for (const [obstacle, isConnected] of [
  ['refuses every chunk', true],
  ['is known only from gossip', false],
] as const)
  test(`a new leader aborts an unfinished merge when the target ${obstacle}`, () => {
    let now = 0;
    const queue: (() => void)[] = [];
    const { state } = new TestCell();
    Object.assign(state.lineage, { movingTo: 'target' });
    const merge = { report: () => ({ forMs: now }), blocked: nothing, advanced: nothing };
    const context = {
      now: () => now,
      level: state.level,
      init: {},
      note: nothing,
      nameOf: String,
      newWriteId: () => 'write',
      defer: (task: () => void) => queue.push(task),
      merges: { of: () => merge },
      ports: { transport: { isConnected: () => isConnected } },
    };
    const leader = {
      stamp: () => now,
      command([{ senior }]: [{ senior: string }], done: (reply: object) => void) {
        Object.assign(state.lineage, { movingTo: senior });
        queue.push(() => done({ type: 'ok' }));
      },
    };
    const config = { voters: [], outgoing: [], standbys: [] };
    const hooks = {
      leader: () => leader,
      replica: () => ({ cell: state.cellId, state, config, mayPlan: () => true, stamp: () => now }),
      leaderOf: () => ({ id: 'target', leader: 'node', term: 1, level: state.level }),
      envoy: {
        hasLargeRequest: () => false,
        bytesLeft: () => 0,
        request: (_cell: string, _request: object, _bytes: object, done: (reply: object) => void) =>
          queue.push(() =>
            done({ type: 'error', code: 'REQUEST_TOO_LARGE', message: 'too large' }),
          ),
      },
    };
    const mover = new MergeSource(context as never, hooks as never);
    for (; now < 4 * MERGE_RETRY_MS; now += 500) {
      mover.tick();
      while (queue.length > 0) queue.shift()!();
    }
    assert.equal(state.lineage.mergingInto, '');
  });
