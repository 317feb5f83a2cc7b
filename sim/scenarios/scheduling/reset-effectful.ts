/**
 * The connection to a live worker breaks. After a one-second break, the worker reconnects and keeps
 * its executions. After a longer break, its effectful modules are reassigned only once its lease
 * has expired and it has killed them, even though the leader detected the dead connection long
 * before.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const resetEffectful: Scenario = {
  name: 'reset-effectful',
  description:
    'a live worker with effectful modules loses its connection; they are reassigned only after its fence deadline',
  proof: { mutants: ['effectful-released-early'], invariants: ['S20'] },
  scenery: { nodes: 5, network: { cutNoticedMinMs: 200, cutNoticedMaxMs: 400 } },
  play(scene) {
    const workload = scene.idle();
    const key = scene.submit(
      modulesOf(12, { kind: 'ok', durationMs: 20_000 }, { effectful: true }),
    );
    const worker = scene.worker();
    scene.run(200);
    const mine = scene.executionsOf(key).filter(({ node }) => node === worker.id);
    const count = scene.executionsOf(key).length;
    scene.isolate(worker);
    scene.run(1000);
    scene.healAll();
    scene.run(3000);
    scene.demand(
      'S20',
      scene.executionsOf(key).length === count && mine.every(({ end }) => end === 'running'),
      'a one-second connection loss interrupted or repeated an execution',
    );
    scene.isolate(worker);
    scene.run(8000);
    for (const first of mine) {
      scene.demand(
        'S20',
        first.end === 'stopped',
        `${first.name} was not stopped on the partitioned node ${worker.name}; its state is ${first.end}`,
      );
      const next = scene
        .executionsOf(key)
        .find((other) => other.module === first.module && other !== first);
      scene.demand('L3', next !== undefined, `${first.name} was not restarted`);
      scene.demand(
        'S20',
        next!.startedAt >= first.endedAt,
        () =>
          `${first.name} restarted ${(first.endedAt - next!.startedAt).toFixed(0)} ms before its first execution ended`,
      );
    }
    scene.healAll();
    scene.demandSuccess(key, 90_000);
    scene.demandAllIsWell(workload);
  },
};
