/**
 * Two nodes are partitioned and reconnected. The old leader merges into the other node's cell while
 * it is running a deployment and a run that it accepted during the partition. Neither run may
 * restart, and a client that follows a run on the old leader must see it end.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell } from '../two-clusters.ts';

const LONG = { kind: 'ok', durationMs: 45_000 } as const;
/** Enough runs that the merge source has the longer log. */
const SHORT_RUNS = 40;

export const workGoesAlong: Scenario = {
  name: 'work-goes-along',
  description:
    'executions continue when their cell merges into another, and a following client sees the run end',
  proof: { mutants: ['work-left-behind'], invariants: ['S45'] },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const [second] = scene.others(first);
    // Give both sides a run first, because a cell without runs would become the merge source.
    scene.demandSuccess(scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 })), 1000);
    scene.isolate(first);
    scene.run(5000);
    const alone = [true, false].map((effectful) =>
      scene.submit(modulesOf(1, LONG, { effectful }), { node: first }),
    );
    scene.demandTakeover(second!);
    for (let i = 0; i < SHORT_RUNS; i += 1) {
      scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }), { node: first });
      scene.run(50);
    }
    const key = scene.submit(modulesOf(1, { kind: 'ok', durationMs: 30_000 }), { node: first });
    scene.run(100);
    const hasEnded = scene.follow(key, first);
    scene.healAll();
    demandOneCell(scene);
    for (const one of [...alone, key]) {
      scene.demandSuccess(one, 120_000);
      scene.demand(
        'S45',
        scene.executionsOf(one).length === 1,
        `the run of request ${one} was restarted`,
      );
    }
    scene.demandWithin('L2', 1000, hasEnded, 'the client that follows the run did not see it end');
  },
};
