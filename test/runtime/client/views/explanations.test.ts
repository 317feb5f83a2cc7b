/**
 * Goal: any node can explain why a module is not running using the leader's view, can pause and
 * resume, and reports a missing leader.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import type { Cluster } from '../../../../sim/cluster.ts';
import { leaderOf, steadyCluster } from '../../../../sim/scenarios/steady.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import type { ModuleSpec, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import type { RunEvent } from '../../../../src/runtime/api.ts';
import { Explainer } from '../../../../src/core/plan/explain/explain.ts';
import { runExplanation } from '../../../../src/runtime/client/views/explanations.ts';
import { createNodeApi, type RuntimeNodeApi } from '../../../../src/runtime/node-api.ts';
import { module, spec, type ModuleSketch } from '../../../core/cell/support/cells.ts';
import { Files, left, makes } from '../../../core/cell/support/files-cells.ts';
import { within } from '../../within.ts';

function apiOf(node: SimNode): RuntimeNodeApi {
  return createNodeApi(node.runtime!);
}

function work(
  name: string,
  ms: number,
  needs: readonly number[] = [],
  more: ModuleSketch = {},
): ModuleSpec {
  return module(name, needs, { action: { type: 'run', command: `ok ${ms}` }, ...more });
}

const nas = { policy: { priority: 0, limits: [{ key: 'nas', max: 1 }], hedgeFactor: 0 } };

async function submit(cluster: Cluster, whole: RunSpec): Promise<string> {
  const { runId } = await within(cluster, apiOf(cluster.nodes[0]!).submit(whole));
  cluster.run(500);
  return runId;
}

const code = (expected: string) => (error: { code?: string }) => error.code === expected;

test('a run paused on one node appears paused everywhere, and can be resumed on another', async () => {
  const cluster = steadyCluster({ seed: 'pause-run', nodes: 3 });
  const apis = cluster.nodes.map(apiOf);
  const runId = await submit(cluster, spec([work('a', 2_000), work('b', 10, [0])]));
  const events: RunEvent[] = [];
  apis[2]!.watch(runId, 0, (event) => events.push(event));
  const first = await within(cluster, apis[1]!.pause(runId, 'disk is full'));
  assert.deepEqual(
    [first.changed, first.phase, first.paused?.reason],
    [true, 'paused', 'disk is full'],
  );
  assert.equal((await within(cluster, apis[2]!.pause(runId, 'again'))).changed, false);
  cluster.run(10_000);
  for (const api of apis) {
    const view = await within(cluster, api.run(runId));
    assert.deepEqual(
      [view.phase, view.paused?.reason, view.moduleList.map(({ phase }) => phase)],
      ['paused', 'disk is full', ['succeeded', 'ready']],
    );
    const { reasons } = await within(cluster, api.explain(runId, 'b'));
    assert.deepEqual(
      reasons.map(({ code: word }) => word),
      ['run-paused'],
    );
  }
  assert.equal((await within(cluster, apis[2]!.resume(runId))).changed, true);
  assert.equal((await within(cluster, apis[1]!.wait(runId))).phase, 'succeeded');
  cluster.run(1_000);
  const told = events
    .filter(({ type }) => type === 'run')
    .map(({ phase, note }) => `${phase} ${note}`.trim());
  assert.deepEqual(told, ['queued', 'paused disk is full', 'running', 'succeeded']);
  await assert.rejects(within(cluster, apis[0]!.resume(runId)), code('RUN_FINAL'));
  await assert.rejects(within(cluster, apis[0]!.pause('nothing')), code('RUN_NOT_FOUND'));
});

test('a run is blocked by full disks, and then by the loss of the quorum', async () => {
  const cluster = steadyCluster({ seed: 'blocked', nodes: 3 });
  const follower = cluster.nodes.find((node) => node !== leaderOf(cluster))!;
  const api = apiOf(follower);
  const wait = async () => (await within(cluster, api.activeRuns())).waiting[0]!;
  await within(cluster, api.pauseQueue());
  await submit(cluster, spec([work('a', 10)]));
  for (const node of cluster.nodes) node.diskRoom = { free: 0, total: 1e12 };
  cluster.run(15_000);
  await within(cluster, api.resumeQueue());
  const { blocked, text } = await wait();
  assert.deepEqual([blocked, text.match(/has a full disk/g)?.length], [true, 3]);
  for (const node of cluster.nodes) if (node !== follower) cluster.crashNode(node, 'process');
  assert.ok(cluster.runUntil(() => !api.status().quorum, 30_000));
  assert.equal((await wait()).code, 'no-leader');
});

test('a module in a cancelled run reports its remaining grace period', async () => {
  const cluster = steadyCluster({ seed: 'grace', nodes: 3 });
  const api = apiOf(cluster.nodes[1]!);
  const stubborn = module('a', [], { action: { type: 'run', command: 'late 600000' } });
  const runId = await submit(cluster, spec([{ ...stubborn, graceMs: 60_000 }]));
  await within(cluster, api.cancel(runId, ''));
  cluster.run(10_000);
  assert.match(
    (await within(cluster, api.explain(runId, 'a'))).summary,
    /^the run was cancelled; was signalled to stop 1\d s ago and is still running on \S+; it will be killed in [45]\d s, when its `grace` period of 60 s ends$/,
  );
  cluster.run(55_000);
  assert.equal((await within(cluster, api.explain(runId, 'a'))).summary, 'the run was cancelled');
});

test('a queue pause blocks new work, survives a leader change and appears in the status', async () => {
  const cluster = steadyCluster({ seed: 'pause-queue', nodes: 3 });
  const [node] = cluster.nodes.filter((other) => other !== leaderOf(cluster));
  const api = apiOf(node!);
  assert.equal((await within(cluster, api.pauseQueue('new disks'))).changed, true);
  const runId = await submit(cluster, spec([work('a', 10), work('b', 10, [0])]));
  const before = leaderOf(cluster);
  cluster.crashNode(before, 'process');
  assert.ok(
    cluster.runUntil(() => cluster.leader() !== undefined && cluster.leader() !== before, 30_000),
  );
  cluster.run(5_000);
  const queue = await within(cluster, api.queue());
  assert.deepEqual(
    [queue.paused?.reason, queue.runs, queue.modules, queue.oldest?.module],
    [
      'new disks',
      1,
      { waiting: 1, ready: 1, claimed: 0, delayed: 0, completed: 0, failed: 0 },
      'a',
    ],
  );
  assert.equal(api.status().queuePaused?.reason, 'new disks');
  assert.match(
    (await within(cluster, api.explain(runId, 'a'))).summary,
    /^the queue has been paused for \d+ s \(new disks\)$/,
  );
  assert.equal((await within(cluster, api.pauseQueue())).changed, false);
  assert.equal((await within(cluster, api.resumeQueue())).changed, true);
  assert.equal((await within(cluster, api.wait(runId))).phase, 'succeeded');
  assert.equal((await within(cluster, api.resumeQueue())).changed, false);
});

test('every node explains that a module is blocked by a mutex or needs too many CPU slots', async () => {
  const cluster = steadyCluster({ seed: 'explain', nodes: 5 });
  const apis = cluster.nodes.map(apiOf);
  const { slots } = apis[0]!.nodes()[0]!.capabilities;
  const holder = await submit(cluster, spec([work('hold', 600_000, [], nas)]));
  const [node] = (await within(cluster, apis[0]!.run(holder))).moduleList.map((one) => one.node);
  for (const api of apis)
    assert.deepEqual(
      (await within(cluster, api.nodeWork(node!))).modules.map(({ module: name, attempt }) => [
        name,
        attempt,
      ]),
      [['hold', 1]],
    );
  const runId = await submit(
    cluster,
    spec([work('copy', 10, [], nas), work('huge', 10, [], { requires: { cpu: 1_000 } })]),
  );
  for (const api of apis) {
    const copy = await within(cluster, api.explain(runId, 'co'));
    assert.match(
      copy.summary,
      new RegExp(`^mutex nas is held by run \\w+/hold on ${node} for \\d+ s$`),
    );
    assert.equal(copy.nodes.length, 5);
    assert.match(
      (await within(cluster, api.explain(runId, 'huge'))).summary,
      new RegExp(
        `^requires 1000 cpu slots, which no online node has \\(closest match: .* \\(has ${slots}\\)\\)$`,
      ),
    );
  }
  const groups = (await within(cluster, apis[4]!.explainRun(runId))).groups.map(
    ({ modules, reasons }) => [...modules, ...reasons.map((reason) => reason.code)],
  );
  assert.deepEqual(groups, [
    ['copy', 'limit'],
    ['huge', 'unfit'],
  ]);

  const others = cluster.nodes.filter(
    (other) => other !== leaderOf(cluster) && apiOf(other).status().node.name !== node,
  );
  const [drained, silent] = others;
  await within(cluster, apis[0]!.drain(drained!.id, true));
  cluster.crashNode(silent!, 'process');
  cluster.run(1_500);
  const verdicts = async (): Promise<Record<string, string>> => {
    const { nodes } = await within(cluster, apiOf(leaderOf(cluster)).explain(runId, 'copy'));
    return Object.fromEntries(nodes.map(({ nodeId, verdict }) => [nodeId, verdict]));
  };
  const now = await verdicts();
  assert.deepEqual([now[drained!.id], now[silent!.id]], ['drained', 'silent']);
  // By then the node's session has ended, but gossip still lists it.
  cluster.run(60_000);
  const later = await verdicts();
  assert.ok(later[silent!.id] === undefined || later[silent!.id] === 'silent');
  await assert.rejects(
    within(cluster, apis[0]!.explain(runId, 'nothing')),
    code('MODULE_NOT_FOUND'),
  );
  await assert.rejects(within(cluster, apis[0]!.explain(runId, '')), code('MODULE_NOT_FOUND'));
});

test('without a quorum, a node returns its local state and reports that there is no leader', async () => {
  const cluster = steadyCluster({ seed: 'leaderless', nodes: 3 });
  const [node, ...others] = cluster.nodes;
  const api = apiOf(node!);
  const runId = await submit(cluster, spec([work('a', 600_000), work('b', 10, [0])]));
  for (const other of others) cluster.crashNode(other, 'process');
  cluster.run(30_000);
  const { reasons } = await within(cluster, api.explain(runId, 'b'));
  assert.deepEqual(
    reasons.map((reason) => reason.code),
    ['no-leader', 'needs'],
  );
  assert.deepEqual((await within(cluster, api.explainRun(runId))).groups, []);
  await assert.rejects(
    within(cluster, api.pause(runId)),
    (error: { code?: string }) => error.code === 'NO_QUORUM' || error.code === 'NO_LEADER',
  );
});

test('reports why a run is waiting even though all its results are cached', () => {
  const cell = new Files('a');
  const cached = [module('m', [], { ...makes([], 'o'), cache: true })];
  cell.done(cell.submit(cached), 0, 'a', left('o'));
  const run = cell.submit(cached);
  cell.apply({ type: 'reuse', claims: [{ run, module: 0, session: cell.sessions['a']! }] });
  const { phase, summary } = runToCompletion((slice) =>
    runExplanation(cell.state, cell.state.runs.get(run)!, new Explainer(cell.state), 0, slice),
  );
  assert.deepEqual(
    [phase, summary],
    [
      'running',
      '0 running, 0 ready, 0 waiting for dependencies; checking that the files of 1 earlier result still exist',
    ],
  );
});

test('the explanation for a pending `wait` module lists no nodes', async () => {
  const cluster = steadyCluster({ seed: 'closed-wait', nodes: 1 });
  const api = apiOf(cluster.nodes[0]!);
  const wait = { kind: 'event', event: 'go', message: '', durationMs: 0 } as const;
  const runId = await submit(cluster, spec([work('a', 2_000), module('gate', [0], { wait })]));
  await within(cluster, api.pause(runId, ''));
  for (const expected of ['needs', 'run-paused']) {
    const { reasons, nodes } = await within(cluster, api.explain(runId, 'gate'));
    assert.deepEqual([reasons[0]!.code, nodes], [expected, []]);
    cluster.run(3_000);
  }
});

test('the explanation for a queued module does not claim that nodes lack a session', async () => {
  const cluster = steadyCluster({ seed: 'explain-queued', nodes: 1 });
  const api = apiOf(cluster.nodes[0]!);
  const modules = Array.from({ length: 100 }, (_, index) => work(`m${index}`, 400));
  const runId = await submit(cluster, spec(modules));
  cluster.run(500);
  const explanations = await within(
    cluster,
    Promise.all(modules.map(({ name }) => api.explain(runId, name))),
  );
  const queued = explanations.filter(({ summary }) => summary.startsWith('queued on'));
  assert.ok(queued.length > 0, 'no module is queued');
  for (const { nodes } of queued) assert.deepEqual(nodes, []);
});
