/** Goal: the debug log explains an election step by step, with node names. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Stage } from '../../../sim/runner/stage.ts';

test('the successor of a killed leader logs every step of its election', () => {
  const stage = new Stage({ seed: 'election log', mutants: new Set() }, { nodes: 3 });
  stage.form();
  const old = stage.leader;
  const { term } = stage.replica(old).raft;
  const lines: string[] = [];
  stage.cluster.onNote = (node, { event, message }) => {
    if (/^(member|role|pre-vote|vote)-/.test(event)) lines.push(`${node.name}: ${message}`);
  };
  stage.crash(old);
  stage.run(500);
  const next = stage.leader.name;
  const voter = stage.others(old, stage.leader)[0]!.name;
  const expected = [
    `${next}: lost the connection to ${old.name}`,
    `${next}: redialled ${old.name}: its process is gone`,
    `${next}: became pre-candidate in term ${term}`,
    `${voter}: ${next} requests a pre-vote for term ${term + 1}`,
    `${next}: ${voter} granted its pre-vote for term ${term + 1}`,
    `${next}: became candidate in term ${term + 1}`,
    `${voter}: ${next} requests a vote for term ${term + 1}`,
    `${next}: ${voter} granted its vote for term ${term + 1}`,
    `${next}: became leader in term ${term + 1}`,
    `${voter}: became follower of ${next} in term ${term + 1}`,
  ];
  assert.deepEqual(
    lines.filter((line) => expected.includes(line)),
    expected,
  );
  lines.length = 0;
  stage.run(2000);
  assert.deepEqual(lines, [], 'nothing is logged while the leader is stable');
});
