/**
 * Goal: every node shows the conditions of all nodes, both self-reported ones and those that the
 * leader observes.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { leaderOf, steadyCluster } from '../../../sim/scenarios/steady.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { createNodeApi, type RuntimeNodeApi } from '../../../src/runtime/node-api.ts';
import { module, spec } from '../../core/cell/support/cells.ts';
import { within } from '../within.ts';

const apiOf = (node: SimNode): RuntimeNodeApi => createNodeApi(node.runtime!);

test('a node condition is visible on all nodes until it clears', async () => {
  const cluster = steadyCluster({ seed: 'troubles', nodes: 4 });
  const { troubles } = cluster.nodes[1]!.runtime!.context;
  troubles.report('supervisor-lost', 'only 12 MiB are free');
  cluster.run(3_000);
  for (const node of cluster.nodes) {
    const told = apiOf(node)
      .nodes()
      .flatMap((view) => (view.troubles ?? []).map(({ code, text }) => [view.name, code, text]));
    assert.deepEqual(told, [[cluster.nodes[1]!.name, 'supervisor-lost', 'only 12 MiB are free']]);
    assert.equal(apiOf(node).status().troubles?.[0]?.code, 'supervisor-lost');
  }
  const { runId } = await within(
    cluster,
    apiOf(cluster.nodes[0]!).submit(spec([module('x', [], { requires: { cpu: 100 } })])),
  );
  const { nodes } = await within(cluster, apiOf(cluster.nodes[0]!).explain(runId, 'x'));
  assert.equal(nodes.filter(({ text }) => text.includes('12 MiB')).length, 0, 'it would not fit');
  troubles.clear('supervisor-lost');
  cluster.run(3_000);
  for (const node of cluster.nodes) assert.equal(apiOf(node).status().troubles, undefined);
});

test('a node is given less work if modules fail there but succeed elsewhere', async () => {
  const cluster = steadyCluster({ seed: 'lacks', nodes: 4 });
  const broken = cluster.nodes.find((node) => node !== leaderOf(cluster))!;
  broken.lacksPrerequisite = true;
  const work = Array.from({ length: 150 }, (_, i) =>
    module(`m${i}`, [], {
      action: { type: 'run', command: 'ok 1000' },
      retry: { attempts: 3, backoffMs: 100 },
    }),
  );
  const api = apiOf(cluster.nodes[0]!);
  const { runId } = await within(cluster, api.submit(spec(work)));
  cluster.run(6_000);
  for (const node of cluster.nodes) {
    const told = apiOf(node).status().troubles ?? [];
    assert.deepEqual(
      told.map(({ name, code }) => [name, code]),
      [[broken.name, 'failing']],
    );
    assert.match(
      told[0]!.text,
      /^modules keep failing on this node but succeed on others \(\d+ modules of pipeline\): it gets no modules of these pipelines for \d+ s$/,
    );
  }
  const run = await within(cluster, api.run(runId));
  const waiting = run.moduleList.find(({ phase }) => phase === 'ready')!;
  const { summary, nodes } = await within(cluster, api.explain(runId, waiting.name));
  assert.match(
    summary,
    new RegExp(`^waiting for a node other than ${broken.name}: modules keep failing`),
  );
  assert.match(
    nodes.find(({ nodeId }) => nodeId === broken.id)!.text,
    /^has capacity .*; modules keep failing on this node/,
  );
  assert.equal((await within(cluster, api.wait(runId))).phase, 'succeeded');
  const executed = [...cluster.ledger.records()].filter(({ node }) => node === broken.id).length;
  assert.ok(executed <= 15, `${executed} executions on the broken machine`);
});

test('the only node of a cluster is not blamed for modules that keep failing', async () => {
  const cluster = steadyCluster({ seed: 'alone', nodes: 1 });
  cluster.nodes[0]!.lacksPrerequisite = true;
  const api = apiOf(cluster.nodes[0]!);
  for (let count = 0; count < 6; count++) {
    const work = module('test', [], { action: { type: 'run', command: 'ok 1000' } });
    const { runId } = await within(cluster, api.submit(spec([work])));
    assert.equal((await within(cluster, api.wait(runId))).phase, 'failed');
  }
  assert.equal(api.status().troubles, undefined);
});
