/**
 * Goal: on every node, and despite failures, each API call either resolves or rejects with a
 * meaningful error code.
 */
import assert from 'node:assert/strict';
import test, { mock } from 'node:test';
import { leaderOf, steadyCluster } from '../../sim/scenarios/steady.ts';
import type { SimNode } from '../../sim/sim-node.ts';
import type { Json, RunSpec } from '../../src/core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../src/errors.ts';
import type { RunEvent } from '../../src/runtime/api.ts';
import { ClusterClient } from '../../src/runtime/client/cluster-client.ts';
import { createNodeApi, type RuntimeNodeApi } from '../../src/runtime/node-api.ts';
import type { NodeRuntime } from '../../src/runtime/node-runtime.ts';
import { module, spec } from '../core/cell/support/cells.ts';
import { within } from './within.ts';

function apiOf(node: SimNode): RuntimeNodeApi {
  return createNodeApi(node.runtime!);
}

function takes(ms: number): RunSpec {
  return spec([module('one', [], { action: { type: 'run', command: `ok ${ms}` } })]);
}

/** The time that a new cell needs to raise its protocol level. */
const LEVEL_MS = 15_000;

const code = (expected: string) => (error: { code?: string }) => error.code === expected;

test('every node accepts a run, detects a duplicate submission and reports the result', async () => {
  const cluster = steadyCluster({ seed: 'api', nodes: 3 });
  const apis = cluster.nodes.map(apiOf);
  for (const api of apis) {
    const { runId, duplicate } = await within(
      cluster,
      api.submit(takes(200), { requestKey: `key-${apis.indexOf(api)}` }),
    );
    assert.ok(!duplicate);
    assert.ok(
      (await within(cluster, api.submit(takes(200), { requestKey: `key-${apis.indexOf(api)}` })))
        .duplicate,
    );
    const views = await within(cluster, Promise.all(apis.map((other) => other.wait(runId))));
    assert.deepEqual(
      views.map(({ phase }) => phase),
      ['succeeded', 'succeeded', 'succeeded'],
    );
    assert.equal(
      (await within(cluster, api.wait(runId.slice(0, 8)))).phase,
      'succeeded',
      'at once, since it is over',
    );
  }
  assert.equal((await within(cluster, apis[0]!.runs({ consistency: 'strong' }))).length, 3);
  assert.equal((await within(cluster, apis[0]!.runs({ phase: 'failed' }))).length, 0);
});

test('every node rejects a request key reused for a different submission or rerun', async () => {
  const cluster = steadyCluster({ seed: 'keys', nodes: 3 });
  const apis = cluster.nodes.map(apiOf);
  const [api] = apis;
  const { runId } = await within(cluster, api!.submit(takes(200), { requestKey: 'k' }));
  const isRefused = async (work: Promise<unknown>): Promise<void> =>
    assert.rejects(within(cluster, work), code('REQUEST_KEY_USED'));
  const isRefusedEverywhere = async (): Promise<void> => {
    for (const each of apis) {
      await isRefused(each.submit(takes(300), { requestKey: 'k' }));
      assert.ok((await within(cluster, each.submit(takes(200), { requestKey: 'k' }))).duplicate);
    }
  };
  cluster.run(LEVEL_MS);
  await isRefusedEverywhere();
  await within(cluster, api!.wait(runId));
  await isRefusedEverywhere();
  await isRefused(api!.rerun(runId, { requestKey: 'k' }));
  const again = await within(cluster, api!.rerun(runId, { requestKey: 'again' }));
  await within(cluster, api!.wait(again.runId));
  assert.ok((await within(cluster, api!.rerun(runId, { requestKey: 'again' }))).duplicate);
  await isRefused(api!.rerun(again.runId, { requestKey: 'again' }));
  await isRefused(api!.submit(takes(200), { requestKey: 'again' }));
});

test('every node immediately reports a newly submitted run as the latest run', async () => {
  const cluster = steadyCluster({ seed: 'latest', nodes: 4 });
  const apis = cluster.nodes.map(apiOf);
  for (const api of apis)
    await assert.rejects(within(cluster, api.summary('latest')), code('RUN_NOT_FOUND'));
  for (const api of apis) {
    const { runId } = await within(cluster, api.submit(takes(100)));
    const seen = await within(cluster, Promise.all(apis.map((other) => other.run('latest'))));
    assert.deepEqual(new Set(seen.map((run) => run.runId)), new Set([runId]));
    assert.equal((await within(cluster, api.wait('latest'))).runId, runId);
  }
});

