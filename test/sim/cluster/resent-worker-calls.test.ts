/** A node resends the call of an HTTP worker whose reply it did not get. The call counts once. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { WorkerClient } from '../../../sim/http-workers/client.ts';
import { ScriptedWorker } from '../../../sim/http-workers/scripted-worker.ts';
import { merge, pairOf, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import type { Done } from '../../../src/features/http-workers/runtime/api.ts';

function twoNodes() {
  const scene = new Scene({ seed: 'resent', mutants: new Set() }, TWO_NODES);
  scene.form();
  const [leader, standby] = pairOf(scene);
  const rowsOn = (node: SimNode): number =>
    scene.replica(node).state.tables.workers.rows.get('w')?.length ?? 0;
  /** Sends a call through the standby, which receives nothing until `meanwhile` has returned. */
  const resend = (call: (done: Done<unknown>) => void, meanwhile: () => void): void => {
    const errors: unknown[] = [];
    scene.cutOneWay(leader, standby);
    call((error) => errors.push(error));
    scene.run(200);
    meanwhile();
    scene.until('the reply', () => errors.length > 0, 20_000, 10);
    assert.deepEqual(errors, [undefined]);
  };
  /** Lets the standby found a cell, which lacks what the leader has just committed. */
  const takeOver = (): void => {
    scene.isolate(standby);
    standby.incarnation!.process.run(() => standby.runtime!.host.takeOver(false));
  };
  const client = new WorkerClient(scene.cluster, { id: 'w' });
  return { scene, leader, standby, client, rowsOn, resend, takeOver };
}

test('a registration that two cells applied is one row, which a removal on either side deletes', () => {
  const { scene, leader, standby, client, rowsOn, resend, takeOver } = twoNodes();
  resend((done) => client.register(standby, done), takeOver);
  assert.deepEqual([rowsOn(leader), rowsOn(standby)], [1, 1]);
  client.remove(standby, () => undefined);
  scene.run(200);
  merge(scene);
  assert.equal(rowsOn(scene.leader), 0);
});

test('a resent registration does not undo a later removal, and is still answered', () => {
  const { scene, leader, standby, client, rowsOn, resend } = twoNodes();
  resend(
    (done) => client.register(standby, done),
    () => {
      assert.equal(rowsOn(leader), 1);
      client.remove(leader, () => undefined);
      scene.run(3000);
      scene.healAll();
    },
  );
  scene.run(2000);
  assert.equal(rowsOn(leader), 0);
});

test('a resent removal does not undo a later registration', () => {
  const { scene, leader, standby, client, rowsOn, resend } = twoNodes();
  const worker = new ScriptedWorker(scene, leader, { id: 'w' });
  resend(
    (done) => worker.client.remove(standby, done),
    () => {
      assert.equal(rowsOn(leader), 0);
      client.register(leader, () => undefined);
      scene.run(3000);
      scene.healAll();
    },
  );
  scene.run(2000);
  assert.equal(rowsOn(leader), 1);
});
