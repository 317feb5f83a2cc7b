/** Tokens, revocations and the audit log survive partitions, merges, resends and restarts. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { ClusterAccess } from '../../../src/runtime/client/cluster-access.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../../runtime/within.ts';

const by = { name: 'ci', address: 'local', node: 'anser' };
const spec = { name: 'p', params: {}, env: {}, bundles: {}, modules: chain(10) };

function stage(setup: StageSetup) {
  const scene = new Scene({ seed: 'tokens', mutants: new Set() }, setup);
  scene.form();
  const on = <T>(node: SimNode, ask: (access: ClusterAccess) => Promise<T>): Promise<T> =>
    within(scene.cluster, ask(new ClusterAccess(node.runtime!)));
  return {
    scene,
    on,
    /** @param digit Stands for the token's secret. */
    create: (node: SimNode, name: string, digit: string) =>
      on(node, (access) =>
        access.createToken(name, { role: 'runner', sha256: digit.repeat(64), by: 'ada' }),
      ),
    tokens: async (node: SimNode) =>
      (await on(node, (access) => access.tokens('local')))
        .map(({ name, sha256 }) => `${name} ${sha256[0]}`)
        .sort(),
    submit: (node: SimNode) =>
      within(scene.cluster, createNodeApi(node.runtime!).submit(spec, { by })),
    startedBy: async (node: SimNode, run: string) =>
      (await within(scene.cluster, createNodeApi(node.runtime!).summary(run))).startedBy,
  };
}

for (const side of ['old leader', 'standby'] as const)
  test(`a token that is revoked on the ${side} stays revoked after a merge, a resent request and a restart [full]`, async () => {
    const { scene, on, create, tokens } = stage(TWO_NODES);
    const [first, second] = pairOf(scene);
    const [here, there] = side === 'standby' ? [second, first] : [first, second];
    await create(first, 'old', '1');
    partition(scene, second);
    await on(here, (access) => access.revokeToken('old', '', 'a'));
    // One request reaches both sides, and only one side revokes the token.
    for (const node of [here, there]) await create(node, 'resent', '2');
    await on(here, (access) => access.revokeToken('resent', '', 'b'));
    for (const node of [here, there]) await create(node, 'kept', '3');
    await create(here, 'clash', '4');
    await create(there, 'clash', '5');
    assert.deepEqual(await tokens(there), ['clash 5', 'kept 3', 'old 1', 'resent 2']);

    merge(scene);
    await assert.rejects(create(there, 'old', '1'), /revoked/);
    await create(here, 'old', '6');
    // A late copy of the first revocation must not hit the new token of the same name.
    await on(there, (access) => access.revokeToken('old', '', 'a'));
    scene.blackout();
    scene.bootAll();
    scene.run(10_000);
    for (const node of [here, there])
      assert.deepEqual(await tokens(node), ['clash 4', 'clash 5', 'kept 3', 'old 6']);
    assert.equal(scene.cluster.violation, undefined);
  });

test("the audit log and each run's submitter survive a merge, snapshots and a restart", async () => {
  const storage = { snapshotEntries: 2, snapshotLogBytesMax: 0, tailEntriesMax: 0 };
  const { scene, on, submit, startedBy } = stage({ ...TWO_NODES, storage });
  const nodes = pairOf(scene);
  const record = (node: SimNode, id: string): Promise<void> =>
    on(node, (access) => access.record({ id, by, action: 'a.b', target: id, isAdmin: true }));
  await record(nodes[0], 'before');
  partition(scene, nodes[1]);
  const runs: string[] = [];
  for (const node of nodes) {
    await record(node, 'resent');
    await record(node, node.name);
    runs.push((await submit(node)).runId);
  }
  merge(scene);
  scene.blackout();
  scene.bootAll();
  scene.run(10_000);
  for (const node of nodes) {
    const entries = await on(node, (access) => access.audit({ limit: 100 }));
    assert.deepEqual(
      entries.map(({ target }) => target).sort(),
      ['before', 'resent', ...nodes.map(({ name }) => name), ...runs].sort(),
    );
    for (const run of runs) assert.equal(await startedBy(node, run), 'ci');
  }
  assert.equal(scene.cluster.violation, undefined);
});
