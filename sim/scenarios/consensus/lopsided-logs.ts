/**
 * Followers are partitioned one after another while clients write, so the logs have different
 * lengths when the power fails. The shortest logs come back first, yet the new leader must have
 * every committed entry.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const lopsidedLogs: Scenario = {
  name: 'lopsided-logs',
  description:
    'five logs have different lengths after a power failure; the new leader has every committed entry',
  proof: { mutants: ['vote-without-log-check'], invariants: ['S3'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.clients();
    const [a, b, c, d, e] = scene.five();
    for (const node of [e, d]) {
      scene.isolate(node);
      scene.run(1500);
    }
    scene.cut(c, a, b);
    scene.submit(modulesOf(2, { kind: 'ok', durationMs: 10 }), { node: a });
    scene.run(600);
    const lengths = [a, c, d, e].map((node) => scene.replica(node).raft.lastIndex);
    scene.demand(
      'S2',
      lengths.every((length, at) => at === 0 || length < lengths[at - 1]!),
      `scenario setup failed: the logs must differ in length, but their lengths are ${lengths.join(' ')}`,
    );
    scene.blackout();
    scene.healAll();
    scene.bootAll([e, d, c], 20);
    scene.newLeader([c, d, e]);
    scene.run(500);
    scene.bootAll();
    scene.demandAllIsWell(workload);
  },
};
