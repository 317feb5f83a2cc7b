/**
 * The standby of two nodes is a laptop without any setting. It takes over at home, restarts there
 * and returns. The server gets its vote back, so its effectful schedule runs during the next night.
 */
import type { ClusterHealth } from '../../../src/runtime/api.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { every } from '../../ports/schedule.ts';
import type { SimNode } from '../../sim-node.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const PERIOD_MS = 10_000;

export const secondNight: Scenario = {
  name: 'second-night',
  description: 'a laptop that took over returns the vote, so the server works without it',
  proof: { mutants: ['vote-not-returned'], invariants: ['L3'] },
  scenery: TWO_NODES,
  play(scene) {
    const [server, laptop] = pairOf(scene);
    addSchedule(scene, server);
    partition(scene, laptop);
    scene.crash(laptop, 'power');
    scene.boot(laptop);
    merge(scene);
    scene.crash(laptop, 'power');
    demandScheduledEffect(scene, 'during the second night');
  },
};

/** Adds a schedule whose run has an effectful module. */
export function addSchedule(scene: Scene, node: SimNode): void {
  const on = { schedule: [every(PERIOD_MS)], overlap: 'allow' } as const;
  scene.run(2000);
  new TriggerClient().put(node, 'nightly', on, scheduledRun(10));
  scene.run(500);
}

export function effectCount(scene: Scene): number {
  return [...scene.cluster.ledger.records()].filter(({ effectful }) => effectful).length;
}

/** Asserts that the schedule runs its effect twice more, since once could be a backlog. */
export function demandScheduledEffect(scene: Scene, when: string): void {
  for (const withinMs of [4 * PERIOD_MS, 2 * PERIOD_MS]) {
    const before = effectCount(scene);
    const came = scene.comes(() => effectCount(scene) > before, withinMs, 500);
    scene.demand('L3', came, `the schedule does not run ${when}`);
  }
}

export function healthOn(node: SimNode): ClusterHealth {
  const { process, runtime } = node.incarnation!;
  let health: ClusterHealth | undefined;
  process.run(() => {
    health = createNodeApi(runtime).status().health;
  });
  return health!;
}
