/**
 * The placement policy is changed before a blackout, on both sides of a partition, and after the
 * merge. An earlier change is resent at each stage, and must not take effect again.
 */
import { placementPolicyOf } from '../../../src/core/cell/tables/placement.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { PLACEMENT_KEY, type PlacementPolicy } from '../../../src/records/placement.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

export const placementApart: Scenario = {
  name: 'placement-apart',
  description: 'the latest placement policy survives resends, snapshots, a takeover and a merge',
  proof: { mutants: ['resent-write-applied'], invariants: ['S47'] },
  scenery: {
    ...TWO_NODES,
    slots: 4,
    storage: { snapshotEntries: 5, snapshotLogBytesMax: 0, tailEntriesMax: 0, segmentBytes: 2000 },
  },
  play(scene) {
    scene.run(1000);
    choose(scene, scene.leader, 'round-robin', 'first');
    demandPolicy(scene, 'round-robin');
    choose(scene, scene.leader, 'packed', 'second');
    const chosenAt = scene.replica(scene.leader).state.appliedIndex;
    choose(scene, scene.leader, 'round-robin', 'first');
    demandPolicy(scene, 'packed');

    scene.until('a snapshot with the policy', () =>
      scene.cluster.nodes.every(
        (node) => node.synced(scene.replica(node).cell).snapshotIndex >= chosenAt,
      ),
    );
    scene.blackout();
    scene.bootAll();
    scene.run(10_000);
    const [first, second] = pairOf(scene);
    choose(scene, second, 'round-robin', 'first');
    demandPolicy(scene, 'packed');

    partition(scene, second);
    choose(scene, second, 'least-loaded', 'target');
    scene.run(5000);
    choose(scene, first, 'round-robin', 'source');
    merge(scene);
    demandPolicy(scene, 'round-robin');
    choose(scene, first, 'packed', 'last');
    choose(scene, first, 'round-robin', 'source');
    demandPolicy(scene, 'packed');
  },
};

function choose(scene: Scene, node: SimNode, policy: PlacementPolicy, write: string): void {
  const value = encodeValue('placement', { policy });
  send(scene, node, { type: 'put', table: 'placement', key: PLACEMENT_KEY, row: '', value, write });
}

/** Checks that both nodes have the policy, and that the leader follows it. */
function demandPolicy(scene: Scene, policy: 'packed' | 'round-robin'): void {
  // Without the policy, simultaneous modules would spread, and consecutive ones would not.
  const [size, nodes] = policy === 'packed' ? [3, 1] : [1, 2];
  const used = new Set<string>();
  for (let run = 0; run < 2; run++) {
    const key = scene.submit(modulesOf(size, { kind: 'ok', durationMs: 300 }));
    scene.demandSuccess(key, 10_000);
    for (const { node } of scene.executionsOf(key)) used.add(node);
  }
  for (const node of scene.cluster.nodes) {
    const found = placementPolicyOf(scene.replica(node).state);
    scene.demand('S47', found === policy, `${node.name} has the policy ${found}, not ${policy}`);
  }
  scene.demand('S47', used.size === nodes, `${policy} placement used ${used.size} nodes`);
}
