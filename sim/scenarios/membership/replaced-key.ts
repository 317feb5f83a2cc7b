/**
 * Nodes restart with another cluster key, first by mistake and then on purpose. To a node with the
 * wrong key, the others look dead, so it would continue their runs. If the key belongs to another
 * cluster, it would also merge with that one.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

/** Longer than a node waits before it takes over or founds a cell. */
const WATCH_MS = 25_000;
const QUICK = modulesOf(2, { kind: 'ok', durationMs: 100 });

export const replacedKey: Scenario = {
  name: 'replaced-key',
  description:
    'nodes with a new cluster key wait for a member, through restarts, partitions and meetings with another cluster',
  proof: { mutants: ['new-key-trusted', 'stranger-confirms-key'], invariants: ['S1'] },
  scenery: { nodes: 4, takeover: 'two' },
  play(scene) {
    const [stranger, worker] = scene.others(scene.newLeader()) as [SimNode, SimNode];
    const pair = scene.others(stranger, worker);
    for (const node of [stranger, worker]) {
      scene.until(`${node.name} to leave`, scene.leave(node), 60_000, 10);
      scene.cluster.replaceDisk(node);
    }
    stranger.clusterKey = 'foreign';
    worker.votes = false;
    scene.bootAll([stranger, worker]);
    scene.run(WATCH_MS);
    const voter = scene.newLeader(pair);
    const standby = pair.find((node) => node !== voter)!;
    const own = [voter, standby, worker];
    const first = scene.submit(QUICK, { node: voter });
    scene.run(2000);

    // The only voter and a node without a log get the key of another cluster.
    restartWith(scene, 'foreign', [voter, worker]);
    demandWaiting(scene, [voter, worker]);
    scene.blackout([voter]);
    scene.bootAll([voter]);
    demandWaiting(scene, [voter, worker]);
    scene.crash(stranger);

    // All get the same key, but are partitioned. The standby has taken over by now, so it is
    // alone in its configuration. It still waits, because nobody has removed the voter.
    for (const node of own) scene.isolate(node);
    restartWith(scene, 'second', own);
    demandWaiting(scene, own);
    scene.healAll();
    demandUnited(scene, own);

    // This time both members wait, until the user accepts the key on one of them.
    const leader = scene.newLeader(pair);
    for (const node of own) scene.isolate(node);
    restartWith(scene, 'third', own);
    demandWaiting(scene, own);
    leader.keyState = 'accepted';
    scene.demandLeader([leader]);
    scene.healAll();
    demandUnited(scene, own);

    // Members that meet after a long wait continue in their cell, without a takeover.
    const { cell } = leader.runtime!;
    for (const node of own) scene.isolate(node);
    restartWith(scene, 'fourth', own);
    demandWaiting(scene, own);
    scene.healAll();
    demandUnited(scene, own);
    scene.demand('L5', leader.runtime!.cell === cell, 'a node took over when its wait ended');
    scene.demandSuccess(first, 1000);
    scene.demandSuccess(scene.submit(QUICK, { node: worker }), 30_000);
  },
};

function restartWith(scene: Scene, key: string, nodes: readonly SimNode[]): void {
  scene.blackout(nodes);
  for (const node of nodes) {
    node.clusterKey = key;
    node.keyState = 'new';
  }
  scene.bootAll(nodes);
}

function demandWaiting(scene: Scene, nodes: readonly SimNode[]): void {
  const cells = nodes.map(({ runtime }) => runtime?.cell);
  scene.demandNever(
    'S1',
    WATCH_MS,
    () => nodes.some(({ runtime, replica }, at) => replica?.leads || runtime?.cell !== cells[at]),
    'a node with a new key led or changed its cell before it met a member',
  );
}

function demandUnited(scene: Scene, nodes: readonly SimNode[]): void {
  const hasJoined = ({ runtime, keyState, votes }: SimNode): boolean =>
    keyState === 'confirmed' &&
    runtime?.phase === (votes ? 'member' : 'worker') &&
    runtime.cell === nodes[0]!.runtime?.cell;
  scene.demandWithin(
    'L5',
    90_000,
    () => nodes.every(hasJoined),
    'the nodes with the new key did not form one cell',
  );
  scene.run(10_000);
}
