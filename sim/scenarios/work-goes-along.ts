/**
 * The cable between two machines is pulled and plugged in again. The one that led gives way to the other one, in the middle of
 * a deployment and of a run that it took alone: neither begins again, and whoever follows there is told the end.
 */
import { modulesOf } from '../runner/stage.ts';
import type { Scenario } from './scenario.ts';
import { demandOneCell } from './two-clusters.ts';

const LONG = { kind: 'ok', durationMs: 45_000 } as const;
/** So that the log of the one that gives way is the longer one. */
const SHORT_RUNS = 40;

export const workGoesAlong: Scenario = {
  name: 'work-goes-along',
  number: 'near',
  tells:
    'what a machine executes goes on when its cell gives way, and who follows it is told the end',
  proof: { mutants: ['work-left-behind'], invariants: ['S45'] },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const first = scene.newLeader();
    const [second] = scene.others(first);
    // A cell without any run would give way itself.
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
      scene.demand('S45', scene.executionsOf(one).length === 1, `${one} was begun again`);
    }
    scene.demandWithin('L2', 1000, hasEnded, 'who follows the run is not told of its end');
  },
};
