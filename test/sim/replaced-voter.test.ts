import assert from 'node:assert/strict';
import test from 'node:test';
import { Stage } from '../../sim/runner/stage.ts';
import { nodeViews } from '../../src/runtime/client/views/node-views.ts';

test('a voter that was replaced while offline lists the same roles as the leader [full]', () => {
  const stage = new Stage({ seed: 'replaced', mutants: new Set() }, { nodes: 9 });
  stage.form();
  const roles = (node = stage.leader) =>
    new Map(nodeViews(node.runtime!).map(({ nodeId, role }) => [nodeId, role]));
  const voter = stage.others().find(({ id }) => roles().get(id) === 'voter')!;
  stage.crash(voter);
  stage.run(30_000);
  stage.boot(voter);
  stage.run(30_000);
  assert.equal(roles().get(voter.id), 'worker');
  assert.deepEqual(roles(voter), roles());
});