test('a finished run can be removed from all nodes, but an active run cannot', async () => {
  const cluster = steadyCluster({ seed: 'removed', nodes: 3 });
  cluster.run(LEVEL_MS);
  const apis = cluster.nodes.map(apiOf);
  const { runId } = await within(cluster, apis[0]!.submit(takes(1000)));
  for (const api of apis)
    await assert.rejects(within(cluster, api.remove(runId)), code('RUN_LIVE'));
  await within(cluster, apis[1]!.wait(runId));
  assert.equal((await within(cluster, apis[2]!.remove(runId))).runId, runId);
  for (const api of apis) {
    await assert.rejects(
      within(cluster, api.run(runId, { consistency: 'strong' })),
      code('RUN_NOT_FOUND'),
    );
    await assert.rejects(within(cluster, api.remove(runId)), code('RUN_NOT_FOUND'));
  }
});

test('selects modules to rerun by name', async () => {
  const cluster = steadyCluster({ seed: 'again', nodes: 3 });
  cluster.run(LEVEL_MS);
  const api = apiOf(cluster.nodes[0]!);
  const { runId } = await within(
    cluster,
    api.submit(
      spec(
        [[], [0], [0]].map((needs, at) =>
          module(['fetch', 'encode', 'notes'][at]!, needs, {
            action: { type: 'run', command: 'ok 100' },
          }),
        ),
      ),
    ),
  );
  await within(cluster, api.wait(runId));
  await assert.rejects(
    within(cluster, api.rerun(runId, { modules: ['enc', 'nothing'] })),
    code('MODULE_NOT_FOUND'),
  );
  const again = await within(cluster, api.rerun(runId, { modules: ['enc'] }));
  const { moduleList } = await within(cluster, api.wait(again.runId));
  assert.deepEqual(
    moduleList.map(({ phase }) => phase),
    ['cached', 'succeeded', 'cached'],
  );
});

test('a rejected API request includes an error code', async () => {
  const cluster = steadyCluster({ seed: 'refusals', nodes: 3 });
  const api = apiOf(cluster.nodes[0]!);
  await assert.rejects(within(cluster, api.run('nothing')), code('RUN_NOT_FOUND'));
  await assert.rejects(within(cluster, api.wait('nothing')), code('RUN_NOT_FOUND'));
  await assert.rejects(within(cluster, api.cancel('nothing')), code('RUN_NOT_FOUND'));
  await assert.rejects(within(cluster, api.drain('nobody', true)), code('NODE_NOT_FOUND'));
  const { runId } = await within(cluster, api.submit(takes(60_000)));
  assert.equal((await within(cluster, api.cancel(runId, 'x'.repeat(10_000)))).phase, 'cancelled');
  await assert.rejects(
    within(cluster, api.cancel(runId)),
    (error) =>
      isSkeinError(error, 'RUN_FINAL') && error.message.endsWith('has already been cancelled'),
  );
});

test('retrying a cancellation after a lost reply succeeds unless the run ended for another reason', async () => {
  for (const phase of ['cancelled', 'succeeded']) {
    const seen = [
      { number: 5, final: false, summary: { phase: 'running' } },
      { number: 5, final: true, summary: { phase } },
    ];
    const runtime = {
      context: { ports: { clock: { wall: () => 0 }, random: { bytes: () => new Uint8Array(10) } } },
      read: (
        _query: string,
        _argument: Json,
        _strong: boolean,
        done: (error: undefined, answer: unknown) => void,
      ) => done(undefined, seen.shift()),
      write: (_request: unknown, done: (error: SkeinError) => void) =>
        done(new SkeinError('RUN_FINAL', 'the second try finds it so')),
    };
    const api = createNodeApi(runtime as unknown as NodeRuntime);
    const warning = mock.method(ClusterClient.prototype, 'partitionWarning', () => undefined);
    const cancel = api.cancel('run');
    if (phase === 'cancelled') assert.equal((await cancel).phase, phase);
    else await assert.rejects(cancel, code('RUN_FINAL'));
    warning.mock.restore();
  }
});

