/**
 * A node that an operator confirmed to be off is switched on again. Skein starts on it before its
 * network is up.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const lateNetwork: Scenario = {
  name: 'late-network',
  description:
    'a node that was confirmed off starts before its network is up, and restarts no effectful module',
  proof: { mutants: ['no-look-around'], invariants: ['S20', 'S193'] },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const [second] = scene.others(first);
    const modules = modulesOf(8, { kind: 'ok', durationMs: 15_000 }, { effectful: true });
    const key = scene.submit(modules, { node: first });
    scene.run(1000);
    scene.crash(first, 'power');
    scene.demandTakeover(second!);
    scene.run(2000);
    const replica = second!.replica!;
    scene.cluster.checkers.partitionChecker.vouchedFor(first);
    replica.propose({ type: 'vouch', now: replica.stamp(), node: first.id, by: 'who has looked' });
    scene.run(8000);
    scene.isolate(first);
    scene.boot(first);
    // The node removes its silent standby after 10 s, and must keep waiting for it.
    scene.run(11_500);
    scene.healAll();
    scene.demandSuccess(key, 120_000);
    // The checkers excuse an overlap or a repeat once a node that was confirmed off has started again.
    const executions = scene.executionsOf(key);
    const repeated = executions.find((one, at) =>
      executions
        .slice(0, at)
        .some(({ name, endedAt }) => name === one.name && endedAt > one.startedAt),
    );
    scene.demand('S20', repeated === undefined, `${repeated?.name} ran on both nodes at once`);
    const redone = executions.find((one, at) =>
      executions.slice(0, at).some(({ name, ok }) => name === one.name && ok),
    );
    scene.demand('S193', redone === undefined, `${redone?.name} started again after its success`);
  },
};
