/**
 * Elections take longer than the fence timeout, because every disk is slow. No leader is counting
 * down a session meanwhile, so no module is killed.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandUninterrupted, fillWithEffects, pauseFor, slowDisk, suspendFor } from './script.ts';

export const slowElections: Scenario = {
  name: 'slow-elections',
  description: 'slow disks and a paused leader cause long elections, which kill no module',
  proof: { mutants: ['election-fences'], invariants: ['S193'] },
  scenery: { nodes: 4, slots: 1 },
  play(scene) {
    const key = fillWithEffects(scene, 90_000);
    const { term } = scene.replica(scene.leader).raft;
    for (const node of scene.cluster.nodes) slowDisk(scene, node, 1500);
    scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }));
    scene.run(30_000);
    for (const node of scene.cluster.nodes) node.diskFault = undefined;
    scene.demand(
      'S193',
      scene.replica(scene.newLeader()).raft.term > term,
      'there was no election',
    );
    scene.run(3000);
    pauseFor(scene, scene.newLeader(), 2000);
    scene.run(3000);
    suspendFor(scene, scene.newLeader(), 2000);
    scene.run(3000);
    demandUninterrupted(scene, key, 'an election');
    scene.demandSuccess(key, 120_000);
  },
};