test('waiting for a run ends when the caller aborts or the node stops', async () => {
  const cluster = steadyCluster({ seed: 'waiting', nodes: 1 });
  const [node] = cluster.nodes;
  const api = apiOf(node!);
  const { runId } = await within(cluster, api.submit(takes(600_000)));
  const abort = new AbortController();
  const first = api.wait(runId, abort.signal);
  const second = api.wait(runId);
  cluster.run(1000);
  for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
  abort.abort();
  await assert.rejects(first, (error: Error) => error.name === 'AbortError');
  node!.incarnation!.process.run(() => node!.runtime!.stop());
  await assert.rejects(second, code('NODE_STOPPING'));
  await assert.rejects(within(cluster, api.runs()), code('NODE_STOPPING'));
  await assert.rejects(within(cluster, api.submit(takes(1))), code('NODE_STOPPING'));
});

test('a submission fails without a quorum, and a later retry results in exactly one run', async () => {
  const cluster = steadyCluster({ seed: 'no-quorum', nodes: 3 });
  const [node, ...others] = cluster.nodes;
  for (const other of others) cluster.crashNode(other, 'process');
  const api = apiOf(node!);
  await assert.rejects(
    within(cluster, api.submit(takes(1), { requestKey: 'k' })),
    code('NO_QUORUM'),
  );
  for (const other of others) cluster.bootNode(other);
  const { runId } = await within(cluster, api.submit(takes(1), { requestKey: 'k' }));
  assert.equal((await within(cluster, api.wait(runId))).phase, 'succeeded');
  assert.equal((await within(cluster, api.runs())).length, 1);
});

test('a node that has been offline for long keeps its last known details [full]', () => {
  const cluster = steadyCluster({ seed: 'long-offline', nodes: 3 });
  const leader = leaderOf(cluster);
  const lost = cluster.nodes.find((node) => node !== leader)!;
  const details = () => {
    const { addresses, version, capabilities } = apiOf(leader)
      .nodes()
      .find(({ nodeId }) => nodeId === lost.id)!;
    return { addresses, version, capabilities };
  };
  const online = details();
  cluster.crashNode(lost, 'power');
  const isSilent = (): boolean => leader.runtime!.beacons.node(lost.id) === undefined;
  assert.ok(cluster.runUntil(isSilent, 700_000));
  assert.deepEqual(details(), online);
});

test('runs are found by branch, tag and commit only on request', async () => {
  const cluster = steadyCluster({ seed: 'find-git', nodes: 1 });
  cluster.run(LEVEL_MS);
  const api = apiOf(cluster.nodes[0]!);
  const git = { branch: 'fix/Login', tag: 'v2.4', commit: `${'feed'.repeat(9)}beef`, dirty: false };
  await within(cluster, api.submit({ ...takes(1), git }));
  await within(cluster, api.submit(takes(1)));
  const counts = [];
  for (const find of ['x/login', 'v2.4', 'FEEDfee', 'beef', 'main'])
    counts.push((await within(cluster, api.runList({ find, findGit: true, limit: 5 }))).count);
  assert.deepEqual(counts, [1, 1, 1, 0, 0]);
  assert.equal((await within(cluster, api.runList({ find: 'x/login', limit: 5 }))).count, 0);
});

test('a member that was removed while offline does not answer from its stale state', async () => {
  const cluster = steadyCluster({ seed: 'left-out', nodes: 9 });
  const leader = leaderOf(cluster);
  const inConfig = (node: SimNode): boolean => {
    const { voters, standbys, outgoing } = leaderOf(cluster).replica!.config;
    return [...voters, ...standbys, ...outgoing].some((member) => member.startsWith(node.id));
  };
  const away = cluster.nodes.find(
    (node) =>
      node !== leader && leader.replica!.config.voters.some((member) => member.startsWith(node.id)),
  )!;
  const { runId } = await within(cluster, apiOf(leader).submit(takes(20_000)));
  cluster.run(500);
  cluster.crashNode(away, 'process');
  assert.ok(
    cluster.runUntil(() => !inConfig(away), 60_000),
    'its place is given to another',
  );
  cluster.bootNode(away);
  cluster.run(10_000);
  assert.ok(
    away.replica !== undefined && !inConfig(away),
    'it holds an old log and nobody sends it more',
  );
  const api = apiOf(away);
  const events: RunEvent[] = [];
  api.watch(runId, 0, (event) => events.push(event));
  assert.equal((await within(cluster, api.wait(runId))).phase, 'succeeded');
  assert.equal((await within(cluster, api.run(runId))).phase, 'succeeded');
  cluster.run(1000);
  assert.equal(events.at(-1)?.phase, 'succeeded');
  assert.notEqual(api.status().leader, '');
});
