/** A wait ends if its run is removed before the waiting node has seen the run end. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../../runtime/within.ts';

/** Starts a long run, and a wait for it on `node` that resolves to its error code. */
async function waitOn(scene: Scene, node: SimNode) {
  const key = scene.submit(chain(600_000));
  scene.run(500);
  const { runId, number } = scene.runOf(key)!;
  const api = createNodeApi(node.runtime!);
  const code = api.wait(runId).catch((error: unknown) => isSkeinError(error) && error.code);
  await within(scene.cluster, api.run(runId, { consistency: 'strong' }));
  const removeOn = (other: SimNode): void => {
    send(scene, other, { type: 'cancel', run: number, reason: '' });
    send(scene, other, { type: 'removeRun', run: number });
  };
  return { code, removeOn };
}

const init = { seed: 'removed-waits', mutants: new Set<string>() };

test('waiting for a run fails if a snapshot shows that the run was removed', async () => {
  const storage = { snapshotEntries: 1, tailEntriesMax: 0, snapshotLogBytesMax: 0 };
  const scene = new Scene(init, { nodes: 2, storage });
  scene.form();
  const [first, second] = pairOf(scene);
  const { code, removeOn } = await waitOn(scene, second);
  scene.isolate(second);
  scene.run(10_000);
  removeOn(first);
  for (let runs = 0; runs < 5; runs++) scene.submit(chain(10, 10), { node: first });
  scene.run(2000);
  // The restart drops the events that the leader could still have replayed.
  scene.crash(first);
  scene.boot(first);
  scene.healAll();
  assert.equal(await within(scene.cluster, code), 'RUN_NOT_FOUND');
});

test('waiting for a run fails if the merge target has removed the run', async () => {
  const scene = new Scene(init, TWO_NODES);
  scene.form();
  const [first, second] = pairOf(scene);
  const { code, removeOn } = await waitOn(scene, first);
  partition(scene, second);
  removeOn(second);
  merge(scene);
  assert.equal(await within(scene.cluster, code), 'RUN_NOT_FOUND');
});
