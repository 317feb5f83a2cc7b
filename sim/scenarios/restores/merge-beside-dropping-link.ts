/** A merge target keeps losing its standby, more often than an attempt to merge takes. */
import type { Scenario } from '../scenario.ts';
import { twoClusters } from '../two-clusters.ts';
import { runSeveral } from './memory-snapshot.ts';
import { dropConnection } from './script.ts';

const DROP_EVERY_MS = 300;
const MERGE_MS_MAX = 120_000;

export const mergeBesideDroppingLink: Scenario = {
  name: 'merge-beside-dropping-link',
  description: 'the terms that lost contacts begin do not keep a merge from finishing',
  proof: { argument: 'It requires new terms during the merge, and then that the source closes.' },
  scenery: { nodes: 3, absent: 1, diskMeanMs: 20 },
  play(scene) {
    const { senior, junior } = twoClusters(scene);
    const [standby] = senior.nodes.filter((node) => node !== senior.leader);
    runSeveral(scene, junior.leader, 'source', 40);
    const [source, target] = [scene.replica(junior.leader), scene.replica(senior.leader)];
    const { term } = target.raft;
    // This makes an attempt take several seconds.
    scene.cluster.slowNode(junior.leader, 40);
    scene.healAll();
    for (let ms = 0; ms < MERGE_MS_MAX && source.state.closedFor === ''; ms += DROP_EVERY_MS) {
      dropConnection(scene, senior.leader, standby!);
      scene.run(DROP_EVERY_MS);
    }
    scene.demand('L12', source.state.closedFor === target.cell, 'the merge has not finished');
    scene.demand('L12', target.raft.term > term, 'the target has begun no term');
  },
};
