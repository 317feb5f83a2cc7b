/**
 * One of three nodes dies, and the other two go through a partition, a takeover, a merge and a
 * power failure. Both must name the dead node until it is removed, and again once it has returned.
 */
import type { NodeId } from '../../../src/core/lib/ids.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import type { SimNode } from '../../sim-node.ts';
import { chain, partition, send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

export const offlineListed: Scenario = {
  name: 'offline-listed',
  description:
    'a dead node stays listed through takeovers, merges and restarts until it is removed',
  proof: { mutants: ['offline-nodes-forgotten'], invariants: ['S47'] },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const [dead, ...rest] = scene.three();
    scene.submit(chain(10));
    scene.run(500);
    scene.crash(dead, 'power');
    demandOffline(scene, rest, [dead], 'after a change of leader');

    const [first, second] = pair(scene, rest);
    partition(scene, second);
    demandOffline(scene, [first], [dead, second], 'on the side of the leader');
    demandOffline(scene, [second], [dead, first], 'after a takeover');
    merge(scene, rest);
    demandOffline(scene, rest, [dead], 'after a merge');

    scene.blackout(rest);
    scene.bootAll(rest);
    demandOffline(scene, rest, [dead], 'after a restart of every node');

    // The side that removes the node becomes the merge source, so the target still has the row.
    const [source, target] = pair(scene, rest);
    partition(scene, target);
    remove(scene, source, dead.id, 'remove');
    demandOffline(scene, [source], [target], 'after a removal');
    demandOffline(scene, [target], [dead, source], 'on the other side of a removal');
    merge(scene, rest);
    demandOffline(scene, rest, [], 'after the removal was merged');

    scene.boot(dead);
    const hasJoined = (): boolean => scene.cluster.leader(rest)?.replica?.state.sessions.size === 3;
    scene.until('the removed node to join again', hasJoined, 60_000, 10);
    remove(scene, target, dead.id, 'remove while online');
    scene.crash(dead, 'power');
    demandOffline(scene, rest, [dead], 'after it returned and died again');
    remove(scene, target, dead.id, 'remove');
    demandOffline(scene, rest, [dead], 'after the first removal was resent');
  },
};

/** Waits until one of the two nodes is the only voter. @returns That node, then its standby. */
function pair(scene: Scene, nodes: readonly SimNode[]): readonly [SimNode, SimNode] {
  const isPair = (): boolean =>
    nodes.every(({ replica }) => replica?.config.voters.length === 1) &&
    nodes.some(({ runtime }) => runtime?.host.isSecondOfTwo === true);
  scene.until('one voter with a standby', isPair, 60_000, 10);
  scene.run(1000);
  const leader = scene.newLeader(nodes);
  return [leader, nodes.find((node) => node !== leader)!];
}

function merge(scene: Scene, nodes: readonly SimNode[]): void {
  scene.healAll();
  const isOneCell = (): boolean => new Set(nodes.map(({ runtime }) => runtime?.cell)).size === 1;
  scene.until('the merge', isOneCell, 30_000, 10);
}

function remove(scene: Scene, through: SimNode, key: NodeId, write: string): void {
  send(scene, through, { type: 'delete', table: 'nodes', key, row: '', write });
}

/** Asserts that each of `nodes` reports exactly the `expected` nodes as offline. */
function demandOffline(
  scene: Scene,
  nodes: readonly SimNode[],
  expected: readonly SimNode[],
  when: string,
): void {
  // Wait until beacons and sessions have expired, so that only the table can name a node.
  scene.run(12_000);
  const wanted = expected.map(({ name }) => name).toSorted();
  for (const node of nodes) {
    const { process, runtime } = node.incarnation!;
    let names: string[] = [];
    process.run(() => {
      names = createNodeApi(runtime)
        .status()
        .health.offline.map(({ name }) => name);
    });
    scene.demand(
      'S47',
      names.join() === wanted.join(),
      `${when}, ${node.name} lists [${names.join()}] as offline instead of [${wanted.join()}]`,
    );
  }
}
