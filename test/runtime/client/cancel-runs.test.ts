/** Cancels the runs of a list on a simulated cluster, through a failover and a partition. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { merge, pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import {
  SMALL_WINDOWS,
  Tasks,
  type StartedJob,
} from '../../../sim/scenarios/stored-jobs/script.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../within.ts';

const filter = { state: 'ready' } as const;

function newScene(scenery: ConstructorParameters<typeof Scene>[1]): Scene {
  const scene = new Scene({ seed: 'cancel-runs', mutants: new Set() }, scenery);
  scene.form();
  return scene;
}

/** Counts the ready jobs, and returns a function that cancels them through a node. */
async function count({ cluster }: Scene, node: SimNode) {
  const list = createNodeApi(node.runtime!).runList({ ...filter, limit: 1, consistency: 'strong' });
  const selection = { filter, asOf: (await within(cluster, list)).asOf! };
  // The checkers then allow the jobs that exist now, and no others, to end without having run.
  cluster.checkers.jobs.cancelOfTaskAsked('mail', '')();
  return (through: SimNode) => createNodeApi(through.runtime!).cancelRuns(selection);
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
  const { appliedIndex } = state;
  const outcome = cancel(gateway);
  // The leader dies when it has applied the cancel, before the gateway has its reply.
  while (state.appliedIndex === appliedIndex) {
    scene.run(0.1);
    for (let turn = 0; turn < 10; turn++) await Promise.resolve();
  }
  scene.crash(leader, 'power');
  assert.deepEqual(await within(scene.cluster, outcome), { done: 20, skipped: 0 });
  assert.deepEqual(await within(scene.cluster, cancel(other)), { done: 0, skipped: 20 });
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
    // The merge target accepts the request again, and the source's count is no longer valid.
    const repeated = within(scene.cluster, cancel(here));
    if (side === 0) await assert.rejects(repeated, /split or merged/);
    else assert.deepEqual(await repeated, { done: 0, skipped: 12 });
    assertOnlyRan(scene, tasks, elsewhere, jobs);
  });
