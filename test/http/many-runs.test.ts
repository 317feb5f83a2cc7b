/** Reruns the runs of a list on a simulated cluster, through a failover and a partition. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { merge, pairOf, partition, TWO_NODES } from '../../sim/scenarios/apart.ts';
import { Scene } from '../../sim/scenarios/scene.ts';
import { SMALL_WINDOWS, Tasks } from '../../sim/scenarios/stored-jobs/script.ts';
import type { SimNode } from '../../sim/sim-node.ts';
import type { RunListJson } from '../../src/http/views/run-lists.ts';
import { createNodeApi } from '../../src/runtime/node-api.ts';
import { testServer } from './support.ts';

const JOBS = 6;
const ALL_DONE = { done: JOBS, skipped: 0, refused: 0 };

function stage(scenery: ConstructorParameters<typeof Scene>[1]) {
  const { capabilities } = SMALL_WINDOWS;
  const scene = new Scene({ seed: 'many-runs', mutants: new Set() }, { ...scenery, capabilities });
  scene.form();
  const tasks = new Tasks(scene, 'mail');
  const jobs = tasks.start(scene.leader, 'mail', JOBS);
  tasks.cancelWaiting(scene.leader, 'mail');

  /** @param onStep Is called whenever virtual time has advanced. */
  async function send<T>(node: SimNode, request: object, onStep?: () => void): Promise<T> {
    const pending = testServer({ api: createNodeApi(node.runtime!) }).request(request);
    while ((await Promise.race([pending, setImmediate()])) === undefined) {
      scene.run(2);
      onStep?.();
    }
    return (await pending).json<T>();
  }

  /** Counts the cancelled jobs, and returns a function that reruns them through a node. */
  async function count(node: SimNode) {
    const url = '/api/v1/runs?state=cancelled&select=all&consistency=strong';
    const { selection } = await send<RunListJson>(node, { url });
    return (through: SimNode, key: string, onStep?: () => void): Promise<object> => {
      const [headers, payload] = [{ 'idempotency-key': key }, { selection, failedOnly: true }];
      return send(through, { method: 'POST', url: '/api/v1/runs:rerun', headers, payload }, onStep);
    };
  }

  function assertEachRunsOnce(): void {
    tasks.setPaused(scene.newLeader(), false, 'mail');
    tasks.demandDrained();
    tasks.demandRuns(jobs, 1);
  }

  return { scene, count, assertEachRunsOnce };
}

test('a rerun of a list outlasts its leader, and its repeat starts nothing [full]', async () => {
  const { scene, count, assertEachRunsOnce } = stage({ nodes: 3 });
  const [leader, gateway, other] = scene.three();
  const rerun = await count(gateway);
  const { runs } = scene.replica(leader).state;
  let hasCrashed = false;
  const outcome = await rerun(gateway, 'repair', () => {
    if (hasCrashed || runs.size < JOBS + 2) return;
    assert.ok(runs.size < 2 * JOBS, 'the rerun has ended before the crash');
    scene.crash(leader, 'power');
    hasCrashed = true;
  });
  assert.ok(hasCrashed);
  assert.partialDeepStrictEqual(outcome, ALL_DONE);
  assert.partialDeepStrictEqual(await rerun(other, 'repair'), ALL_DONE);
  assert.partialDeepStrictEqual(await rerun(other, 'another'), { done: 0, skipped: JOBS });
  scene.boot(leader);
  assertEachRunsOnce();
});

test('only one side of a partition reruns a list, and each job runs once after the merge [full]', async () => {
  const { scene, count, assertEachRunsOnce } = stage(TWO_NODES);
  const [voter, standby] = pairOf(scene);
  partition(scene, standby);
  const [rerunHere, rerunThere] = [await count(voter), await count(standby)];
  assert.partialDeepStrictEqual(await rerunHere(voter, 'repair'), ALL_DONE);
  for (const key of ['repair', 'another'])
    assert.partialDeepStrictEqual(await rerunThere(standby, key), { done: 0, refused: JOBS });
  merge(scene);
  assert.partialDeepStrictEqual(await rerunThere(voter, 'repair'), ALL_DONE);
  assert.partialDeepStrictEqual(await rerunHere(voter, 'repair'), { code: 'REQUEST_INVALID' });
  assertEachRunsOnce();
});
