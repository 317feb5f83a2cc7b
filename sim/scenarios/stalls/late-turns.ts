/**
 * All nodes are short of CPU, so their turns come late, some by over a second. Real clusters then
 * held one election after another, and killed healthy effectful modules.
 */
import { longestFenceMs } from '../../../src/core/cell/tables/fence-timeout.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { demandUninterrupted, fillWithEffects, pauseFor } from './script.ts';

/** Longer than the election timeout. */
const LONG_TURN_MS = 1500;
/** Longer than the fence timeout. */
const LONGEST_TURN_MS = 4500;

export const lateTurns: Scenario = {
  name: 'late-turns',
  description: 'nodes that are short of CPU wait longer for each other, until the shortage is over',
  proof: { mutants: ['impatient'], invariants: ['L10', 'S193'] },
  scenery: { nodes: 3, slots: 1 },
  play(scene) {
    const { cluster } = scene;
    const [leader, second, third] = scene.three();
    const waitMs = (): number => longestFenceMs(scene.replica(leader).state);
    const effects = fillWithEffects(scene, 600_000);
    pauseFor(scene, leader, 500);
    scene.run(6000);
    scene.demand('L3', waitMs() === 0, 'a single pause has lengthened the fence timeout');

    cluster.checkers.stability.demand('L10', 'the nodes are only busy', cluster.nodes);
    starve(scene, 5000);
    for (const node of [leader, second, third, leader]) {
      pauseFor(scene, node, LONG_TURN_MS);
      starve(scene, 1000);
    }
    pauseFor(scene, second, LONGEST_TURN_MS);
    starve(scene, 3000);
    demandUninterrupted(scene, effects, 'a late turn');
    cluster.checkers.stability.release();

    // S20 checks that the leader waits for the longer lease.
    scene.isolate(third);
    scene.run(20_000);
    const stopped = scene.executionsOf(effects).filter(({ end }) => end === 'stopped');
    scene.demand('S20', stopped.length === 1, 'the isolated node has kept its module');
    scene.healAll();
    scene.demandWithin('L3', 40_000, () => waitMs() === 0, 'the fence timeout has stayed long');
  },
};

/** Lets all nodes run for only a third of the time. */
function starve(scene: Scene, ms: number): void {
  const { cluster } = scene;
  for (let left = ms; left > 0; left -= 450) {
    scene.run(150);
    for (const node of cluster.nodes) cluster.pauseNode(node);
    scene.run(300);
    for (const node of cluster.nodes) cluster.resumeNode(node);
  }
  scene.run(150);
}
