/** Cancels many jobs on a simulated cluster: of a busy task, and through a failover and a partition. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { merge, pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import {
  SMALL_WINDOWS,
  Tasks,
  type StartedJob,
} from '../../../sim/scenarios/stored-jobs/script.ts';
import type { ExecutionRecord } from '../../../sim/ledger.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { taskRun } from '../../../sim/workload/job-client.ts';
import { isQueued } from '../../../src/core/cell/state/scheduling/queued-ahead.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../within.ts';

const filter = { state: 'ready', selectsAll: true } as const;

function newScene(scenery: ConstructorParameters<typeof Scene>[1]): Scene {
  const scene = new Scene({ seed: 'cancel-runs', mutants: new Set() }, scenery);
  scene.form();
  return scene;
}

/** Counts the ready jobs, and returns a function that cancels them through a node. */
async function count({ cluster }: Scene, node: SimNode) {
  const list = createNodeApi(node.runtime!).runList({ ...filter, limit: 1, consistency: 'strong' });
  const selection = { selection: (await within(cluster, list)).selection! };
  // The checkers then allow the jobs that exist now, and no others, to end without having run.
  cluster.checkers.jobs.cancelOfTaskAsked({ task: 'mail', reason: '', cell: '' })();
  return (through: SimNode, requestKey = 'cancel') =>
    createNodeApi(through.runtime!).cancelRuns(selection, '', { requestKey });
}

function assertOnlyRan(
  scene: Scene,
  tasks: Tasks,
  kept: StartedJob[],
  cancelled: StartedJob[],
): void {
  tasks.setPaused(scene.newLeader(), false, 'mail');
  tasks.demandDrained();
  tasks.demandRuns(cancelled, 0);
  tasks.demandRuns(kept, 1);
  tasks.demandSameIds(scene.leader, cancelled.slice(-3));
}

test('finishes although the leader dies, and a repeated request spares newer jobs [full]', async () => {
  const storage = { jobWindows: SMALL_WINDOWS.storage.jobWindows };
  const scene = newScene({ nodes: 3, ...SMALL_WINDOWS, storage });
  const [leader, gateway, other] = scene.three();
  const tasks = new Tasks(scene, 'mail');
  const jobs = tasks.start(leader, 'mail', 20);
  const cancel = await count(scene, gateway);
  const newer = tasks.start(leader, 'mail', 3);
  const { state } = scene.replica(leader);
  const outcome = cancel(gateway);
  // The leader dies when it has applied the cancel, before the gateway has its reply.
  while (state.backlog.size > 3) {
    scene.run(0.1);
    for (let turn = 0; turn < 10; turn++) await Promise.resolve();
  }
  scene.crash(leader, 'power');
  assert.deepEqual(await within(scene.cluster, outcome), { done: 20, skipped: 0 });
  // With another key, the request is like the repeat of one that its node did not finish.
  for (const key of ['cancel', 'another'])
    assert.deepEqual(await within(scene.cluster, cancel(other, key)), { done: 20, skipped: 0 });
  scene.boot(leader);
  assertOnlyRan(scene, tasks, newer, jobs);
});

for (const side of [0, 1] as const)
  test(`a cancel on side ${side} of a partition outlasts the merge, and spares the other side's jobs [full]`, async () => {
    const scene = newScene({ ...TWO_NODES, ...SMALL_WINDOWS });
    const pair = pairOf(scene);
    const [here, there] = side === 0 ? pair : [pair[1], pair[0]];
    const tasks = new Tasks(scene, 'mail');
    const jobs = tasks.start(pair[0], 'mail', 8);
    partition(scene, pair[1]);
    jobs.push(...tasks.start(here, 'mail', 4));
    const cancel = await count(scene, here);
    const elsewhere = tasks.start(there, 'mail', 4);
    assert.deepEqual(await within(scene.cluster, cancel(here)), { done: 12, skipped: 0 });
    merge(scene);
    assert.deepEqual(await within(scene.cluster, cancel(there)), { done: 12, skipped: 0 });
    // The merge target accepts a new request, and the source's selection is no longer valid.
    const again = within(scene.cluster, cancel(here, 'another'));
    if (side === 0) await assert.rejects(again, /split or merged/);
    else assert.deepEqual(await again, { done: 12, skipped: 0 });
    assertOnlyRan(scene, tasks, elsewhere, jobs);
  });

const BUSY_JOBS = 600;

for (const way of ['a list', 'the queue'] as const)
  test(`cancelling ${way} of a busy task takes back the jobs that are claimed ahead [full]`, async () => {
    const scene = newScene({ nodes: 3, capabilities: SMALL_WINDOWS.capabilities });
    const [leader, gateway] = scene.three();
    const { cluster } = scene;
    const tasks = new Tasks(scene);
    const begun: ExecutionRecord[] = [];
    cluster.ledger.watchers.push({
      opened: (record) => begun.push(record),
      closed: () => undefined,
    });
    tasks.client.deploy(leader, taskRun('mail', { kind: 'ok', durationMs: 40 }));
    scene.run(1000);
    tasks.setPaused(leader, true, 'mail');
    tasks.sendAll(leader, tasks.newJobs(leader, 'mail', BUSY_JOBS));
    const cancelList = await count(scene, gateway);
    const cancel = async (): Promise<number> => {
      if (way === 'a list') return (await cancelList(gateway)).done;
      const api = createNodeApi(gateway.runtime!);
      return (await api.cancelJobs('mail', '', { requestKey: 'cancel' })).cancelled;
    };
    tasks.setPaused(leader, false, 'mail');
    const queued = (): number =>
      [...scene.replica(leader).state.runs.values()].filter(({ modules }) => modules.some(isQueued))
        .length;
    scene.until('jobs are claimed ahead', () => queued() >= 20, 10_000);

    const [begunBefore, queuedBefore] = [begun.length, queued()];
    const cancelled = await within(cluster, cancel());
    const begunByReply = begun.length;
    tasks.demandDrained();
    assert.equal(begun.length, begunByReply, 'a job has begun after the reply');
    assert.ok(
      begun.every(({ ok }) => ok),
      'a job was stopped',
    );
    assert.equal(cancelled, BUSY_JOBS - begun.length);
    // The nodes continue until the recall reaches them, but do not work through their queues.
    assert.ok(begun.length - begunBefore < queuedBefore / 2);
    assert.equal(await within(cluster, cancel()), cancelled);
  });
