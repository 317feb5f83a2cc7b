import assert from 'node:assert/strict';
import test from 'node:test';
import { Stage } from '../../../sim/runner/stage.ts';
import { nodeViews } from '../../../src/runtime/client/views/node-views.ts';

test('a node is not shown with more slots in use than it has, while results await their commit', () => {
  const stage = new Stage({ seed: 'slots', mutants: new Set() }, { nodes: 3, slots: 2 });
  stage.form();
  for (const session of stage.replica(stage.leader).state.sessions.values())
    Object.assign(session, { milliCpuUsed: 7000 });
  const others = nodeViews(stage.leader.runtime!).filter(({ self }) => !self);
  assert.deepEqual(
    others.map(({ slotsUsed }) => slotsUsed),
    [2, 2],
  );
});
