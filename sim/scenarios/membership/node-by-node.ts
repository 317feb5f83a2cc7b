/**
 * A cluster on the previous release is upgraded node by node under load. One node is downgraded again,
 * which works while another node is still old. No node receives data that it cannot read (S36), and
 * the feature level rises after the last upgrade. Finally an old node joins, as a worker but not as
 * a member.
 */
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

function install(scene: Scene, node: SimNode, level: number, how: 'stopped' | 'killed'): void {
  if (how === 'killed') scene.crash(node);
  else scene.until(`${node.name} to leave`, scene.leave(node), 20_000);
  node.level = level;
  scene.boot(node);
  scene.demandWithin(
    'L4',
    30_000,
    () =>
      node.runtime?.host.isMember === true && scene.cluster.leader()?.replica?.mayPlan() === true,
    `${node.name} did not rejoin as a member after its version changed`,
  );
}

export const nodeByNode: Scenario = {
  name: 'node-by-node',
  description: 'three nodes are upgraded in turn, and one is temporarily downgraded',
  proof: { mutants: ['level-raised-early'], invariants: ['S36'] },
  scenery: { nodes: 4, absent: 1, level: LEVEL_MIN },
  play(scene) {
    const workload = scene.clients();
    const levelOf = (node: SimNode): number => scene.replica(node).state.level;
    const [a, b, c] = scene.three();
    install(scene, a, LEVEL, 'killed');
    install(scene, b, LEVEL, 'stopped');
    // A leader on the old version never raises the feature level. Make an upgraded node lead while
    // another node is still old.
    scene.until('three voters', () => scene.replica(scene.newLeader()).config.voters.length === 3);
    if (scene.leader === c) scene.call(c, (replica) => replica.transfer(scene.member(b)));
    scene.until('a leader with the new version', () => scene.cluster.leader()?.level === LEVEL);
    scene.run(2 * scene.cluster.init.timing.voterDeadMs);
    install(scene, a, LEVEL_MIN, 'stopped');
    install(scene, c, LEVEL, 'killed');
    install(scene, a, LEVEL, 'stopped');
    scene.demand(
      'S36',
      levelOf(scene.leader) === LEVEL_MIN,
      'the feature level was raised before all members were known to be upgraded',
    );
    const all = [a, b, c];
    scene.demandWithin(
      'L4',
      30_000,
      () => all.every((node) => levelOf(node) === LEVEL),
      'all members are upgraded, but the feature level was not raised',
    );
    const late = scene.cluster.nodes[3]!;
    scene.boot(late);
    scene.demandWithin(
      'L5',
      20_000,
      () => late.runtime?.phase === 'worker',
      `${late.name} did not join as a worker with its old version`,
    );
    scene.demandNever(
      'S36',
      5000,
      () => late.replica !== undefined,
      `${late.name} received a log that its version cannot read`,
    );
    install(scene, late, LEVEL, 'stopped');
    scene.demandAllIsWell(workload);
  },
};
