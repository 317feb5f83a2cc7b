/** The files of a trigger outlive the retention and their first holder, and conflicts are shown. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { merge, pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { bundledRun, uploadRunFiles } from '../../../sim/workload/bundles.ts';
import { describeTrigger } from '../../../src/features/triggers/cli/trigger-text.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { presentTrigger } from '../../../src/features/triggers/http/trigger-views.ts';
import type { TriggerApi, TriggerView } from '../../../src/runtime/api.ts';
import { createNodeApi, type RuntimeNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../../runtime/within.ts';

const RETENTION_MS = 5000;
const spec = bundledRun('monthly', modulesOf(1, { kind: 'ok', durationMs: 100 }));
const bundle = Object.keys(spec.bundles)[0] as Cid;

function stage(setup: StageSetup, mutants: readonly string[] = []) {
  const scene = new Scene({ seed: 'trigger-files', mutants: new Set(mutants) }, setup);
  scene.form();
  const api = (node: SimNode): RuntimeNodeApi => createNodeApi(node.runtime!);
  const on = <T>(node: SimNode, ask: (triggers: TriggerApi) => Promise<T>): Promise<T> =>
    within(scene.cluster, ask(api(node).triggers));
  const put = (node: SimNode, name: string, cron: string, by = 'ada'): Promise<TriggerView> => {
    uploadRunFiles(node, spec);
    const schedule = [{ cron, timezone: 'UTC' }];
    return on(node, (triggers) =>
      triggers.put(name, { spec, by, on: { schedule, overlap: 'default', catchUpMs: 0 } }),
    );
  };
  return { scene, api, on, put };
}

async function outliveRetention(mutants: readonly string[]): Promise<void> {
  const storage = { blobSweepMs: 1000, blobRecentMs: 1000 };
  const setup = { nodes: 3, blobRetentionMs: RETENTION_MS, storage };
  const { scene, api, on, put } = stage(setup, mutants);
  const holders = (nodes: readonly SimNode[]): SimNode[] =>
    nodes.filter(({ blobs }) => blobs.whole.has(bundle));
  const [first, ...rest] = scene.three();
  const minute = (Math.floor(first.incarnation!.process.wall() / 60_000) + 4) % 60;
  await put(first, 'monthly', `${minute} * * * *`);
  scene.run(6 * RETENTION_MS);
  assert.equal(holders([first, ...rest]).length, 2, 'holders after the retention');

  scene.crash(first, 'power');
  scene.run(120_000);
  assert.equal(holders(rest).length, 2, 'holders after the loss');
  const leader = scene.newLeader(rest);
  assert.equal((await on(leader, (triggers) => triggers.get('monthly'))).last, null);

  scene.run(100_000);
  const { lastFired } = await on(leader, (triggers) => triggers.get('monthly'));
  const { phase, startedBy } = await within(scene.cluster, api(leader).summary(lastFired!.run));
  assert.deepEqual([phase, startedBy], ['succeeded', 'trigger monthly']);

  await on(leader, (triggers) => triggers.remove('monthly'));
  scene.run(6 * RETENTION_MS);
  assert.equal(holders(rest).length, 0, 'holders after the removal');
  assert.equal(scene.cluster.violation, undefined);
}

test("a schedule's files outlast the retention period and the node that first stored them [full]", () =>
  outliveRetention([]));

for (const mutant of ['needs-ignored', 'no-repair'])
  test(`the retention check detects a bug that loses replicas of trigger files (${mutant}) [full]`, () =>
    assert.rejects(outliveRetention([mutant]), /holders after the retention/));

test('a trigger conflict appears in the cluster status and trigger details until an edit resolves it [full]', async () => {
  const { scene, api, on, put } = stage(TWO_NODES);
  const [first, second] = pairOf(scene);
  const view = async (trigger: string): Promise<string> =>
    describeTrigger(presentTrigger(await on(first, (triggers) => triggers.get(trigger)), 1), []);
  const health = (): string => JSON.stringify(api(second).status().health);
  await put(first, 'edited', '0 0 29 2 *');
  scene.run(5000);
  partition(scene, second);
  await put(first, 'edited', '1 0 29 2 *', 'ada');
  await put(second, 'edited', '2 0 29 2 *', 'bob');
  const one = await put(first, 'twice', '3 0 29 2 *');
  const other = await put(second, 'twice', '4 0 29 2 *');
  merge(scene);

  assert.match(health(), /triggers edited, twice have conflicting definitions/);
  assert.match(await view('edited'), /^Conflict: +an update by (ada|bob) during a partition/m);
  await assert.rejects(view('twice'), new RegExp(`(?=.*${one.id})(?=.*${other.id})`));
  await assert.rejects(put(first, 'twice', '5 0 29 2 *'), new RegExp(one.id));
  assert.match(await view(one.id), new RegExp(`skein trigger rm ${other.id}`));

  await put(first, 'edited', '1 0 29 2 *');
  await on(first, (triggers) => triggers.remove(other.id));
  scene.run(1000);
  assert.doesNotMatch(health() + (await view('edited')) + (await view('twice')), /conflict/i);
});
