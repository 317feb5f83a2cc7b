/**
 * The voter of two nodes loses its disk and starts a new cluster. The standby then restarts without
 * a leader, so it applies none of its log, in which a trigger is the only data.
 */
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { chain, merge, pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const triggerInLastLog: Scenario = {
  name: 'trigger-in-last-log',
  description: 'a restarted node keeps a log whose only data is a trigger',
  proof: { mutants: ['damage-forgotten'], invariants: ['S37'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    new TriggerClient().put(first, 'deploy', {}, scheduledRun(10));
    scene.run(1000);
    for (const node of [first, second]) scene.cluster.crashNode(node, 'power');
    scene.cluster.replaceDisk(first);
    scene.boot(first);
    scene.submit(chain(10), { node: scene.newLeader([first]) });
    scene.boot(second);
    merge(scene);
    const { rows } = scene.replica(scene.leader).state.tables.triggers;
    scene.demand('S37', rows.has('deploy'), 'the trigger was lost');
  },
};
