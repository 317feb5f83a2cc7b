/** Secrets through partitions, merges, resent requests and lost keys. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { demandResealed, rotateKey } from '../../../sim/workload/secrets.ts';
import { createNodeApi, type RuntimeNodeApi } from '../../../src/runtime/node-api.ts';
import { ClusterSecrets } from '../../../src/runtime/secrets/cluster-secrets.ts';
import { within } from '../../runtime/within.ts';

function stage() {
  const scene = new Scene({ seed: 'secrets', mutants: new Set() }, TWO_NODES);
  scene.form();
  scene.run(1000);
  const { cluster } = scene;
  const given: string[][] = [];
  const { onExecution } = cluster.ledger;
  cluster.ledger.onExecution = (execution, node) => {
    onExecution?.(execution, node);
    given.push((execution.secrets ?? []).map(({ value }) => value));
  };
  const secretsOf = (node: SimNode): ClusterSecrets => new ClusterSecrets(node.runtime!);
  const api = (): RuntimeNodeApi => createNodeApi(scene.leader.runtime!);
  return {
    scene,
    given,
    api,
    /** @param value `NAME=…`, as the checker expects. */
    set: (node: SimNode, value: string, key = value) =>
      within(cluster, secretsOf(node).set(value.split('=')[0]!, value, 'ada', key)),
    remove: (node: SimNode, name: string) =>
      within(cluster, secretsOf(node).remove(name, '', `remove ${name}`)),
    names: async () =>
      (await within(cluster, secretsOf(scene.leader).list())).map(({ name }) => name),
    /** Submits a first module without secrets, and one that follows it for each name. */
    submit: async (...names: string[]) => {
      const [first, next] = chain(1000, 10);
      const later = names.map((name) => ({ ...next!, name, secrets: [name] }));
      const spec = { name: 'p', params: {}, env: {}, bundles: {}, modules: [first!, ...later] };
      return (await within(cluster, api().submit(spec))).runId;
    },
  };
}

test('a merge preserves secret removals and reports conflicting secrets until they are set again [full]', async () => {
  const { scene, given, api, set, remove, names, submit } = stage();
  const [first, second] = pairOf(scene);
  for (const value of ['GONE=0', 'BOTH=0']) await set(first, value);
  partition(scene, second);
  await remove(first, 'GONE');
  await set(second, 'GONE=1');
  for (const name of ['BOTH', 'NEW']) {
    await set(first, `${name}=1`);
    await set(second, `${name}=2`);
  }
  merge(scene);
  rotateKey(scene.cluster, 'key1', scene.leader);
  demandResealed(scene.cluster);
  const conditions = (): string => JSON.stringify(api().status().troubles ?? []);
  assert.deepEqual(await names(), ['BOTH', 'NEW', 'NEW']);
  assert.match(conditions(), /secret-conflict.*BOTH and NEW/);
  await assert.rejects(submit('NEW'), /2 secrets are named NEW/);
  await submit('BOTH');
  scene.run(3000);
  assert.deepEqual(given.at(-1)?.toSorted(), ['BOTH=1', 'BOTH=2']);

  for (const value of ['BOTH=3', 'NEW=3']) await set(second, value);
  await submit('BOTH', 'NEW');
  scene.run(6000);
  assert.deepEqual(given.slice(-2).flat().sort(), ['BOTH=3', 'NEW=3']);
  assert.equal(conditions(), '[]');
  assert.equal(scene.cluster.violation, undefined);
});

test('secrets from a node that missed a key rotation are re-encrypted after a merge [full]', async () => {
  const { scene, given, set, submit } = stage();
  const [first, second] = pairOf(scene);
  partition(scene, second);
  first.sealer.keys.splice(0, 1, 'key2');
  await set(second, 'LATE=1');
  scene.crash(second, 'power');
  second.sealer.keys.push('key2');
  scene.boot(second);
  merge(scene);
  demandResealed(scene.cluster);
  second.sealer.keys.shift();
  await submit('LATE');
  scene.run(3000);
  assert.deepEqual(given.at(-1), ['LATE=1']);
});

test('a removed or unreadable secret fails only the modules that use it, and prevents a rerun [full]', async () => {
  const { scene, api, set, remove, submit } = stage();
  const { cluster, leader } = scene;
  await set(leader, 'LOST=1');
  for (const { sealer } of cluster.nodes) sealer.keys.splice(0, 1, 'key1');
  for (const value of ['GONE=1', 'KEPT=1']) await set(leader, value);
  const run = await submit('GONE', 'LOST', 'KEPT');
  await remove(leader, 'GONE');
  scene.run(30_000);
  const moduleOf = (name: string) => within(cluster, api().moduleOf(run, name));
  assert.equal((await moduleOf('KEPT')).phase, 'succeeded');
  assert.match((await moduleOf('GONE')).error!.message, /`skein secret set GONE`/);
  assert.match((await moduleOf('LOST')).error!.message, /cluster key key0, which this node/);
  await assert.rejects(within(cluster, api().rerun(run)), { code: 'SECRET_UNAVAILABLE' });
});

test('secret writes are idempotent, and reusing a request key for a changed secret fails [full]', async () => {
  const { scene, set, remove, names } = stage();
  const { leader } = scene;
  await set(leader, 'A=1', 'key');
  await set(leader, 'A=1', 'key');
  await assert.rejects(set(leader, 'A=2', 'key'), { code: 'REQUEST_KEY_USED' });
  await remove(leader, 'A');
  await remove(leader, 'A');
  await assert.rejects(set(leader, 'A=1', 'key'), { code: 'REQUEST_KEY_USED' });
  assert.deepEqual(await names(), []);
  await assert.rejects(remove(leader, 'B'), /no secret is named B/);
});
