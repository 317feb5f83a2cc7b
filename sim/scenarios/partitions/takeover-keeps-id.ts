/** Both nodes of a cluster lose power during a run, and only the standby comes back. */
import { chain, pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const takeoverKeepsId: Scenario = {
  name: 'takeover-keeps-id',
  description: 'a run keeps its ID when a node takes over after a restart',
  proof: { mutants: ['commit-mark-ignored'], invariants: ['S44'] },
  scenery: TWO_NODES,
  play(scene) {
    const [, second] = pairOf(scene);
    const key = scene.submit(chain(5000));
    scene.run(200);
    scene.blackout();
    scene.boot(second);
    scene.demandCell(second);
    const { process, runtime } = second.incarnation!;
    process.run(() => runtime.recoverCluster(() => undefined));
    const { runId } = scene.demandSuccess(key, 30_000);
    scene.demand(
      'S44',
      runId === scene.runIdOf(key),
      `the run ID changed from ${scene.runIdOf(key)} to ${runId}`,
    );
  },
};
