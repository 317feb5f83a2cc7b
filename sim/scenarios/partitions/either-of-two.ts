/**
 * In a cluster of two nodes, the only voter dies during a run and the other node takes over. The
 * dead node then returns with its old log, and the two form one cluster again, which it leads.
 * Then the standby dies.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const eitherOfTwo: Scenario = {
  name: 'either-of-two',
  description: 'either of two nodes dies during a run; the other takes over and later readmits it',
  proof: { mutants: ['nobody-goes-on'], invariants: ['L3'] },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const second = scene.others(first)[0]!;
    // Each module depends on the previous one.
    const chain = modulesOf(6, { kind: 'ok', durationMs: 2000 }).map((module, at) => ({
      ...module,
      needs: at === 0 ? [] : [at - 1],
    }));
    for (const [gone, stays] of [
      [first, second],
      [second, first],
    ] as const) {
      const key = scene.submit(chain, { node: stays });
      scene.run(5000);
      scene.crash(gone, 'power');
      const { claims } = scene.cluster.checkers.claims;
      scene.demandWithin(
        'L3',
        20_000,
        () => scene.cluster.checkers.claims.claims > claims,
        `no module was claimed within 20 s after ${gone.name} died`,
      );
      scene.demandSuccess(key, 60_000);
      scene.boot(gone);
      scene.demandWithin(
        'L5',
        30_000,
        () => gone.runtime?.cell === stays.runtime?.cell && gone.runtime?.phase === 'member',
        `${gone.name} did not rejoin the cell of ${stays.name}`,
      );
      scene.run(10_000);
    }
    scene.cluster.checkers.requests.finish(scene.cluster.nodes);
  },
};
