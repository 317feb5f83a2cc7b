/**
 * A kill -9 of a node leaves its child processes behind. The supervisor sees its pipe close and
 * kills them within a second, and the restarted node checks again before it accepts work. No orphan
 * may finish an effectful module.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const orphans: Scenario = {
  name: 'orphans',
  description:
    'a node is killed while its modules run; they do not finish, and restart only after they are dead',
  proof: { mutants: ['orphans-live'], invariants: ['S20'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.idle();
    const key = scene.submit(modulesOf(12, { kind: 'ok', durationMs: 3000 }, { effectful: true }));
    const worker = scene.worker();
    scene.run(200);
    const orphans = scene.executionsOf(key).filter(({ node }) => node === worker.id);
    const killedAt = scene.cluster.kernel.now;
    scene.demand(
      'S20',
      orphans.length > 0 && orphans.every(({ end }) => end === 'running'),
      'scenario setup failed: the worker has no running modules',
    );
    scene.crash(worker);
    scene.run(50);
    scene.boot(worker);
    scene.run(1000);
    for (const { name, end, endedAt } of orphans)
      scene.demand(
        'S20',
        end === 'killed' && endedAt <= killedAt + 1000,
        `${name} was not killed within 1 s of its node's death; its state is ${end}`,
      );
    const run = scene.demandSuccess(key, 60_000);
    const fences = new Set(orphans.map(({ fence }) => fence));
    scene.demand(
      'S20',
      run.modules.every(({ fence }) => !fences.has(fence)),
      'the result of an orphaned execution was recorded',
    );
    for (const orphan of orphans) {
      const next = scene
        .executionsOf(key)
        .find((other) => other.module === orphan.module && other !== orphan);
      scene.demand(
        'S20',
        next !== undefined && next.startedAt >= orphan.endedAt,
        `${orphan.name} restarted while its orphaned execution was still running`,
      );
    }
    scene.demandAllIsWell(workload);
  },
};
