/** A merge target's only voter keeps losing its whole link, more often than the merge takes. */
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { twoClusters } from '../two-clusters.ts';
import { runSeveral } from './memory-snapshot.ts';
import { dropConnection } from './script.ts';

const OUTAGES_MAX = 20;

export const mergeAcrossDroppingLink: Scenario = {
  name: 'merge-across-dropping-link',
  description: 'a long merge finishes although the target keeps losing its standby and the source',
  proof: { argument: 'It requires outages during the merge, and then that the source closes.' },
  scenery: { nodes: 3, absent: 1, diskMeanMs: 20 },
  play: (scene) => mergeDespiteOutages(scene, 30_000, 3000),
};

/** Merges for more than a minute, while the link of the target's only voter goes up and down. */
export function mergeDespiteOutages(scene: Scene, upMs: number, downMs: number): void {
  const { senior, junior } = twoClusters(scene);
  runSeveral(scene, junior.leader, 'source', 150);
  const [source, target] = [scene.replica(junior.leader), scene.replica(senior.leader)];
  const isClosed = (): boolean => source.state.closedFor === target.cell;
  scene.cluster.slowNode(junior.leader, 120);
  let outages = 0;
  for (; outages < OUTAGES_MAX; outages += 1) {
    scene.healAll();
    for (let ms = 0; ms < upMs && !isClosed(); ms += 100) scene.run(100);
    if (isClosed()) break;
    cutOff(scene, senior.leader);
    scene.run(downMs);
  }
  scene.demand('L12', isClosed(), `the merge has not finished after ${outages} outages`);
  scene.demand('L12', outages > 1, 'the merge has finished too soon');
  const { term } = target.raft;
  scene.cluster.slowNode(junior.leader, 0);
  scene.demandWithin(
    'S221',
    20_000,
    () => target.raft.term > term,
    'the withheld term is not begun',
  );
}

export function cutOff(scene: Scene, node: SimNode): void {
  scene.isolate(node);
  for (const other of scene.others(node)) dropConnection(scene, node, other);
}
