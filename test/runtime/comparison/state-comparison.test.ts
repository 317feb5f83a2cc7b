/** Tests the comparison of states on simulated nodes, where S210 fails every false alarm. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { urlOf } from '../../../sim/checkers/automation/notifications.ts';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../within.ts';

const CHECK_MS = 500;
/** This is enough for a regular comparison, and for the beacon with its result. */
const COMPARISON_MS = 40 * CHECK_MS;

function stage(setup: StageSetup) {
  const storage = { comparisonCheckMs: CHECK_MS, ...setup.storage };
  const scene = new Scene({ seed: 'comparison', mutants: new Set() }, { ...setup, storage });
  scene.form();
  const { states } = scene.cluster.checkers;
  const work = (): void => void scene.demandSuccess(scene.submit(chain(10, 10)), 20_000);
  return {
    scene,
    states,
    work,
    /** Alters a node's state in memory, and changes the log so that a comparison follows. */
    plant: (node: SimNode): void => {
      states.isDifferencePlanted = true;
      scene.replica(node).state.clusterName = 'altered';
      work();
    },
    /** Returns the names of the nodes whose state differs, according to this node's status. */
    reportedBy: (node: SimNode): string[] =>
      (createNodeApi(node.runtime!).status().troubles ?? [])
        .flatMap(({ code, name }) => (code === 'state-differs' ? name : []))
        .sort(),
    awaitComparison: (): void => {
      const before = states.comparisons;
      scene.until('a comparison', () => states.comparisons > before, COMPARISON_MS, 50);
    },
  };
}

for (const role of ['follower', 'leader'])
  test(`every node reports a ${role} whose state differs, and runs continue [full]`, () => {
    const { scene, plant, work, reportedBy } = stage({ nodes: 3 });
    const odd = scene.three()[role === 'leader' ? 0 : 1];
    plant(odd);
    scene.run(COMPARISON_MS);
    for (const node of scene.cluster.nodes) assert.deepEqual(reportedBy(node), [odd.name]);
    work();

    // The log on its disk is right, so a restart ends this difference.
    scene.crash(odd);
    scene.boot(odd);
    scene.run(COMPARISON_MS);
    assert.deepEqual(reportedBy(odd), []);
  });

test('a new leader finds the difference again, and does not notify twice [full]', async () => {
  const { scene, plant, reportedBy } = stage({ nodes: 5 });
  const [leader, odd] = scene.five();
  const ops = { name: 'ops', url: urlOf('ops'), format: 'json', on: ['stalled'] } as const;
  await within(scene.cluster, createNodeApi(leader.runtime!).notifications.add(ops));
  plant(odd);
  scene.run(2 * COMPARISON_MS);
  scene.crash(leader);
  scene.run(2 * COMPARISON_MS);
  assert.deepEqual(reportedBy(scene.leader), [odd.name]);
  assert.deepEqual(
    scene.cluster.receivers.accepted(ops.url).map(({ event, node }) => [event, node]),
    [['state-differs', odd.name]],
  );
});

test('both of two differing members are reported until one of them leaves [full]', () => {
  const { scene, plant, reportedBy } = stage(TWO_NODES);
  const [leader, standby] = pairOf(scene);
  plant(standby);
  scene.run(COMPARISON_MS);
  assert.deepEqual(reportedBy(standby), [leader.name, standby.name].sort());
  scene.until('the standby has left', scene.leave(standby), 10_000, 50);
  assert.deepEqual(reportedBy(leader), []);
});

test('a member that never answers hides no difference, and is asked ever more rarely [full]', (t) => {
  const { scene, plant, reportedBy } = stage({ nodes: 5 });
  const [leader, odd, silent] = scene.five();
  const capture = t.mock.method(scene.replica(silent), 'captureNow', () => {});
  plant(odd);
  scene.run(3 * COMPARISON_MS);
  assert.deepEqual(reportedBy(leader), [odd.name]);
  const requests = capture.mock.callCount();
  assert.ok(requests > 0 && requests <= 10, `${requests} requests`);
});

test('a comparison leaves a cell idle, and is not repeated while the log is unchanged [full]', (t) => {
  const { scene, work, states } = stage({ nodes: 3, storage: { comparisonCheckMs: 2000 } });
  scene.run(10_000);
  work();
  const { context } = scene.leader.runtime!;
  scene.until('the cell is idle', () => context.idle.leadsIdleCell, 30_000, 50);
  const before = states.comparisons;
  const capture = t.mock.method(scene.replica(scene.leader), 'captureNow');
  assert.equal(
    scene.comes(() => !context.idle.leadsIdleCell, 200_000, 100),
    false,
  );
  assert.deepEqual([states.comparisons - before, capture.mock.callCount()], [1, 1]);
});

test('members are compared while their log keeps growing [full]', () => {
  const { scene, awaitComparison } = stage({
    nodes: 3,
    storage: { stepsPerSlice: 200, comparisonCheckMs: 100 },
  });
  const key = scene.submit(chain(...Array.from({ length: 300 }, () => 50)));
  awaitComparison();
  awaitComparison();
  assert.equal(scene.runOf(key)?.phase, 'running');
});

test('a comparison waits for a large run, but not forever [full]', () => {
  const { scene, states, work, awaitComparison } = stage({ nodes: 3 });
  work();
  awaitComparison();
  const before = states.comparisons;
  scene.submit(chain(...Array.from({ length: 1000 }, () => 1000)));
  scene.run(35 * CHECK_MS);
  assert.equal(states.comparisons, before);
  awaitComparison();
});

test('a member that loaded a snapshot agrees with one that applied every entry [full]', () => {
  const storage = { snapshotEntries: 5, snapshotLogBytesMax: 0, tailEntriesMax: 0 };
  const { scene, work, awaitComparison } = stage({ nodes: 2, absent: 1, storage });
  work();
  work();
  assert.equal(scene.replica(scene.leader).raft.entry(2), undefined);
  scene.boot(scene.cluster.nodes[1]!);
  awaitComparison();
});

test('the members agree after a merge [full]', () => {
  const { scene, work, awaitComparison } = stage(TWO_NODES);
  work();
  const pair = pairOf(scene);
  partition(scene, pair[1]);
  for (const node of pair) scene.submit(chain(10), { node });
  scene.run(2000);
  merge(scene);
  work();
  awaitComparison();
});

test('a later version that encodes its state differently raises no alarm [full]', () => {
  const { scene, plant, reportedBy, awaitComparison } = stage({ nodes: 3 });
  const [leader, newer] = scene.three();
  scene.crash(newer);
  newer.level = LEVEL + 1;
  scene.boot(newer);
  scene.run(5000);
  plant(newer);
  awaitComparison();
  assert.deepEqual(reportedBy(leader), []);
});
