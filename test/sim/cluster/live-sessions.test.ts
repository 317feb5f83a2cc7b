import assert from 'node:assert/strict';
import test from 'node:test';
import { Stage } from '../../../sim/runner/stage.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';

function formed(nodes: number): Stage {
  const stage = new Stage({ seed: 'sessions', mutants: new Set() }, { nodes });
  stage.form();
  return stage;
}

function assertOnline(nodes: readonly SimNode[]): void {
  for (const node of nodes)
    assert.equal(createNodeApi(node.runtime!).status().health?.online, nodes.length, node.id);
}

test('nodes whose beacons are lost are online until they crash [full]', (t) => {
  // Of this many nodes, some have no log.
  const stage = formed(9);
  const nodes = [stage.leader, ...stage.others(stage.leader)];
  for (const { runtime } of nodes)
    for (const method of ['receive', 'confirm'] as const)
      t.mock.method(runtime!.beacons, method, () => undefined);
  stage.run(30_000);
  assertOnline(nodes);
  stage.crash(nodes.pop()!);
  stage.run(100);
  assertOnline(nodes);
});

test('two voters that reach only the leader show each other as online', () => {
  const stage = formed(3);
  const [one, other] = stage.others(stage.leader) as [SimNode, SimNode];
  stage.cut(one, other);
  stage.run(60_000);
  assert.ok(!one.runtime!.context.isConnected(other.id));
  assertOnline([stage.leader, one, other]);
  stage.crash(other);
  stage.run(10_000);
  assertOnline([stage.leader, one]);
});
