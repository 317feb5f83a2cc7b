import assert from 'node:assert/strict';
import test from 'node:test';
import { Stage } from '../../../sim/runner/stage.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { nodeViews } from '../../../src/runtime/client/views/node-views.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';

const roles = (node: SimNode) =>
  new Map(nodeViews(node.runtime!).map(({ nodeId, role }) => [nodeId, role]));

/** Returns a cluster with a node that has returned after it was replaced as a voter. */
function withReplacedVoter() {
  const stage = new Stage({ seed: 'replaced', mutants: new Set() }, { nodes: 9 });
  stage.form();
  const voter = stage.others().find(({ id }) => roles(stage.leader).get(id) === 'voter')!;
  stage.crash(voter);
  stage.run(30_000);
  stage.boot(voter);
  stage.run(30_000);
  assert.equal(roles(stage.leader).get(voter.id), 'worker');
  return { stage, voter };
}

test('a voter that was replaced while offline reports the same node roles as the leader [full]', () => {
  const { stage, voter } = withReplacedVoter();
  assert.deepEqual(roles(voter), roles(stage.leader));
  assert.equal(createNodeApi(voter.runtime!).status().node.phase, 'worker');
});

test('a replaced voter requests pre-votes only if the leader stops responding [full]', () => {
  const { stage, voter } = withReplacedVoter();
  let requests = 0;
  stage.cluster.onNote = (_, { event, data }) => {
    if (event === 'pre-vote-requested' && data?.['peer'] === voter.id) requests += 1;
  };
  stage.run(60_000);
  assert.equal(requests, 0);
  stage.cut(voter, stage.leader);
  stage.run(10_000);
  assert.ok(requests > 0);
});

test('a replaced voter can become the leader once it is a voter again [full]', () => {
  const { stage, voter } = withReplacedVoter();
  for (let crashes = 0; stage.leader !== voter; crashes += 1) {
    assert.ok(crashes < 20, 'the node was never elected');
    const { leader } = stage;
    stage.crash(leader);
    stage.run(30_000);
    if (crashes >= 4) stage.boot(leader);
    stage.run(15_000);
  }
});
