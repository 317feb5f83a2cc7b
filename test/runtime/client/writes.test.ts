/** Tests writes through the node API: request keys, the partition warning and tables. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { leaderOf, steadyCluster } from '../../../sim/scenarios/steady.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { Stage } from '../../../sim/runner/stage.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { createNodeApi, type RuntimeNodeApi } from '../../../src/runtime/node-api.ts';
import { module, spec } from '../../core/cell/support/cells.ts';
import { within } from '../within.ts';

const key = { requestKey: 'k' };
const apiOf = ({ runtime }: SimNode): RuntimeNodeApi => createNodeApi(runtime!);
const slow = { action: { type: 'run', command: 'ok 600000' } } as const;
const longRun: RunSpec = spec([module('one', [], slow)]);

function threeNodes(seed: string) {
  const cluster = steadyCluster({ seed, nodes: 3 });
  const [a, b, c] = cluster.nodes.map(apiOf) as [RuntimeNodeApi, RuntimeNodeApi, RuntimeNodeApi];
  return { cluster, a, b, c, done: <T>(work: Promise<T>) => within(cluster, work) };
}

function twoNodes(seed: string) {
  const stage = new Stage({ seed, mutants: new Set() }, { nodes: 2, takeover: 'two' });
  stage.form();
  const { leader } = stage;
  return { stage, leader, other: stage.others(leader)[0]! };
}

test('a request key makes pause, resume, cancel and remove idempotent across nodes', async () => {
  const { a, b, c, done } = threeNodes('keys');
  const { runId } = await done(a.submit(longRun));
  assert.equal((await done(a.pause(runId, '', key))).phase, 'paused');
  assert.equal((await done(b.resume(runId, key))).paused, null);
  const repeated = await done(c.pause(runId, '', key));
  assert.deepEqual([repeated.paused, repeated.changed], [null, true]);
  assert.equal((await done(a.cancel(runId, '', key))).warning, undefined);
  assert.equal((await done(b.cancel(runId, '', key))).phase, 'cancelled');
  assert.equal((await done(c.resume(runId, key))).phase, 'cancelled');
  await assert.rejects(done(c.cancel(runId, '', { requestKey: 'new' })), { code: 'RUN_FINAL' });
  await done(a.remove(runId, key));
  assert.deepEqual(await done(b.remove(runId.slice(0, 4), key)), { runId });
  await assert.rejects(done(b.remove(runId, { requestKey: 'new' })), { code: 'RUN_NOT_FOUND' });
});

test('retrying a request to cancel `latest` does not cancel a newer run', async () => {
  const { a, b, done } = threeNodes('latest');
  const first = await done(a.submit(longRun));
  await done(a.cancel('latest', '', key));
  const { runId } = await done(a.submit(longRun));
  assert.equal((await done(b.cancel('latest', '', key))).runId, first.runId);
  assert.equal((await done(b.summary(runId))).finishedAt, 0);
  assert.equal((await done(b.cancel(runId, '', key))).phase, 'cancelled');
});

test('a delayed duplicate of a drain or pause request does not take effect again', async () => {
  const { a, b, done } = threeNodes('late');
  const [one, two] = a.nodes().map(({ nodeId }) => nodeId) as string[];
  await done(a.drain(one!, true, key));
  await done(a.drain(two!, true, key));
  await done(a.drain(one!, false, key));
  await done(b.drain(one!, true, key));
  assert.deepEqual(
    (await done(b.listRows('drains'))).map((row) => row.key),
    [two],
  );
  await done(a.pauseQueue('', key));
  await done(a.resumeQueue(key));
  assert.equal((await done(b.pauseQueue('', key))).paused, null);
  assert.equal((await done(b.resumeQueue(key))).changed, true);
});

test('the error for a write with an unknown outcome includes the request key for a retry', async () => {
  const { cluster, done } = threeNodes('unknown');
  const leader = leaderOf(cluster);
  const pending = apiOf(leader).pauseQueue();
  leader.runtime!.stop();
  await assert.rejects(
    done(pending),
    (error) => isSkeinError(error) && typeof error.data['requestKey'] === 'string',
  );
});

test('both sides of a partition show a warning until they merge, and manual fencing is idempotent', async () => {
  const { stage, leader, other } = twoNodes('warning');
  const done = <T>(work: Promise<T>) => within(stage.cluster, work);
  await done(apiOf(leader).drain(other.name, true));
  assert.equal(apiOf(leader).partitionWarning(), undefined);
  stage.cut(leader, other);
  stage.until('the takeover', () => apiOf(other).status().apart !== undefined, 60_000, 100);
  for (const [here, there] of [
    [leader, other],
    [other, leader],
  ] as const) {
    const { warning } = await done(apiOf(here).pauseQueue());
    assert.deepEqual(
      warning?.nodes.map(({ name }) => name),
      [there.name],
    );
  }
  await done(apiOf(other).vouch(leader.name, 'me', key));
  await done(apiOf(other).vouch(leader.name, 'me', key));
  await assert.rejects(done(apiOf(other).vouch(leader.name, 'me')), { code: 'NODE_NOT_FOUND' });
  stage.heal(leader, other);
  stage.run(60_000);
  for (const node of [leader, other]) assert.equal(apiOf(node).partitionWarning(), undefined);
});

test('deleting a run during a partition warns that the other side may keep it', async () => {
  const { stage, leader, other } = twoNodes('deletion');
  const done = <T>(work: Promise<T>) => within(stage.cluster, work);
  const api = apiOf(leader);
  const { runId } = await done(
    api.submit(spec([module('one', [], { action: { type: 'run', command: 'ok 1' } })])),
  );
  await done(api.wait(runId));
  stage.cut(leader, other);
  stage.until('the takeover', () => apiOf(other).status().apart !== undefined, 60_000, 100);
  const { warning } = await done(api.remove(runId));
  assert.match(warning?.message ?? '', /unless a user has kept it/);
});

test('a repeated request to leave the cluster succeeds without causing a warning', async () => {
  const { stage, leader, other } = twoNodes('left');
  const api = apiOf(other);
  await within(stage.cluster, Promise.all([api.leave(), api.leave()]));
  await within(stage.cluster, api.leave());
  stage.run(30_000);
  assert.equal(apiOf(leader).partitionWarning(), undefined);
});

test('a cluster recovery request can be retried on any node with the same request key', async () => {
  const stage = new Stage({ seed: 'recover', mutants: new Set() }, { nodes: 5 });
  stage.form();
  const [a, b, ...lost] = stage.cluster.nodes as [SimNode, SimNode, ...SimNode[]];
  for (const node of lost) stage.crash(node);
  stage.until('the stall', () => a.runtime!.phase === 'stalled', 60_000, 100);
  const api = apiOf(a);
  await within(stage.cluster, api.recoverCluster(key));
  await within(stage.cluster, api.recoverCluster(key));
  stage.run(20_000);
  await within(stage.cluster, apiOf(b).recoverCluster(key));
  await assert.rejects(within(stage.cluster, api.recoverCluster()), { code: 'REQUEST_INVALID' });
});
