/**
 * One cluster's leader has a clock that is a month ahead. One of its modules is waiting for a retry
 * when the other cluster imports it.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell, twoClusters } from '../two-clusters.ts';

const MONTH_MS = 30 * 24 * 3_600_000;

export const wrongClocksMeet: Scenario = {
  name: 'wrong-clocks-meet',
  description:
    'two clusters whose clocks are a month apart merge; a retry does not wait for that month',
  proof: { mutants: ['foreign-times-kept'], invariants: ['L2'] },
  scenery: { nodes: 2, absent: 1, takeover: 'two' },
  play(scene) {
    const { junior } = twoClusters(scene);
    scene.cluster.setWallClock(junior.leader, MONTH_MS);
    // Also make the merge source's log longer, so that its fences are higher.
    for (let i = 0; i < 20; i += 1) {
      scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }), { node: junior.leader });
      scene.run(50);
    }
    const retry = { attempts: 3, backoffMs: 20_000, factor: 1, jitter: false, capMs: 20_000 };
    const modules = modulesOf(1, { kind: 'flaky', durationMs: 100 }, { retry });
    const key = scene.submit(modules, { node: junior.leader });
    scene.run(1000);
    scene.healAll();
    demandOneCell(scene);
    scene.demandSuccess(key, 60_000);
  },
};
